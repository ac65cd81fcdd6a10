package castingvote

import (
	"errors"
	"testing"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestStoredRemovalCountsOnlyInItsTerm(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		data := l.Group.Data
		if isRemovalStored(data) {
			t.Error("a host that was never told counts as removed")
		}
		if err := errors.Join(l.Group.Raft.Shutdown().Error(), storeRemoval(data)); err != nil {
			t.Fatal(err)
		}
		if !isRemovalStored(data) {
			t.Error("the removal is not stored")
		}
		if err := data.SetUint64([]byte(group.KeyTerm), l.Group.Raft.CurrentTerm()+1); err != nil {
			t.Fatal(err)
		}
		if isRemovalStored(data) {
			t.Error("the removal still counts in a later term, as after `vipd recover`")
		}
	})
}
