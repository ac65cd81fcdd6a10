package agent

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// The kernel makes the agent wait while another program changes links. A serving holder goes on. A
// holder that does not serve yet lets the watchdog end the daemon, so that another host can take
// over.
func TestWhoServesLivesWhileTheKernelIsBusy(t *testing.T) {
	for _, serves := range []bool{true, false} {
		inBubble(t, func(t *testing.T, h *host) {
			if serves {
				h.elect(3, true)
				time.Sleep(2 * time.Second)
			}
			h.set(func() { h.bindTime = time.Minute })
			if !serves {
				h.elect(3, true)
			}
			time.Sleep(2 * time.Second)
			before, after := 0, 0
			h.set(func() { before = h.alive })
			time.Sleep(30 * time.Second)
			h.set(func() { after = h.alive })
			if lives := after-before >= 29; lives != serves {
				t.Errorf("serves: %t; it said %d times in 30 s that it lives", serves, after-before)
			}
			h.set(func() { h.bindTime = 0 })
			time.Sleep(31 * time.Second)
		})
	}
}

func TestALookAtTheKernelThatWaitsDoesNotDelayTheAddress(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.lookTime = time.Minute })
		time.Sleep(2 * time.Second) // a look is under way
		h.elect(3, true)
		want(t, h.since(), "bind, hook MASTER, hook done")
		h.set(func() { h.lookTime = 0 })
		time.Sleep(2 * time.Minute)
		if n := h.agent.State().Interference.Times; n != 0 {
			t.Errorf("that the address was not there before is taken for meddling, %d times", n)
		}
		want(t, h.since(), "")
	})
}

// Another host may hold by the time at which the kernel has bound the address.
func TestAServiceIsNotStartedIfTheLeaseEndedWhileTheKernelWasBusy(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.bindTime = 10 * time.Second })
		h.elect(3, true)
		time.Sleep(time.Second)
		h.elect(3, false)
		time.Sleep(20 * time.Second)
		if did := h.since(); strings.Contains(did, "MASTER") {
			t.Errorf("the service was started without a lease: %s", did)
		}
	})
}

func TestWhatNothingHasChangedIsLookedAtSeldom(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.elect(3, true)
		time.Sleep(2 * time.Second)
		looks := func() (n int) {
			h.set(func() { n, h.looks = h.looks, 0 })
			return n
		}
		looks()
		time.Sleep(5 * time.Minute)
		if n := looks(); n != 10 {
			t.Errorf("%d looks in 5 minutes, want 10", n)
		}
	})
}

// The kernel does not tell when a sysctl is set.
func TestItIsNoticedSoonThatAnObstacleHasGone(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		h.set(func() { h.hindered = errors.New("IPv6 is disabled on this interface") })
		h.drift <- struct{}{}
		want(t, h.since(), "hook FAULT, hook done")
		h.set(func() { h.hindered = nil })
		time.Sleep(time.Second)
		want(t, h.since(), "hook BACKUP, hook done")
	})
}
