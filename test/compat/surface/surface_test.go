package surface

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// noting collects the errors of a check that is expected to fail.
type noting struct {
	testing.TB
	errors string
}

func (n *noting) Errorf(format string, args ...any) { n.errors += fmt.Sprintf(format, args...) + "\n" }

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestAnUpdateRemovesOnlyWhatMayGo(t *testing.T) {
	const (
		before = "json status: .old.open boolean\njson status: .older string\nkey gone\nkey kept\npeer call /old\nstored vote: .old\n"
		after  = "json status: .older string\nkey added\nkey gone\nkey kept\nstored vote: .old\n"
	)
	root := t.TempDir()
	file := filepath.Join(root, "test/compat/surface/surface.txt")
	write(t, file, before)
	write(t, filepath.Join(root, "CHANGELOG.md"), "# Changelog\n\n## 2\n\nDo not read `.old`.\n\n## 1\n\nAdded `gone`.\n")
	update := flag.Lookup("update").Value
	defer func(was string) { _ = update.Set(was) }(update.String())
	for _, c := range []struct{ update, list string }{{"false", before}, {"true", after}} {
		if err := update.Set(c.update); err != nil {
			t.Fatal(err)
		}
		n := &noting{TB: t}
		Check(n, root, []string{"key kept", "key added"})
		for _, needed := range []string{"key gone", ".older", "stored vote"} {
			if !strings.Contains(n.errors, needed) {
				t.Errorf("-update=%s does not report %s: %q", c.update, needed, n.errors)
			}
		}
		for _, changed := range []string{"key added", ".old.open", "/old"} {
			if strings.Contains(n.errors, changed) != (c.update == "false") {
				t.Errorf("-update=%s, %s: the report is %q", c.update, changed, n.errors)
			}
		}
		if got := testkit.Read(t, file); got != c.list {
			t.Errorf("-update=%s leaves %q, want %q", c.update, got, c.list)
		}
	}
}

func TestEachSentFieldHasAnExplicitName(t *testing.T) {
	if lines := Sent(t, "../../.."); !slices.Contains(lines, "apiClock.term") {
		t.Errorf("the calls between members were not found among %d fields", len(lines))
	}
}

func TestEachStoredFieldHasAnExplicitName(t *testing.T) {
	if lines := Stored(t, "../../.."); len(lines) < 100 {
		t.Errorf("only %d stored fields were found", len(lines))
	}
}

func TestAStoredFieldWithoutANameIsFound(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "p", "p.go"), strings.ReplaceAll(`package p
import "github.com/hashicorp/raft"
type outer struct {
	Inner []*inner 'json:"inner"'
	Log raft.Log 'json:"log"'
}
type inner struct {
	Bare int
	Half int 'json:",omitempty"'
}`, "'", "`"))
	n := &noting{TB: t}
	(&walker{t: n, root: root, parsed: map[string][]declaration{}}).enter("", named{"p", "outer"}, nil)
	for _, want := range []string{"field Bare", "field Half", "raft.Log"} {
		if !strings.Contains(n.errors, want) {
			t.Errorf("%q does not mention %s", n.errors, want)
		}
	}
}
