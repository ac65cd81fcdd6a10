package group

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnsLimitDeferrableWorkAndOutliveNoHungCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, began := &Group{Host: &Host{turns: make(chan struct{}, maxTurns)}}, time.Now()
		m.AwaitTurn(t.Context())()
		var hung []func()
		for range maxTurns {
			hung = append(hung, m.AwaitTurn(t.Context()))
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("the free turns took %s", waited)
		}
		defer m.AwaitTurn(t.Context())()
		if waited := time.Since(began); waited != turnTime {
			t.Errorf("the next turn came after %s", waited)
		}
		time.Sleep(time.Millisecond)
		for _, end := range hung {
			end()
		}
		if taken := len(m.Host.turns); taken != 1 {
			t.Errorf("%d turns are taken after the expired ones have ended, want 1", taken)
		}
	})
}
