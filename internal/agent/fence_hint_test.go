package agent

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestRunningFenceNamesTheWayOut(t *testing.T) {
	var s State
	s.Policy.Fence, s.Lease.Held, s.Lease.Term = true, true, 7
	s.Fencing = Fencing{Running: true, Target: cluster.Member{Name: "vm1"}}
	if got := s.notServingReason(); !strings.Contains(got, "`vipd confirm-stopped vm1`") {
		t.Errorf("got %q", got)
	}
}
