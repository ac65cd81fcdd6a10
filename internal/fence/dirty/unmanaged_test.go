package dirty

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestRunningSuspectsAnOperatorOnlyOnASilentHostThatMayBeUnmanaged(t *testing.T) {
	for name, c := range map[string]struct {
		unmanaged, answers, off bool
		want                    string
	}{
		"unmanaged":                 {unmanaged: true, want: "vm1 unmanaged"},
		"unmanaged, and it answers": {unmanaged: true, answers: true, want: "vm1 stopping"},
		"unmanaged, and it was off": {unmanaged: true, off: true, want: "vm1 unmanaged"},
		"it was off":                {off: true},
		"managed":                   {want: "vm1 silent"},
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", stopping())
			s.vm1.unmanaged = c.unmanaged
			s.vm1.silent = !c.answers
			s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Holds: func() bool { return c.off }})
			hosts, err := s.vm2.in("").Running(s.t.Context(), time.Now())
			var found []string
			for _, h := range hosts {
				found = append(found, h.Name+" "+findings[h.Finding])
			}
			if got := strings.Join(found, ", "); got != c.want || err != nil {
				s.t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
			}
		})
	}
}

func TestSurveyTreatsASilentUnmanagedHostLikeAnyOther(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.unmanaged = true
		s.vm1.silent = true
		s.vm2.finds("", marked(), "vm1 silent")
	})
}

// unableToForget is a group whose log refuses to clear the mark of an unmanaged host.
type unableToForget struct{ Members }

func (unableToForget) ForgetUnmanaged(context.Context, string) error { return errDown }

func TestConfirmationNeedsToClearTheMarkOnlyOfAnUnmanagedHost(t *testing.T) {
	for unmanaged, want := range map[bool]error{false: nil, true: errDown} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.unmanaged = unmanaged
			s.vm1.silent = true
			g := s.vm2.in("")
			g.members = unableToForget{g.members}
			if _, err := g.Confirm(s.t.Context(), "vm1"); !errors.Is(err, want) {
				s.t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}

func TestConfirmationLeavesAHostUnmanagedIfItsReleaseIsNotRecorded(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.unmanaged = true
		s.vm1.silent = true
		s.vm2.releaseErr = errDown
		if _, err := s.vm2.in("").Confirm(s.t.Context(), "vm1"); !errors.Is(err, errDown) || !s.vm1.unmanaged {
			s.t.Errorf("got %v, and unmanaged is %t", err, s.vm1.unmanaged)
		}
	})
}
