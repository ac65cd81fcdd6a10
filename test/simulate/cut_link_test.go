package simulate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// withFencedGroup runs f on a cluster whose named group moves only on request. vm1 leads both. Nobody may be fenced.
func withFencedGroup(t *testing.T, p Profile, f func(*testing.T, *nemesis)) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Detect, p.Groups, p.Fenced = time.Second, true, true
		n := newNemesis(newWorld(1, p), 1)
		n.rng = newRandom(1, 1)
		for _, h := range n.group.hosts {
			h.settings.Preempt, h.settings.Node.Witness = false, false
		}
		if n.formCluster() {
			time.Sleep(20 * time.Second)
			n.moveTo(n.hosts[0])
			n.group.moveTo(n.hosts[0])
			f(t, n)
		}
		n.stop()
		if n.failed() || t.Failed() || n.totals.Fencings > 0 {
			t.Errorf("%q %q, %d fencings\n%s", n.broken, n.group.broken, n.totals.Fencings, n.timeline)
		}
		time.Sleep(2 * time.Minute)
	})
}

func (w *world) expectServedBy(t *testing.T, h *host) {
	t.Helper()
	if d := w.serving(true); d == nil || d.host.name != h.name {
		t.Errorf("%s does not serve", h.name)
	}
}

func TestGroupMovesToAndFromAHostThatIsCutOffFromTheClustersLeader(t *testing.T) {
	withFencedGroup(t, Profile{Nodes: 3}, func(t *testing.T, n *nemesis) {
		vm1, vm2, vm3 := n.hosts[0], n.hosts[1], n.hosts[2]
		n.group.moveTo(vm3)
		n.cutLink(vm1, vm2)
		time.Sleep(5 * time.Second)
		for _, h := range []*host{vm2, vm3, vm1} { // vm1 cannot ask vm2, so the record must say that it is clean
			n.group.moveTo(h)
			n.group.expectServedBy(t, h)
		}
	})
}

func TestGroupOfAPairReturnsToTheClustersLeaderIfItCannotStart(t *testing.T) {
	withFencedGroup(t, Profile{Nodes: 2, Stored: true}, func(t *testing.T, n *nemesis) {
		vm1, vm2 := n.hosts[0], n.hosts[1]
		n.moveAndCut(vm1, vm2)
		for range 12 {
			why := vm2.group.session().agent.State().Holding(time.Now()).Failure
			if !strings.Contains(why, diag.AwaitsLog) && !strings.Contains(why, diag.CutOff) {
				t.Errorf("vm2 does not hold, since %q", why)
			}
			time.Sleep(time.Second)
		}
		time.Sleep(40 * time.Second)
		n.group.expectServedBy(t, vm1)
		n.network.heal()
		time.Sleep(30 * time.Second)
		n.group.moveTo(vm2)
		n.group.expectServedBy(t, vm2)
	})
}
