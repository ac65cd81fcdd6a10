package diag

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestSortedPutsCriticalFirstAndDropsRepeats(t *testing.T) {
	var (
		first    = Diagnostic{Code: "a", Severity: Warning, Subject: "vm1", Text: "first"}
		repeat   = Diagnostic{Code: "a", Severity: Warning, Subject: "vm1", Text: "repeat"}
		another  = Diagnostic{Code: "a", Severity: Warning, Subject: "vm2"}
		critical = Diagnostic{Code: "b", Severity: Critical}
		x, y     = Diagnostic{Code: Other, Severity: Warning, Text: "x"}, Diagnostic{Code: Other, Severity: Warning, Text: "y"}
	)
	got := Sorted([]Diagnostic{first, x, repeat, another, critical, y})
	if want := []Diagnostic{critical, first, x, another, y}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDiagnosticSurvivesWrapping(t *testing.T) {
	d := Diagnostic{Code: "a", Severity: Warning, Text: "it fails", Hint: "fix it"}
	err := fmt.Errorf("start: %w", d.Err())
	if got, ok := Of(err); !ok || got != d || err.Error() != "start: it fails" {
		t.Errorf("Of(%q) = %v, %v", err, got, ok)
	}
	if _, ok := Of(errors.New("it fails")); ok {
		t.Error("a plain error has a diagnostic")
	}
}
