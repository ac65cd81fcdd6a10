package cluster

import (
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func TestNameIsNotTakenInAStateFromBeforeTheHostJoined(t *testing.T) {
	h := HostFacts{Name: "vm1", LastRefusal: func() string { return "" }}
	earlier := Member{ID: "1", Name: "vm1"}
	for want, members := range map[bool][]Member{
		false: {earlier},
		true:  {earlier, {ID: "2", Name: "vm2"}},
	} {
		problems := h.Problems(Status{ID: "2"}, State{Members: members})
		if diag.Has(problems, diag.CodeNameTaken) != want {
			t.Errorf("among %+v, the problems are %v", members, problems)
		}
	}
}
