package statustext

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func TestAReasonIsStatedOncePerScreen(t *testing.T) {
	const reason = "web: ECONNREFUSED"
	s := control.Status{
		Node:   control.Node{Name: "vm1", State: control.StateFault, Reason: reason},
		Gate:   control.Gate{Armed: true},
		Checks: []control.Check{{Name: "web", Known: true, Failures: 3, Reason: "ECONNREFUSED"}},
		Cluster: control.Cluster{ID: "c", Members: []control.Member{
			{Name: "vm1", Self: true, Reason: reason, Why: "not healthy: " + reason},
		}},
	}.Complete()
	if text := Text(s, time.UTC, display.Style{}); strings.Count(text, "ECONNREFUSED") != 1 {
		t.Error(text)
	}
}
