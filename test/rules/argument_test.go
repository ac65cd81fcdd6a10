package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// arguments are the tables of docs/design.md, and where the whole mechanism stands that each argues
// about.
var arguments = []struct {
	table string
	files []string
	rules int // at least
}{
	{"| rule | what it says |", []string{
		"election/lease/protocol.go", "election/lease/guard.go", "election/lease/timing.go", "election/lease/reservation.go", "vip/bpf/program.go",
	}, 10},
	{"| rule of the witness | what it says |", []string{"election/lease/stored.go", "election/witness/voter.go", "election/witness/change.go"}, 4},
}

func TestTheSafetyCodeNamesEachRule(t *testing.T) {
	doc, err := os.ReadFile(filepath.Join(root, "docs/design.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range arguments {
		code := ""
		for _, name := range a.files {
			text, err := os.ReadFile(filepath.Join(root, name))
			if err != nil {
				t.Fatal(err)
			}
			code += string(text)
		}
		_, table, _ := strings.Cut(string(doc), a.table)
		table, _, _ = strings.Cut(table, "\n\n")
		rows := regexp.MustCompile(`(?m)^\| ([a-z -]+) \|`).FindAllStringSubmatch(table, -1)
		if len(rows) < a.rules {
			t.Errorf("only %d rules found in the table %q of docs/design.md", len(rows), a.table)
		}
		text := strings.Join(strings.Fields(strings.ReplaceAll(code, "//", "")), " ")
		for _, row := range rows {
			if !strings.Contains(text, `Rule "`+row[1]+`"`) {
				t.Errorf("no function of %s names the rule %q", strings.Join(a.files, ", "), row[1])
			}
		}
	}
}
