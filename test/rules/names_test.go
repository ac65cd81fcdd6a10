package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// TestNoTwoMethodsDifferByCaseOnly keeps Release and release of one type apart: a reader takes the
// one for the other.
func TestNoTwoMethodsDifferByCaseOnly(t *testing.T) {
	seen := make(map[string]string) // directory, type and method in lower case, to the method
	walk(t, func(name string) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		for _, d := range parsed(t, name).Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv == nil {
				continue
			}
			key := filepath.Dir(name) + " " + receiver(f) + " " + strings.ToLower(f.Name.Name)
			if other, ok := seen[key]; ok && other != f.Name.Name {
				t.Errorf("%s: %s has %s and %s", filepath.Dir(name), receiver(f), other, f.Name.Name)
			}
			seen[key] = f.Name.Name
		}
	})
}

// TestNoPartOfANodePointsBackToTheNode keeps the parts of election.Node apart: with a pointer back,
// a part could do everything that the node can.
func TestNoPartOfANodePointsBackToTheNode(t *testing.T) {
	names, err := filepath.Glob(filepath.Join(root, "election", "*.go"))
	if err != nil || len(names) < 10 {
		t.Fatalf("%d files found: %v", len(names), err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		ast.Inspect(parsed(t, name), func(n ast.Node) bool {
			if f, ok := n.(*ast.StructType); ok {
				for _, field := range f.Fields.List {
					if types.ExprString(field.Type) == "*Node" {
						t.Errorf("%s: a part of Node has a pointer to Node: give it what it needs", filepath.Base(name))
					}
				}
			}
			return true
		})
	}
}

// TestNoPartOfANodeEmbedsItsGroup keeps it visible which fields and methods of a part are its own.
func TestNoPartOfANodeEmbedsItsGroup(t *testing.T) {
	walk(t, func(name string) {
		if !strings.Contains(filepath.ToSlash(name), "election/") {
			return
		}
		ast.Inspect(parsed(t, name), func(n ast.Node) bool {
			if s, ok := n.(*ast.StructType); ok {
				for _, field := range s.Fields.List {
					if len(field.Names) == 0 && types.ExprString(field.Type) == "*group.Group" {
						t.Errorf("%s: a struct embeds *group.Group: give the field a name", name)
					}
				}
			}
			return true
		})
	})
}

func parsed(t *testing.T, name string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// receiver is the name of the type that a method belongs to.
func receiver(f *ast.FuncDecl) string {
	t := f.Recv.List[0].Type
	if p, ok := t.(*ast.StarExpr); ok {
		t = p.X
	}
	if g, ok := t.(*ast.IndexExpr); ok {
		t = g.X
	}
	if g, ok := t.(*ast.IndexListExpr); ok {
		t = g.X
	}
	name, _ := t.(*ast.Ident)
	return name.Name
}
