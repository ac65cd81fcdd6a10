package fencer

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// site is a cluster of three hosts as vm2 sees it, which has to fence vm1.
type site struct {
	vm3       dirty.Peer
	ownErr    error  // of vm2's device
	otherErr  error  // of vm3's
	spareFor  int    // how many reservations the quorum allows
	meanwhile func() // runs during the call of vm2's device

	cancel   context.CancelCauseFunc // of the fence in progress
	isProved bool
	isNeeded bool // what the order has told vm2's device
	calls    []string
	reserved []time.Duration
}

const siteDetect = 2 * time.Second

func newSite() *site {
	vm3 := dirty.Peer{ID: "vm3", Candidate: true, Heard: true}
	return &site{vm3: vm3, spareFor: 3, meanwhile: func() {}}
}

func (s *site) fence(ctx context.Context) error {
	return GroupFencer{Members: s, Evidence: s, Local: s}.Fence(ctx, dirty.Order{Host: dirty.Identity{ID: "vm1"}})
}

// prove makes other proof for vm1 arrive.
func (s *site) prove() {
	s.isProved = true
	s.cancel(dirty.ErrProved)
}

func (s *site) Peers() []dirty.Peer {
	return []dirty.Peer{{ID: "vm1", Candidate: true, Heard: true}, s.vm3}
}

func (*site) Scope() dirty.Scope { return dirty.Scope{Detect: siteDetect} }

func (*site) FenceTime() time.Duration { return time.Minute }

func (s *site) Reserve(ctx context.Context, _ string, during time.Duration) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(s.reserved) == s.spareFor {
		return dirty.ErrNeeded
	}
	s.reserved = append(s.reserved, during)
	return nil
}

func (s *site) FenceHere(ctx context.Context, o dirty.Order) error {
	s.calls = append(s.calls, "vm2")
	s.meanwhile()
	s.isNeeded = o.IsNeeded(ctx)
	return s.ownErr
}

func (s *site) FenceFrom(_ context.Context, id string, o dirty.Order) error {
	if o.Tested {
		id += " if tested"
	}
	s.calls = append(s.calls, id)
	return s.otherErr
}

func (s *site) CancelOnProof(ctx context.Context, _ string) (context.Context, func()) {
	ctx, s.cancel = context.WithCancelCause(ctx)
	return ctx, func() { s.cancel(nil) }
}

func (s *site) IsProvedSinceSurvey(context.Context, string) bool { return s.isProved }

func TestFenceFallsBackToOtherMembers(t *testing.T) {
	errBlind := errors.New("no route to the device")
	errDown := errors.New("no answer")
	for name, c := range map[string]struct {
		before func(s *site)
		calls  string
		err    error
	}{
		"it works":          {func(*site) {}, "vm2", nil},
		"another works":     {func(s *site) { s.ownErr = errBlind }, "vm2 vm3", nil},
		"none works":        {func(s *site) { s.ownErr, s.otherErr = errBlind, errDown }, "vm2 vm3", errBlind},
		"a wrong device":    {func(s *site) { s.ownErr = dirty.ErrWrongDevice }, "vm2 vm3 if tested", nil},
		"only a witness":    {func(s *site) { s.ownErr, s.vm3.Candidate = errBlind, false }, "vm2", errBlind},
		"a silent member":   {func(s *site) { s.ownErr, s.vm3.Heard = errBlind, false }, "vm2", errBlind},
		"the quorum needs":  {func(s *site) { s.spareFor = 0 }, "", dirty.ErrNeeded},
		"it needs it later": {func(s *site) { s.ownErr, s.spareFor = errBlind, 1 }, "vm2", dirty.ErrNeeded},
		"it is proved":      {func(s *site) { s.ownErr = dirty.ErrProved }, "vm2", dirty.ErrProved},
		"it is not due":     {func(s *site) { s.ownErr = dirty.ErrNotDue }, "vm2", dirty.ErrNotDue},
		"proof arrives":     {func(s *site) { s.ownErr, s.meanwhile = errDown, s.prove }, "vm2", dirty.ErrProved},
		"both succeed":      {func(s *site) { s.meanwhile = s.prove }, "vm2", nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite()
			c.before(s)
			err := s.fence(t.Context())
			if got := strings.Join(s.calls, " "); got != c.calls || !errors.Is(err, c.err) {
				t.Errorf("got %q, %v; want %q, %v", got, err, c.calls, c.err)
			}
		})
	}
}

func TestFenceReservesEachAttemptAndThenShortensTheReservation(t *testing.T) {
	s := newSite()
	s.ownErr = errors.New("no route to the device")
	err := s.fence(t.Context())
	attempt := time.Minute + time.Second + 2*siteDetect
	if want := []time.Duration{attempt, attempt, siteDetect}; err != nil || !slices.Equal(s.reserved, want) {
		t.Errorf("it has reserved for %v, want %v (%v)", s.reserved, want, err)
	}
}

func TestFenceThatIsCancelledReturnsOnlyItsDevicesError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := newSite()
	s.ownErr = errors.New("no route to the device")
	s.meanwhile = cancel
	if err := s.fence(ctx); !errors.Is(err, s.ownErr) || errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestOrderSaysWhetherItIsStillNeeded(t *testing.T) {
	for _, isProved := range []bool{false, true} {
		s := newSite()
		s.isProved = isProved
		if err := s.fence(t.Context()); err != nil || s.isNeeded == isProved {
			t.Errorf("with other proof %t: got %v, and needed is %t", isProved, err, s.isNeeded)
		}
	}
}
