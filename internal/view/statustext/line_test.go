package statustext

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// failedEverywhere returns the status of vm1 while the last of n hosts holds, and each has failed for its reason.
func failedEverywhere(n int, reason func(host int) string) control.Status {
	s := control.Status{
		Node: control.Node{Name: "vm1", State: control.StateFault, Reason: reason(1)}, Gate: control.Gate{Armed: true},
		Holder:  &control.Holder{Name: fmt.Sprint("vm", n), Service: control.ServiceDown, Failure: reason(n)},
		Cluster: control.Cluster{ID: "c"}, VIP: control.VIP{Addresses: []string{"10.0.0.9/32"}},
	}
	for i := 1; i <= n; i++ {
		m := control.Member{Name: fmt.Sprint("vm", i), Voter: true, Self: i == 1, Leader: i == n, Reason: reason(i)}
		s.Cluster.Members = append(s.Cluster.Members, m)
	}
	return s.Complete()
}

func TestLineGivesACommonCauseOnce(t *testing.T) {
	got := Line(failedEverywhere(3, func(int) string {
		return "nginx.service did not start: unknown directive \"lisen\" (hint: `journalctl -u nginx.service -e` shows its log)"
	}))
	want := "vm3 holds 10.0.0.9; THE SERVICE IS DOWN on vm3 (hint: fix the cause, and `vipd resume vm3` tries again at once); " +
		`vm3 holds, but nginx.service did not start: unknown directive "lisen"; ` +
		"this host is in FAULT (same cause); vm2 is not healthy (same cause)"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestLineCountsTheWarningsForWhichItHasNoRoom(t *testing.T) {
	got := Line(failedEverywhere(7, func(host int) string { return fmt.Sprint(strings.Repeat("long ", 59), host) }))
	if len(got) > 420 || !strings.Contains(got, "THE SERVICE IS DOWN") || !strings.HasSuffix(got, "long 7; 6 more warnings") {
		t.Errorf("%d characters: %s", len(got), got)
	}
}

func TestTextKeepsTheCommandOfAHintWhole(t *testing.T) {
	for length := range 120 {
		command := "`journalctl -u " + strings.Repeat("x", length) + ".service -e`"
		s := failedEverywhere(3, func(int) string { return "the unit did not start (hint: " + command + " shows its log)" })
		if text := Text(s, time.UTC, display.Style{}); strings.Count(text, command) != strings.Count(text, "`journalctl") {
			t.Fatalf("%s is broken in\n%s", command, text)
		}
	}
}
