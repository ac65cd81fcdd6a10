package raftio

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/test/testkit"
)

func TestOnlyWhatNobodyElseTellsIsShown(t *testing.T) {
	core, seen := observer.New(zap.DebugLevel)
	log := NewLogger(zap.New(core))
	log.Error("failed to heartbeat to", "peer", "vm2")
	log.Error("failed to get log", "index", 7, "error", raft.ErrLogNotFound)
	log.Error("failed to get log", "index", 7, "error", errors.New("input/output error"))
	log.With("id", "2-7").Error("failed to restore snapshot", "error", errors.New("unexpected EOF"))
	log.Error("failed to take snapshot", "error", errors.New("cannot take snapshot now, wait until the configuration entry at 7 has been applied"))
	log.Warn("failed to get previous log", "error", errors.New("input/output error"))
	log.Warn("clearing log suffix")
	log.Info("entering follower state")
	var got []string
	for _, e := range seen.All() {
		got = append(got, fmt.Sprintf("%s %s %d", e.Level, e.Message, len(e.Context)))
	}
	want := []string{
		"debug raft: failed to heartbeat to 1",
		"debug raft: failed to get log 2",
		"error raft: failed to get log 2",
		"error raft: failed to restore snapshot 2",
		"debug raft: failed to take snapshot 1",
		"warn raft: failed to get previous log 1",
		"debug raft: clearing log suffix 0",
		"debug raft: entering follower state 0",
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

// TestEachWarningOfRaftWasDecidedOn fails when another version of raft has other warnings and
// errors. Then somebody has to decide which of them an operator needs, and run the test with -update.
func TestEachWarningOfRaftWasDecidedOn(t *testing.T) {
	said := warnings(t)
	for _, message := range operatorMessages() {
		if !slices.Contains(said, message) {
			t.Errorf("raft does not say %q", message)
		}
	}
	var list strings.Builder
	for _, message := range said {
		level := "debug"
		if isForOperator(message, nil) {
			level = "shown"
		}
		fmt.Fprintf(&list, "%s  %s\n", level, message)
	}
	testkit.Golden(t, "testdata/messages.txt", list.String())
}

// warnings returns the constant messages with which the source of raft calls Warn or Error.
func warnings(t *testing.T) []string {
	t.Helper()
	source, err := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.Dir}}", "github.com/hashicorp/raft").Output()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(source)), "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || filepath.Base(name) == "testing.go" {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if message, ok := warning(n); ok {
				found = append(found, message)
			}
			return true
		})
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// warning returns the message if n is a call of Warn or Error with a constant message.
func warning(n ast.Node) (message string, ok bool) {
	call, isCall := n.(*ast.CallExpr)
	if !isCall || len(call.Args) == 0 {
		return "", false
	}
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	text, isText := call.Args[0].(*ast.BasicLit)
	if !isMethod || !isText || method.Sel.Name != "Warn" && method.Sel.Name != "Error" {
		return "", false
	}
	message, err := strconv.Unquote(text.Value)
	return message, err == nil
}
