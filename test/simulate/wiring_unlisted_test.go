package simulate

import (
	"testing"
	"time"
)

// listsExtraUnit is a set-up in which each file has the last of the units.
func listsExtraUnit(h *host) { h.edited.Store(true) }

// The record of vm1 has a unit that its file has lost without a reload. The other files still list that unit.
func TestUnlistedUnitThatHasEndedBlocksNoStart(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, Fenced: true}, func(r *rig) {
		r.awaitService(r.vm1)
		r.cutAllPower()
		r.vm1.edited.Store(false)
		r.vm1.unhealthy.Store(true)
		r.startAllBut(nil)
		r.awaitAnyService(r.vm2, 0)
	}, listsExtraUnit)
}

func TestUnlistedUnitBlocksAStartWhileItRuns(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, OCF: true}, func(r *rig) {
		r.awaitService(r.vm1)
		extra := r.vm1.unitNames()[2]
		r.vm1.edited.Store(false)
		r.vm1.unhealthy.Store(true)
		r.vm1.session().kill("crashes", false)
		r.vm1.boot()
		r.throughout(20*time.Second, "the unit runs only on vm1", func() bool {
			return r.vm1.runsItem(extra) && !r.vm2.runsItem(extra) && !r.vm3.runsItem(extra)
		})
		r.vm1.units.systemd.Queue(extra, false)
		r.awaitAnyService(r.vm2, 0)
	}, listsExtraUnit)
}
