package dirty

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

func TestFenceIsGivenUpAfterAConfirmation(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent, s.unreleased = true, []Identity{s.vm1.identity()}
		s.vm2.finds("", marked(), "vm1 silent")
		g, result := s.vm2.in(""), make(chan error, 1)
		g.cfg.Fence = func(ctx context.Context, _ Order) error { // a dead device
			wait.Sleep(ctx, time.Minute)
			return errDown
		}
		go func() { result <- g.Fence(s.t.Context(), Order{Host: s.vm1.identity()}) }()
		if time.Sleep(10 * time.Second); len(result) > 0 {
			t.Fatalf("the fence has ended without proof: %v", <-result)
		}
		if _, err := s.vm3.in("").Confirm(s.t.Context(), "vm1"); err != nil {
			t.Fatal(err)
		}
		confirmed := time.Now()
		if err := <-result; !errors.Is(err, ErrProved) || time.Since(confirmed) > time.Second || len(s.fences) > 0 {
			t.Errorf("got %v after %v, and the calls %q", err, time.Since(confirmed), s.fences)
		}
		s.vm2.finds("", marked(), "")
	})
}

func TestFenceThatIsVoidIsNotPassedToOtherMembers(t *testing.T) {
	for _, void := range []error{ErrProved, ErrNotDue} {
		inSite(t, func(s *site) {
			s.vm2.fenceErr = void
			err := s.vm2.in("").Fence(s.t.Context(), Order{Host: s.vm1.identity()})
			if !errors.Is(err, void) || len(s.fences) != 1 {
				s.t.Errorf("got %v after the calls %q, want %v", err, s.fences, void)
			}
		})
	}
}

func TestFenceIsNeededUntilTheLeaderHasOtherProof(t *testing.T) {
	for name, c := range map[string]struct{ unsurveyed, proved, lags, noLeader, needed bool }{
		"no proof":                    {needed: true},
		"another member has fenced":   {proved: true},
		"only the leader has that":    {proved: true, lags: true},
		"the leader does not answer":  {proved: true, noLeader: true, needed: true},
		"no survey has found the run": {unsurveyed: true, proved: true, needed: true},
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.silent = true
			if !c.unsurveyed {
				s.vm2.finds("", marked(), "vm1 silent")
			}
			if c.proved {
				record := s.vm3.keeper.ExpectOff(s.vm1.ID)
				record(s.t.Context())
			}
			s.vm2.lags = c.lags
			s.noLeader = c.noLeader
			var needed bool
			g := s.vm2.in("")
			g.cfg.Fence = func(ctx context.Context, o Order) error {
				needed = o.IsNeeded(ctx)
				return nil
			}
			err := g.Fence(s.t.Context(), Order{Host: s.vm1.identity()})
			if err != nil || needed != c.needed {
				s.t.Errorf("%s: got %v, and needed is %t", name, err, needed)
			}
		})
	}
}
