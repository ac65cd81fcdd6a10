package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// vm2 is removed while it is off, and so keeps the log of a pair. It learns of its removal when it returns.
func TestRemovedHostOfAPairTakesNothingOverAfterAReboot(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		r.awaitService(r.vm1)
		r.vm2.retire()
		time.Sleep(4 * r.detect)
		r.remove(r.vm2, r.vm1)
		r.vm2.reinstate()
		r.within(4*r.detect, "vm2 knows of its removal", func() bool { return r.await(r.vm2.session).node.Status().Removed })
		time.Sleep(r.detect)
		r.cutAllPower()
		r.vm2.reinstate()
		r.throughout(10*r.detect, "vm2 does not serve", func() bool { return !r.vm2.isServing() })
		if !r.vm2.session().node.Status().Removed {
			r.t.Error("the status of vm2 does not say that it was removed")
		}
	})
}
