package simulate

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// The tests in this file check that vipd keeps trying while nobody serves, and forgets a failure whose cause has gone.

// longOutage lets each back-off grow well beyond [repairBound].
const longOutage = 4 * time.Minute

func TestClientsAreServedSoonAfterARepairOfAnyHost(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, repaired int
		setUp           func(*host)
	}{
		"one host":               {1, 0, defaults},
		"the first of three":     {3, 0, defaults},
		"the last of three":      {3, 2, defaults},
		"all_unhealthy: release": {3, 1, releasesUnhealthy},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: c.nodes, Monitored: true, Detect: 4 * time.Second}, func(r *rig) {
				r.breakAll()
				time.Sleep(longOutage)
				r.hosts[c.repaired].breakService(false)
				r.within(repairBound, "the repaired host serves", func() bool { return r.answering() == r.hosts[c.repaired] })
			}, c.setUp)
		})
	}
}

func prefersFirstHost(h *host) {
	h.settings.Preempt = true
	h.settings.PreemptDelay = 0
	if h.name == "vm1" {
		h.settings.Node.Priority = 200
	}
}

func TestFailureOfAllHostsIsForgottenAfterTheRepair(t *testing.T) {
	wired(t, Profile{Nodes: 3, Monitored: true, Detect: 4 * time.Second}, func(r *rig) {
		r.breakAll()
		time.Sleep(longOutage)
		r.vm2.breakService(false)
		r.within(repairBound, "vm2 runs the service", func() bool { return r.answering() == r.vm2 })
		r.vm1.breakService(false)
		r.vm3.breakService(false)
		r.within(repairBound, "the preferred host is back", func() bool { return r.answering() == r.vm1 })
		r.within(repairBound, "no warning is left", func() bool {
			return !slices.ContainsFunc(r.hosts, func(h *host) bool { return len(h.status(r.t).Warnings) > 0 })
		})
	}, prefersFirstHost)
}

func TestFailureOfOneHostIsRememberedBesideAHolderThatServes(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true, Monitored: true, Detect: 4 * time.Second}, func(r *rig) {
		r.vm1.breakService(true)
		r.vm1.killService()
		r.within(20*time.Second, "vm2 serves", func() bool { return r.answering() == r.vm2 })
		r.throughout(time.Minute, "vm2 serves", func() bool { return r.answering() == r.vm2 })
		if r.says(r.vm2, diag.CodeStandbysFailed).Code == "" {
			r.t.Error("the failure on vm1 is forgotten")
		}
	}, prefersFirstHost)
}

func TestOnlyTheSecondFailbackIsHeldDown(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		failOver := func() {
			time.Sleep(5 * time.Second)
			r.vm1.unhealthy.Store(true)
			r.awaitService(r.vm2)
			r.vm1.unhealthy.Store(false)
		}
		failOver()
		r.awaitService(r.vm1)
		failOver()
		r.throughout(50*time.Second, "vm2 serves", r.vm2.isServing)
		r.within(20*time.Second, "vm1 serves", r.vm1.isServing)
	}, prefersFirstHost)
}

func TestWarningOfAStandbysFailedHookEndsAfterTheRepair(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm2.scripts.notify.fails.Store(true)
		r.vm2.unhealthy.Store(true)
		r.within(10*time.Second, "vm2 warns", func() bool { return r.says(r.vm2, diag.CodeHookFailed).Code != "" })
		r.vm2.unhealthy.Store(false)
		time.Sleep(20 * time.Second)
		r.vm2.scripts.notify.fails.Store(false)
		r.within(repairBound, "the warning ends", r.saysNowhere(diag.CodeHookFailed))
		r.within(time.Second, "vm1 no longer warns", r.saysNowhere(diag.CodeServiceNotStopped))
	})
}

// Each retry after 30 s would end such a start, on one host after the other.
func TestServerThatOpensItsPortLateFinishesItsStart(t *testing.T) {
	const slowStart = 70 * time.Second
	wired(t, Profile{Nodes: 2, TwoVoters: true, Monitored: true, Units: true, Liveness: true, Detect: 4 * time.Second}, func(r *rig) {
		r.setWarmUp(r.vm1, slowStart)
		r.setWarmUp(r.vm2, slowStart)
		r.moveTo(r.vm2)
		time.Sleep(slowStart)
		r.within(10*time.Minute, "a host serves", func() bool { return r.answering() != nil })
	})
}

// A warning that ends with each retry makes an alert flap, or never fire.
func TestWarningsOfAFailedHookLastWhileItIsRetried(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		r.vm2.scripts.notify.fails.Store(true)
		r.vm2.scripts.notify.hangs.Store(int64(time.Second / 2))
		r.vm2.unhealthy.Store(true)
		bothWarn := func() bool {
			return r.says(r.vm2, diag.CodeHookFailed).Subject == control.StateFault && r.says(r.vm1, diag.CodeServiceNotStopped).Code != ""
		}
		r.within(10*time.Second, "both hosts warn", bothWarn)
		r.throughout(time.Minute, "both hosts warn", bothWarn)
	})
}
