package daemon

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestReplacementIsAnotherMachineWithTheSameName(t *testing.T) {
	previous := cluster.Member{ID: "old", Name: "vm1", Address: "10.11.12.4:7600"}
	for name, test := range map[string]struct {
		member  cluster.Member
		refused bool
	}{
		"the previous holder":              {previous, false},
		"it has moved":                     {cluster.Member{ID: "old", Name: "vm1", Address: "10.11.12.9:7600"}, false},
		"it was reinstalled":               {cluster.Member{ID: "new", Name: "vm1", Address: previous.Address}, false},
		"it was removed":                   {cluster.Member{ID: "new", Name: "vm4", Address: "10.11.12.9:7600"}, false},
		"another machine has its name":     {cluster.Member{ID: "new", Name: "vm1", Address: "10.11.12.9:7600"}, true},
		"this host has its name and place": {cluster.Member{ID: "self", Name: "vm1", Address: previous.Address}, true},
	} {
		s := cluster.Status{ID: "self", Members: []cluster.MemberStatus{{Member: test.member}}}
		if err := checkNotReplaced(s, previous); (err != nil) != test.refused {
			t.Errorf("%s: %v, want refused: %t", name, err, test.refused)
		}
	}
}
