package server

import (
	"testing"
	"time"
)

func TestAClusterMayAskFasterForAWhile(t *testing.T) {
	tenant := newTenant("")
	now := tenant.filled
	asked := func() (n int) {
		for tenant.allow(now) {
			n++
		}
		return n
	}
	if n := asked(); n != maxBurst {
		t.Errorf("at first: %d requests", n)
	}
	now = now.Add(time.Second)
	if n := asked(); n != maxRate {
		t.Errorf("a second later: %d requests", n)
	}
	now = now.Add(time.Hour)
	if n := asked(); n != maxBurst {
		t.Errorf("an hour later: %d requests", n)
	}
}
