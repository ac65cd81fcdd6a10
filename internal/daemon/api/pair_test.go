package api

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

func TestUndoneCommandsAreReportedForAnHour(t *testing.T) {
	met := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	h := cluster.History{{To: "vm2", Time: met.Add(-48 * time.Hour), Undone: "freeze, service stop", Healed: met}, {To: "vm1", Time: met, Healed: met}}
	if got := undone(h, met.Add(59*time.Minute)); len(got) != 1 || !strings.HasSuffix(got[0].Text, "vipd freeze, vipd service stop") {
		t.Errorf("within the hour: %v", got)
	}
	if got := undone(h, met.Add(time.Hour)); len(got) > 0 {
		t.Errorf("after the hour: %v", got)
	}
}
