package member

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestStoreThatAHostCannotUseIsReportedWithItsName(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		denied := errors.New("access denied")
		vote := NewStoreVote(l.Group, l.Peers, nil, nil, func(context.Context, string) error { return denied })
		err := vote.TryStore(t.Context(), "s3://bucket/vipd")
		if !errors.Is(err, denied) || !strings.HasPrefix(err.Error(), "vm1 ") {
			t.Errorf("got %v", err)
		}
	})
}

func TestClusterRemembersARemovedWitness(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		vote := NewStoreVote(l.Group, l.Peers, nil, nil, nil)
		if vote.HadOne() {
			t.Error("a new cluster has had a witness")
		}
		l.Commit(t, cluster.Command{Witness: &cluster.Witness{Removed: true}})
		if !vote.HadOne() {
			t.Error("the removed witness is forgotten")
		}
	})
}
