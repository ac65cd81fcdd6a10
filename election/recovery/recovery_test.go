package recovery

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestOperatorMustNameExactlyTheOtherMembers(t *testing.T) {
	r := &Recovery{Others: []cluster.Member{{ID: "2", Name: "vm2"}, {ID: "3", Name: "vm3"}}}
	for lost, accepted := range map[string]bool{"vm2 vm3": true, "3 vm2": true, "vm2": false, "vm2 vm3 vm4": false, "": false} {
		if err := r.checkLostList(strings.Fields(lost)); (err == nil) != accepted {
			t.Errorf("%q: %v", lost, err)
		}
	}
}
