package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

func TestTheHistoryCallsNoRunningHostUnreachableAfterAStartOfAll(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		time.Sleep(3 * r.detect)
		last := r.vm1.session().node.Status().History.Last()
		for _, d := range r.alive() {
			d.kill("is killed", true)
		}
		r.vm2.boot()
		r.vm3.boot()
		time.Sleep(r.detect * 9 / 10) // so vm1 answers, but is still in quarantine when the others may vote
		r.vm1.boot()
		var c cluster.Change
		r.within(10*r.detect, "the history has a new holder", func() bool {
			if d := r.serving(true); d != nil {
				c = d.node.Status().History.Last()
			}
			return c.Term > last.Term
		})
		if c.To == last.To || c.ReasonCode != diag.ReasonQuorumRegained || strings.Contains(c.Reason, "unreachable") {
			r.t.Errorf("after %s, the history says: %+v", last.To, c)
		}
	})
}
