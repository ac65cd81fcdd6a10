package downtime

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group/grouptest"
)

// stampedDisk keeps its timestamp in memory.
type stampedDisk struct {
	datadir.Disk
	stamp time.Time
}

func (d *stampedDisk) Stamped() time.Time { return d.stamp }

func (d *stampedDisk) Stamp() error {
	d.stamp = time.Now()
	return nil
}

func TestStampNeedsEvidenceOfAHolderInThisProcess(t *testing.T) {
	for name, c := range map[string]struct{ hasStamp, holds bool }{
		"a host that has never seen a holder": {},
		"a host with a recent timestamp":      {hasStamp: true},
		"the holder":                          {holds: true},
	} {
		grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
			const term = 1 // before that of this leader
			l.Commit(t, cluster.Command{Holder: &cluster.Change{To: "vm2", Term: term, Time: time.Now()}})
			disk := &stampedDisk{Disk: l.Group.Data.Disk}
			if c.hasStamp {
				disk.stamp = time.Now()
			}
			w := NewTracker(l.Group, l.Replicator, l.Peers, disk, quiet{}, quiet{}, quiet{})
			w.LoadStamp()
			if c.holds {
				w.ContinueTenure(term)
			}
			time.Sleep(grouptest.Detect / 2)
			w.stampIfHeld()
			if stamps := disk.stamp.Equal(time.Now()); stamps != c.holds {
				t.Errorf("%s records a holder: %t", name, stamps)
			}
		})
	}
}
