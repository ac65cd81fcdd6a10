package rules

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

// entry returns the entry of a code, or the zero Entry.
func entry(code diag.Code) diag.Entry {
	for _, e := range diag.Catalog() {
		if e.Code == code {
			return e
		}
	}
	return diag.Entry{}
}

// declaredCodes returns the codes in the source of package diag, by the name of their variable.
func declaredCodes(t *testing.T) map[string]diag.Code {
	t.Helper()
	files, err := filepath.Glob("../../internal/diag/*.go")
	if err != nil {
		t.Fatal(err)
	}
	// A plain constant matches too, so that its missing entry is found.
	declaration := regexp.MustCompile(`(\w+) +(?:= declare\(\s*|Code = )"([^"]*)"`)
	codes := make(map[string]diag.Code)
	for _, file := range files {
		for _, match := range declaration.FindAllStringSubmatch(testkit.Read(t, file), -1) {
			codes[match[1]] = diag.Code(match[2])
		}
	}
	return codes
}

func TestEveryCodeHasAnEntry(t *testing.T) {
	codes := slices.Collect(maps.Values(declaredCodes(t)))
	for _, code := range codes {
		if entry(code).Meaning == "" {
			t.Errorf("declare %s with a meaning", code)
		}
	}
	for _, e := range diag.Catalog() {
		if !slices.Contains(codes, e.Code) || !regexp.MustCompile(`^[a-z]+(_[a-z0-9]+)*$`).MatchString(string(e.Code)) {
			t.Errorf("%q is not a named code in snake case", e.Code)
		}
	}
}

// Codes that hide each other would both vanish.
func TestHidingHasNoCycles(t *testing.T) {
	var visit func(path []diag.Code)
	visit = func(path []diag.Code) {
		e := entry(path[len(path)-1])
		for _, next := range slices.Concat(e.Hides, e.HidesSubject) {
			if slices.Contains(path, next) {
				t.Fatalf("cycle: %v, %s", path, next)
			}
			visit(append(slices.Clip(path), next))
		}
	}
	for _, e := range diag.Catalog() {
		visit([]diag.Code{e.Code})
	}
}

// codeRow matches a row of the manual's table of codes: the code, its severity, its meaning and the action.
var codeRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]*) \\| [^|]* \\| ([^|]*) \\|$")

// The catalog has the codes and their meanings, and the page has the severities and the actions. For a new code, run this
// test with -update, and fill in the two empty cells.
func TestManualListsEveryCode(t *testing.T) {
	const page, head = "../../docs/codes.md", "| code | severity | meaning | action |\n|---|---|---|---|\n"
	before, rest, found := strings.Cut(testkit.Read(t, page), head)
	if !found {
		t.Fatalf("%s has no table of codes", page)
	}
	table, after, _ := strings.Cut("\n"+rest, "\n\n")
	type advice struct{ severity, action string }
	written := make(map[diag.Code]advice)
	for _, row := range codeRow.FindAllStringSubmatch(table, -1) {
		written[diag.Code(row[1])] = advice{severity: row[2], action: row[3]}
	}
	var rows strings.Builder
	for _, e := range diag.Catalog() {
		a := written[e.Code]
		if a.severity == "" || a.action == "" {
			t.Errorf("write a severity and an action for %s into %s", e.Code, page)
		}
		fmt.Fprintf(&rows, "| `%s` | %s | %s | %s |\n", e.Code, a.severity, e.Meaning, a.action)
	}
	testkit.Golden(t, page, before+head+rows.String()+"\n"+after)
}
