package agent

import (
	"testing"
	"time"
)

type lostCarrier struct{}

func (lostCarrier) Error() string            { return "eth0 has no carrier" }
func (lostCarrier) Tolerance() time.Duration { return time.Second }

// The kernel has not reported the carrier yet.
func TestALeaseThatEndsWithTheCarrierRunsTheFaultHookFirst(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		h.since()
		h.set(func() { h.hindered = lostCarrier{} })
		h.elect(3, false)
		time.Sleep(time.Millisecond)
		if hook := h.agent.State().Hook; hook.Role != Fault || hook.Previous != Master {
			t.Errorf("the hook gets %s after %s, want FAULT after MASTER", hook.Role, hook.Previous)
		}
	})
}
