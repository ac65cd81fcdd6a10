package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/tier"
)

// runsInWords leaves out what differs between two recordings.
func runsInWords(records []dirty.Record) (runs []string) {
	for _, r := range records {
		for _, run := range r.Runs {
			runs = append(runs, fmt.Sprintf("%s %q: service %t, failed %t, watchdog %s, last tenure %t",
				r.Name, run.Group, run.Service, run.Failure != "", run.Watchdog, r.Tenures[run.Group] == run.Term))
		}
	}
	return slices.Sorted(slices.Values(runs))
}

// vm1 was killed while it ran the service of db under a watchdog, after it had failed to stop that of web for an
// operator. vm2 was unmanaged in db.
func TestDirtyRecordsAndServiceModesOfEachReleaseStayInForce(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, release := range compat.ServiceReleases() {
		wait := 2 * compat.WatchdogTimeout // for a watchdog that may count down twice
		if release == compat.FifthRelease {
			wait = compat.WatchdogTimeout
		}
		want := []string{
			fmt.Sprintf(`vm1 "db": service true, failed false, watchdog %s, last tenure true`, wait),
			`vm1 "web": service true, failed true, watchdog 0s, last tenure false`,
		}
		bubble(t, func(t *testing.T) {
			r := openReleased(t, release)
			hosts := []*host{r.host(t, 1), r.host(t, 2)}
			defer haltAll(t, hosts)
			var nodes []map[string]*Node
			for _, h := range hosts {
				h.start()
				groups, stop := h.runGroups()
				defer stop()
				nodes = append(nodes, groups)
			}
			time.Sleep(30 * time.Second)
			for i, h := range hosts {
				log, _ := h.node.Dirty()
				if diff := cmp.Diff(want, runsInWords(log.Records())); diff != "" {
					t.Errorf("%s, %s (-want +got):\n%s", release, h.cfg.Name, diff)
				}
				for group, n := range nodes[i] {
					m := n.Orders
					if halt := m.Halt(); (halt != nil && halt.By == "vm1") != (group == "web") {
						t.Errorf("%s, %s, group %q: the service is stopped by %+v", release, h.cfg.Name, group, halt)
					}
					if unmanaged := n.Paused() && m.Unmanaged(); unmanaged != (i == 1 && group == "db") {
						t.Errorf("%s, %s, group %q: unmanaged is %t", release, h.cfg.Name, group, unmanaged)
					}
				}
			}
		})
	}
}
