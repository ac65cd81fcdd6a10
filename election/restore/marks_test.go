package restore

import (
	"testing"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestMarkThatThisHostLacksRevealsARestore(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		backup := datadir.Lineage{}.Renewed("first run")
		m := NewMarks(l.Group.Host, StoredMarks{Own: backup})
		m.Learn("2", MarkReport{Yours: backup.Last()})
		if m.RestoreState().Pending() {
			t.Fatal("a mark that the disk has counts as a restore")
		}
		m.Learn("2", MarkReport{Yours: backup.Renewed("first run").Last()})
		if err := m.save(false); err != nil {
			t.Fatal(err)
		}
		if !LoadMarks(l.Group.Data).Restore.All {
			t.Error("the next start would not know of the restore")
		}
	})
}
