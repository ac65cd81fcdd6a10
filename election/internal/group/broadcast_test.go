package group

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAWaitEndsWithTheChangeOrSoonAfterOneThatNobodyTells(t *testing.T) {
	for name, c := range map[string]struct {
		tell func(*Broadcast)
		want time.Duration
	}{
		"told":   {(*Broadcast).Send, 0},
		"untold": {func(*Broadcast) {}, pollInterval},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var b Broadcast
				began, holds := time.Now(), make(chan struct{}, 1)
				ended := make(chan time.Duration)
				go func() {
					b.Until(t.Context(), func() bool { return len(holds) == 1 })
					ended <- time.Since(began)
				}()
				synctest.Wait()
				Signal(holds)
				c.tell(&b)
				if took := <-ended; took != c.want {
					t.Errorf("the wait took %s, want %s", took, c.want)
				}
			})
		})
	}
}
