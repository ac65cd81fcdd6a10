package agent

import (
	"testing"
	"time"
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
