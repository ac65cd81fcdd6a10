package oracle

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/test/testkit"
)

// difference is a way in which vipd deliberately does not behave like keepalived. The comparison makes
// an exception only by naming one.
type difference string

const (
	quorum        difference = "Quorum"           // the scenarios keep a majority running
	firstHolder   difference = "First holder"     // the test transfers the VIP to keepalived's first master
	failback      difference = "Failback"         // the test transfers the VIP instead of waiting a minute
	passingStates difference = "Passing states"   // only the last call of a script in a step is compared
	priorityValue difference = "Priority"         // the fourth argument is not compared where it can differ
	prefixLength  difference = "Prefix length"    // a script that expects it is changed as the import advises
	staleEntries  difference = "Stale neighbours" // the scenarios have no clients
	scripts       difference = "Scripts"          // they run as root with HOME, start a little later, and outlive the daemon
)

func TestTheManualListsTheSameDifferences(t *testing.T) {
	want := []difference{quorum, firstHolder, failback, passingStates, priorityValue, prefixLength, staleEntries, scripts}
	_, section, _ := strings.Cut(testkit.Read(t, "../../docs/keepalived.md"), "\n## Intended differences\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var got []difference
	for _, m := range regexp.MustCompile(`(?m)^- \*\*(.*?)\.\*\*`).FindAllStringSubmatch(section, -1) {
		got = append(got, difference(m[1]))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("docs/keepalived.md (-test +manual):\n%s", diff)
	}
}
