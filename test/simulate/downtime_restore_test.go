package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// Two restored hosts elect a holder in a term that the third host knows with another holder, or with the same one at an
// earlier time. Whichever log wins, the outage between the two must stay in the history.
func TestDowntimeSurvivesASecondHistory(t *testing.T) {
	tier.Verify(t)
	for name, test := range map[string]struct {
		commands int           // in the second history; the first has 10
		start    time.Duration // of the service on the third host, which estimates the outage after it
	}{
		"discarded":                     {},
		"discarded before the estimate": {start: 2 * time.Second},
		"winning":                       {commands: 20},
	} {
		for third := range 3 {
			t.Run(fmt.Sprintf("%s/without vm%d", name, third+1), func(t *testing.T) {
				wired(t, Profile{Nodes: 3, Detect: time.Second}, func(r *rig) {
					time.Sleep(15 * time.Second)
					restored := []*host{r.hosts[(third+1)%3], r.hosts[(third+2)%3]}
					backups := []backup{restored[0].backUp(), restored[1].backUp()}
					r.moveTo(r.vm2)
					time.Sleep(3 * time.Second)
					r.growLog(10)
					for _, h := range r.hosts {
						r.powerOff(h)
					}
					r.forget()
					time.Sleep(30 * time.Second)
					for i, h := range restored {
						h.restore(backups[i])
						r.powerOn(h)
					}
					time.Sleep(80 * time.Second) // until they have noted the time on their disks
					r.growLog(test.commands)
					r.hosts[third].scripts.notify.hangs.Store(int64(test.start))
					r.powerOn(r.hosts[third])
					time.Sleep(30 * time.Second)
					r.agrees()
					r.checkDowntime()
				})
			})
		}
	}
}

// growLog freezes and thaws the cluster n times.
func (r *rig) growLog(n int) {
	for range n {
		holder := r.serving(true).node
		mustCommand(r.t, holder.Orders.Freeze)
		mustCommand(r.t, holder.Orders.Thaw)
	}
	time.Sleep(2 * r.detect)
}
