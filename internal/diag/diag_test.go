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

func TestSortedDropsConsequences(t *testing.T) {
	cause, other := HostFault("vm1", "web fails"), MemberUnhealthy("vm2", "web fails")
	if got, want := Sorted([]Diagnostic{MemberUnhealthy("vm1", "web fails"), other, cause}), []Diagnostic{other, cause}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHintIsSeparatedFromAReason(t *testing.T) {
	for _, c := range []struct{ line, text, hint, bare string }{
		{"it fails", "it fails", "", "it fails"},
		{"it fails (hint: fix it (now))", "it fails", "fix it (now)", "it fails"},
		{"it fails (hint: fix it); may try again", "it fails (hint: fix it); may try again", "", "it fails; may try again"},
		{"it fails (hint: fix (it…", "it fails (hint: fix (it…", "", "it fails"},
	} {
		if d := Uncoded(c.line); d.Text != c.text || d.Hint != c.hint || d.String() != c.line || WithoutHints(c.line) != c.bare {
			t.Errorf("%q: text %q, hint %q, without hints %q", c.line, d.Text, d.Hint, WithoutHints(c.line))
		}
	}
}
