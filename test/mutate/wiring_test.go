package main

import (
	"go/parser"
	"go/token"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestWiringIsChangedExceptLocksAndLogs(t *testing.T) {
	source := `package p

func (g *group) resume(r record) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r.old {
		g.log.Warn("old")
	}
	if r.term > 0 {
		return errStale
	}
	held := r.held && g.granted()
	g.held, g.view = held, view{Term: r.term}
	return g.start()
}
`
	changed, mutants, err := target{wiring: true}.rewrite("p.go", []byte(source), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.ParseFile(token.NewFileSet(), "", changed, 0); err != nil {
		t.Errorf("%v in\n%s", err, changed)
	}
	var got []string
	for _, m := range mutants {
		got = append(got, m.name[len("p.go resume: "):])
	}
	want := []string{
		"dropped g.held = held", "dropped g.view = view{Term: r.term}", "always r.term > 0", "never r.term > 0",
		"without r.held", "without g.granted()", "no Term: r.term", "ignored g.start()",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
