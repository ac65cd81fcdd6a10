package placement

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
)

// The gate of a group covers the old and the new addresses for as long as the change takes.
func TestGrantsMustCoverEveryAddressBehindTheGate(t *testing.T) {
	granted, disputed, allowed := new(config.Config), new(config.Config), false
	k := &grants{allow: func(ok bool) { allowed = ok }, granted: func(part *config.Config) error {
		if part == disputed {
			return errors.New("another group has it")
		}
		return nil
	}}
	for i, c := range []struct {
		covered []*config.Config
		want    bool
	}{
		{[]*config.Config{granted}, true},
		{[]*config.Config{granted, disputed}, false},
		{[]*config.Config{disputed}, false},
		{[]*config.Config{disputed, granted}, false},
		{[]*config.Config{granted}, true},
	} {
		if k.cover(c.covered...); allowed != c.want {
			t.Errorf("step %d: the gate may open: %t", i, allowed)
		}
	}
}

func TestGrantsIgnoreAnOldAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		part, old, allowed := new(config.Config), true, make(chan bool, 2)
		k := &grants{allow: func(ok bool) { allowed <- ok }, parts: []*config.Config{part}, granted: func(*config.Config) error {
			if old {
				old = false
				time.Sleep(time.Second)
				return nil
			}
			return errors.New("another group has it")
		}}
		go func() { _ = k.check() }()
		synctest.Wait()
		k.cover(part)
		if <-allowed; <-allowed {
			t.Error("the gate may open")
		}
	})
}

func TestGrantsWaitForTheFirstOneWithoutAFault(t *testing.T) {
	for name, comes := range map[string]bool{"the grant comes": true, "it does not come": false} {
		t.Run(name, func(t *testing.T) {
			allowed, refusal := false, errors.New("no answer yet")
			k := &grants{allow: func(ok bool) { allowed = ok }, parts: []*config.Config{{}}, granted: func(*config.Config) error { return refusal }}
			k.imminent.pending = func(error) bool { return true }
			k.imminent.await = func() bool {
				if comes {
					refusal = nil
				}
				return true
			}
			if err := k.obstacle(); err != nil || allowed {
				t.Errorf("the host reports the obstacle %v; the gate may open: %t", err, allowed)
			}
			if err := k.await(); (err == nil) != comes || allowed != comes {
				t.Errorf("await: %v; the gate may open: %t", err, allowed)
			}
			if err := k.obstacle(); (err == nil) != comes {
				t.Errorf("after the wait, the obstacle is %v", err)
			}
		})
	}
}

func TestGrantsAreAwaitedOnlyWhileAnAnswerIsPending(t *testing.T) {
	unanswered, disputed := errors.New("no answer yet"), errors.New("another group has it")
	var refusal error
	waits := 0
	k := &grants{allow: func(bool) {}, parts: []*config.Config{{}}}
	k.granted = func(*config.Config) error { return refusal }
	k.imminent.pending = func(err error) bool { return errors.Is(err, unanswered) }
	k.imminent.await = func() bool { waits++; return true }
	for i, step := range []struct {
		refusal, obstacle error
		waits             int
	}{
		{unanswered, nil, 1},
		{unanswered, unanswered, 1}, // the wait did not help
		{nil, nil, 1},
		{unanswered, nil, 2}, // the next VIP
		{nil, nil, 2},
		{disputed, disputed, 2},
	} {
		refusal = step.refusal
		obstacle, err := k.obstacle(), k.await()
		if !errors.Is(obstacle, step.obstacle) || !errors.Is(err, refusal) || waits != step.waits {
			t.Errorf("step %d: the obstacle is %v, await returns %v, and there were %d waits", i, obstacle, err, waits)
		}
	}
}

func TestGrantsAreNotOverdueAfterAnInterruptedWait(t *testing.T) {
	unanswered := errors.New("no answer yet")
	k := &grants{allow: func(bool) {}, parts: []*config.Config{{}}, granted: func(*config.Config) error { return unanswered }}
	k.imminent.pending, k.imminent.await = func(error) bool { return true }, func() bool { return false }
	if err, obstacle := k.await(), k.obstacle(); !errors.Is(err, unanswered) || obstacle != nil {
		t.Errorf("await returns %v, and the obstacle is %v", err, obstacle)
	}
}
