package events

import (
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/test/testkit"
)

func TestEachKindHasItsOwnID(t *testing.T) {
	seen := make(map[string]bool)
	for _, k := range Kinds() {
		if seen[k.ID] || !regexp.MustCompile(`^[0-9a-f]{32}$`).MatchString(k.ID) {
			t.Errorf("%q is no id, or stands there twice", k.ID)
		}
		seen[k.ID] = true
	}
}

func TestTheManualListsTheKinds(t *testing.T) {
	var want, got []string
	for _, k := range Kinds() {
		want = append(want, "`"+k.Types[0].Message()+"` "+k.Name+" "+k.ID)
	}
	tableRow := regexp.MustCompile("(?m)^\\| (`[^`]+`)[^|]*\\| `([a-z_]+)` \\| `([0-9a-f]{32})` \\|")
	for _, row := range tableRow.FindAllStringSubmatch(testkit.Read(t, "../../docs/monitoring.md"), -1) {
		got = append(got, row[1]+" "+row[2]+" "+row[3])
	}
	slices.Sort(want)
	slices.Sort(got)
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("-code +docs/monitoring.md:\n%s", d)
	}
}
