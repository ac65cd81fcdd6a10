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

// After a merge conflict in the table, take either side and run this test with -update.
func TestManualListsEveryCode(t *testing.T) {
	const page, head = "../../docs/codes.md", "| code | meaning |\n|---|---|\n"
	before, rest, found := strings.Cut(testkit.Read(t, page), head)
	if !found {
		t.Fatalf("%s has no table of codes", page)
	}
	_, after, _ := strings.Cut("\n"+rest, "\n\n")
	var rows strings.Builder
	for _, e := range diag.Catalog() {
		fmt.Fprintf(&rows, "| `%s` | %s |\n", e.Code, e.Meaning)
	}
	testkit.Golden(t, page, before+head+rows.String()+"\n"+after)
}
