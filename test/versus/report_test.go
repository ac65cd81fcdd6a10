package versus

import (
	"strings"
	"testing"
)

func TestReportFailsOnlyIfACellHasAReason(t *testing.T) {
	var out strings.Builder
	r := Report{Out: &out}
	r.Add(Result{Name: "a", Verdict: "equal", Notes: []string{"a refusal"}})
	if err := r.Finish(); err != nil {
		t.Errorf("a note fails the table: %v", err)
	}
	r.Add(Result{Name: "b", Verdict: "LOST", Reasons: []string{"late", "split"}})
	if r.Finish() == nil {
		t.Error("a lost cell does not fail the table")
	}
	const want = "\nLOST b: late; split\n1 LOST, 1 equal\n1 passed, 1 failed\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the report is %q, and should end with %q", out.String(), want)
	}
}
