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
	stamp datadir.Stamp
}

func (d *stampedDisk) Stamped() datadir.Stamp { return d.stamp }

func (d *stampedDisk) Stamp(term uint64) error {
	d.stamp = datadir.Stamp{Time: time.Now(), Term: term}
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
				disk.stamp.Time = time.Now()
			}
			w := NewTracker(l.Group, l.Replicator, l.Peers, disk, quiet{}, quiet{}, quiet{})
			w.LoadStamp()
			if c.holds {
				w.ContinueTenure(term)
			}
			time.Sleep(grouptest.Detect / 2)
			w.stampIfHeld()
			if stamps := disk.stamp.Time.Equal(time.Now()); stamps != c.holds {
				t.Errorf("%s records a holder: %t", name, stamps)
			}
		})
	}
}

// A host of a pair that yields while a group is closed rewinds nothing, so its timestamp stays that of its own tenure.
// The winner's history lacks that tenure, and would count the outage before it as service.
func TestStampOfALaterHolderDoesNotDateAnEarlierOne(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		const later = 5
		l.Commit(t, cluster.Command{Holder: &cluster.Change{To: "vm2", Term: 1, Time: time.Now()}})
		time.Sleep(time.Hour)
		l.Commit(t, cluster.Command{Holder: &cluster.Change{To: l.Group.Name, Term: later, Time: time.Now()}})
		disk := &stampedDisk{Disk: l.Group.Data.Disk}
		holder := NewTracker(l.Group, l.Replicator, l.Peers, disk, quiet{}, quiet{}, quiet{})
		holder.ContinueTenure(later)
		holder.stampIfHeld()
		time.Sleep(time.Minute)

		restarted := NewTracker(l.Group, l.Replicator, l.Peers, disk, quiet{}, quiet{}, quiet{})
		restarted.LoadStamp()
		for before, want := range map[uint64]cluster.Accuracy{2: cluster.AtLeast, later: cluster.AtLeast, later + 1: cluster.About} {
			if got, err := restarted.answerLastHeld(t.Context(), before); err != nil || got.Measured != want {
				t.Errorf("the last holder before term %d: got %+v, %v; want %q", before, got, err, want)
			}
		}
	})
}
