package castingvote

import (
	"errors"
	"slices"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestRewindRemovesAndNamesTheCommandsAfterAnIndex(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		data := l.Group.Data
		l.Commit(t, cluster.Command{Revoke: "shared"})
		shared := l.Group.Raft.LastIndex()
		freeze := cluster.Command{Freeze: &cluster.Freeze{By: "vm1"}}
		l.Commit(t, freeze, cluster.Command{Thaw: true}, freeze)
		if names := commandNames(commandsAfter(data, shared)); !slices.Equal(names, []string{"freeze", "thaw"}) {
			t.Errorf("the undone commands are %q", names)
		}
		if err := errors.Join(l.Group.Raft.Shutdown().Error(), rewind(data, shared)); err != nil {
			t.Fatal(err)
		}
		if last, _ := data.LastIndex(); last != shared {
			t.Errorf("the log ends at %d, want %d", last, shared)
		}
	})
}

func TestNoRewindReachesIntoASnapshot(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		covered := l.Group.Raft.LastIndex()
		if err := l.Group.Raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		if canRewind(l.Group.Data, covered-1) || !canRewind(l.Group.Data, covered) {
			t.Errorf("the limit of a rewind is not the snapshot at %d", covered)
		}
	})
}

func TestRewindForgetsOnlyTheGroupsThatItsEntriesHaveCreated(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		groups := []cluster.GroupInfo{{ID: "1", Name: "in-snapshot"}, {ID: "2", Name: "in-log"}, {ID: "3", Name: "undone"}}
		l.Commit(t, cluster.Command{Group: &groups[0]})
		if err := l.Group.Raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		compacted := l.Group.Raft.LastIndex()
		l.Commit(t, cluster.Command{Group: &groups[1]})
		shared := l.Group.Raft.LastIndex()
		for _, g := range groups { // the command that creates a group also wakes one
			l.Commit(t, cluster.Command{Group: &g})
		}
		data := l.Group.Data
		id := datadir.Identity{ID: string(l.Group.Self), Begun: groups}
		votes := Stored{Discard: true, Rewind: map[string]uint64{"": shared}}
		err := errors.Join(l.Group.Raft.Shutdown().Error(), data.Disk.DeleteRange(1, compacted), RewindCluster(data, &id, &votes))
		if err != nil {
			t.Fatal(err)
		}
		if len(id.Begun) != 2 || id.Begun[0].ID != "1" || id.Begun[1].ID != "2" {
			t.Errorf("the host keeps the logs of %+v", id.Begun)
		}
	})
}
