package main

import (
	"go/parser"
	"go/token"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEachPartOfADecisionIsChanged(t *testing.T) {
	source := `package p

func decide(a, b int, ok bool) bool {
	if a > b && ok {
		a = 1
	}
	return a == b
}

func other(a int) bool { return a == 1 }
`
	changed, mutants, err := target{functions: []string{"decide"}}.rewrite("p.go", []byte(source), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.ParseFile(token.NewFileSet(), "", changed, 0); err != nil {
		t.Errorf("%v in\n%s", err, changed)
	}
	var got []string
	for _, m := range mutants {
		got = append(got, m.name)
	}
	want := []string{
		"p.go decide: without a > b", "p.go decide: also if equal a > b", "p.go decide: without ok", "p.go decide: dropped a = 1",
		"p.go decide: the opposite of a == b",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
