package daemon

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

func TestAGroupThatASingleHostHasIsWarnedOf(t *testing.T) {
	host := func(name string, witness bool) cluster.MemberStatus {
		return cluster.MemberStatus{Name: name, Witness: witness}
	}
	for name, test := range map[string]struct {
		members []cluster.MemberStatus
		want    string // the beginning of the warning
	}{
		"two have it":           {[]cluster.MemberStatus{host("vm1", false), host("vm2", false), host("vm3", true)}, ""},
		"one has it":            {[]cluster.MemberStatus{host("vm1", true), host("vm2", false), host("vm3", true)}, "only vm2 has this group"},
		"nobody has it":         {[]cluster.MemberStatus{host("vm1", true), host("vm2", true)}, ""},
		"there is one host yet": {[]cluster.MemberStatus{host("vm1", false)}, ""},
	} {
		got := strings.Join(diag.Lines(singleHost(cluster.Status{Members: test.members})), "; ")
		if !strings.HasPrefix(got, test.want) || (test.want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
