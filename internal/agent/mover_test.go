package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// holdWithConnections starts a holder with three connections, whose successor takes tellTime to hear of them.
func holdWithConnections(t *testing.T, tellTime time.Duration) *host {
	t.Helper()
	h := startWith(t.Context(), Policy{Bequeath: true})
	h.set(func() {
		h.other = &cluster.Member{Name: "vm2", Healthy: true, Addresses: []string{"192.0.2.10/32"}}
		h.open = 3
		h.tellTime = tellTime
	})
	h.elect(3, true)
	h.since()
	return h
}

func TestSlowSuccessorHearsOfOpenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := holdWithConnections(t, 4*time.Second)
		if _, err := h.agent.Transfer(t.Context(), switchover.Move{Reason: "asked", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		h.since()
		time.Sleep(4 * time.Second)
		want(t, h.since(), "tell vm2 of 3 connections, reset")
	})
}

func TestShutdownDropsItsSocketsBesideASilentSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := holdWithConnections(t, time.Hour)
		h.agent.Report(StopAsked{})
		<-h.ended
		h.set(func() { h.did = h.did[len(h.did)-2:] })
		want(t, h.since(), "hand over to vm2, reset")
	})
}
