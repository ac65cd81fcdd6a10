package simulate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

var maintainedClusters = map[string]Profile{
	"three":     {Nodes: 3, Units: true, Fenced: true, Agent: true},
	"fence":     {Nodes: 2, Units: true, Fenced: true, Agent: true, Pair: pair.Fence},
	"confirm":   {Nodes: 2, Units: true, Pair: pair.Confirm},
	"available": {Nodes: 2, Units: true, Pair: pair.Available},
}

func (r *rig) blockPort(h *host) {
	for _, other := range r.hosts {
		if other != h {
			newNemesis(r.world, 1).cutLink(h, other)
		}
	}
	time.Sleep(2 * r.detect)
}

func withoutPreemption(h *host) { h.settings.Preempt = false }

// The files testdata/maintenance/silent-*.txt say what each command does on the holder while vm2's port is blocked.
func TestMaintenanceTableBesideASilentHost(t *testing.T) {
	tier.Verify(t)
	for name, p := range maintainedClusters {
		var table strings.Builder
		for _, command := range maintenanceCommands {
			wired(t, p, func(r *rig) {
				time.Sleep(2 * r.detect)
				r.blockPort(r.vm2)
				err := command.run(r.t.Context(), r.vm1.session())
				time.Sleep(6 * r.detect)
				fmt.Fprintf(&table, "%s: succeeds: %t; served by [%s]; fences: %d\n", command.name, err == nil, names(r.reached()), r.fencings())
			}, withoutPreemption)
		}
		testkit.Golden(t, "testdata/maintenance/silent-"+name+".txt", table.String())
	}
}

func TestServiceStartIsRefusedWhileAnUnmanagedHostIsSilent(t *testing.T) {
	tier.CI(t)
	for name, p := range maintainedClusters {
		t.Run(name, func(t *testing.T) {
			wired(t, p, func(r *rig) {
				r.stopService()
				r.must(r.vm2.session().operators.UnmanageService(r.t.Context()))
				r.vm2.retire()
				time.Sleep(10 * r.detect)
				d := r.vm1.session()
				err := d.operators.StartService(r.t.Context())
				if err == nil || !strings.Contains(control.ErrorOf(err).Advice, "confirm-stopped vm2") {
					t.Fatalf("the start ends with %v", err)
				}
				d.confirm(r.vm2)
				r.must(d.operators.StartService(r.t.Context()))
				r.within(10*r.detect, "a host serves", func() bool { return r.serving(true) != nil })
			}, withoutPreemption)
		})
	}
}

func TestServiceStartsAfterAnUnmanagedHostHasLostItsData(t *testing.T) {
	wired(t, maintainedClusters["three"], func(r *rig) {
		r.stopService()
		r.must(r.vm2.session().operators.UnmanageService(r.t.Context()))
		r.vm2.retire()
		r.vm2.wipe()
		r.vm2.reinstate()
		time.Sleep(10 * r.detect)
		if !r.waitUntil(r.startEverywhere) {
			r.t.Fatal("the hint of the refused start does not help")
		}
		r.within(10*r.detect, "a host serves", func() bool { return r.serving(true) != nil })
	}, withoutPreemption)
}

func TestServiceStartWorksInAPairAfterTheLeadersDeath(t *testing.T) {
	tier.CI(t)
	for _, mode := range []string{"fence", "available"} {
		wired(t, maintainedClusters[mode], func(r *rig) {
			r.stopService()
			time.Sleep(2 * r.detect)
			leader := r.named(r.vm1.session().node.Status().Leader.Name)
			leader.retire()
			time.Sleep(4 * r.detect)
			r.must(leader.peer().session().operators.StartService(r.t.Context()))
			r.awaitService(leader.peer())
		}, withoutPreemption)
	}
}
