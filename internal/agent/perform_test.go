package agent

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

func TestAgentBindsNothingIfTheLeaseEndsBeforeTheGrant(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.grantTime = time.Second })
		h.elect(2, true)
		time.Sleep(time.Second / 2)
		h.elect(2, false)
		time.Sleep(time.Second)
		want(t, h.since(), "")
	})
}

type unfinishedCheck struct{}

func (unfinishedCheck) Error() string { return "the check has not finished" }

func (unfinishedCheck) Pending() {}

func TestAgentBindsWithoutABackoffAfterASlowCheck(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() {
			h.other = &cluster.Member{Name: "vm2", Healthy: true}
			h.grantTime = 2 * time.Second
			h.pending = unfinishedCheck{}
		})
		h.elect(2, true)
		time.Sleep(5 * time.Second)
		want(t, h.since(), "")
		h.set(func() {
			h.grantTime = 0
			h.pending = nil
		})
		time.Sleep(2 * time.Second)
		if s := h.agent.State(); !h.isBound() || s.Backoff.Failures > 0 {
			t.Errorf("bound: %t, backoff: %+v", h.isBound(), s.Backoff)
		}
	})
}
