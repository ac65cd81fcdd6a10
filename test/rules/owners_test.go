package rules

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// What an agent decides depends on agent.State alone. Whoever looks for the reason why a part
// of it has changed has one file to read.
func TestEachPartOfTheAgentsStateIsWrittenInItsOwnFile(t *testing.T) {
	names, err := filepath.Glob(filepath.Join(root, "internal/agent", "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	sources := make(map[string]string)
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") {
			sources[filepath.Base(name)] = string(text)
		}
	}
	if found := foreignWrites(t, sources); len(found) > 0 {
		t.Errorf("written outside the file that declares its type: call a method of that file instead\n%s", strings.Join(found, "\n"))
	}
}

func TestAWriteOutsideTheOwnFileIsFound(t *testing.T) {
	found := foreignWrites(t, map[string]string{
		"state.go": "package agent\ntype State struct { Hook Hook; Told int }\ntype decision struct { State; retry bool }",
		"hook.go": `package agent
type Hook struct { Runs int; Names []string }
func (h *Hook) begin() { *h = Hook{}; h.Runs++ }
func (d *decision) begin() { d.Hook = Hook{Runs: 1}; h := &d.Hook; h.Names[0] = "" }`,
		"other.go": `package agent
func (d *decision) other() {
	d.retry = true
	d.Hook.begin()
	d.Told = d.Hook.Runs
	d.Hook = Hook{}
	d.Hook.Runs++
	d.Hook.Names[0] = ""
	h := &d.Hook
	*h = Hook{}
	h.Runs, _ = 2, 3
}`,
	})
	want := []string{
		"other.go:5: d.Told", "other.go:6: d.Hook", "other.go:7: d.Hook.Runs", "other.go:8: d.Hook.Names[0]", "other.go:9: d.Hook",
		"other.go:10: *h", "other.go:11: h.Runs",
	}
	if !slices.Equal(found, want) {
		t.Errorf("found\n%s\nwant\n%s", strings.Join(found, "\n"), strings.Join(want, "\n"))
	}
}

// nothing imports packages that are not there. That costs errors, and no type of the package's
// own.
type nothing struct{}

func (nothing) Import(path string) (*types.Package, error) { return nil, errors.New(path) }

// foreignWrites returns each place where a part of the package's State is assigned to, or its
// address is taken, in another file than the file that declares the part's type.
func foreignWrites(t *testing.T, sources map[string]string) (found []string) {
	t.Helper()
	set, files := token.NewFileSet(), []*ast.File(nil)
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		file, err := parser.ParseFile(set, name, sources[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	info := types.Info{Types: make(map[ast.Expr]types.TypeAndValue), Selections: make(map[*ast.SelectorExpr]*types.Selection)}
	cfg := types.Config{Importer: nothing{}, Error: func(error) {}}
	pkg, _ := cfg.Check("agent", set, files, &info)
	owners := ownersOf(pkg, set)
	for _, file := range files {
		ast.Inspect(file, func(n ast.Node) bool {
			for _, e := range written(n) {
				at := set.Position(e.Pos())
				if files := owners[writtenTo(e, info)]; len(files) > 0 && !slices.Contains(files, at.Filename) {
					found = append(found, fmt.Sprintf("%s:%d: %s", at.Filename, at.Line, types.ExprString(e)))
				}
			}
			return true
		})
	}
	return found
}

// ownersOf returns the files that may write to State, to its parts, and to the fields of both.
func ownersOf(pkg *types.Package, set *token.FileSet) map[types.Object][]string {
	owners := make(map[types.Object][]string)
	own := func(t types.Type) (fields []*types.Var) {
		named, ok := t.(*types.Named)
		if !ok || named.Obj().Pkg() != pkg {
			return nil
		}
		file := set.Position(named.Obj().Pos()).Filename
		owners[named.Obj()] = []string{file}
		if s, ok := named.Underlying().(*types.Struct); ok {
			fields = slices.Collect(s.Fields())
		}
		for _, field := range fields {
			owners[field] = []string{file}
		}
		return fields
	}
	for _, part := range own(pkg.Scope().Lookup("State").Type()) {
		own(part.Type())
		if named, ok := part.Type().(*types.Named); ok {
			owners[part] = append(owners[part], owners[named.Obj()]...)
		}
	}
	return owners
}

// written returns what a node assigns to, or takes the address of.
func written(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			return []ast.Expr{n.X}
		}
	}
	return nil
}

// writtenTo returns the field that an expression is, or the type of what it points to; nil for
// a variable.
func writtenTo(e ast.Expr, info types.Info) types.Object {
	switch e := e.(type) {
	case *ast.IndexExpr:
		return writtenTo(e.X, info)
	case *ast.SelectorExpr:
		if s := info.Selections[e]; s != nil {
			return s.Obj()
		}
	case *ast.StarExpr:
		if named, ok := info.TypeOf(e).(*types.Named); ok {
			return named.Obj()
		}
	}
	return nil
}
