package diagnose

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

func TestNameIsNotTakenInAStateFromBeforeTheHostJoined(t *testing.T) {
	h := Host{Name: "vm1", LastRefusal: func() string { return "" }}
	earlier := cluster.Member{ID: "1", Name: "vm1"}
	for want, members := range map[bool][]cluster.Member{
		false: {earlier},
		true:  {earlier, {ID: "2", Name: "vm2"}},
	} {
		problems := h.Problems(cluster.Status{ID: "2"}, cluster.State{Members: members})
		if diag.Has(problems, diag.CodeNameTaken) != want {
			t.Errorf("among %+v, the problems are %v", members, problems)
		}
	}
}
