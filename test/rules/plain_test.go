package rules

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	severalValues     = "assign each value in its own statement"
	effectInHeader    = "move the statement out of the header"
	bareAnd           = "put parentheses around && inside ||"
	severalStatements = "give each statement its own line"
)

func TestOneStatementDoesOneThing(t *testing.T) {
	for _, source := range sources(t) {
		if strings.HasSuffix(source.name, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, filepath.Join(root, source.name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, finding := range compressed(set, file) {
			t.Errorf("%s:%s", source.name, finding)
		}
	}
}

func TestCompressedCodeIsFound(t *testing.T) {
	for code, advice := range map[string]string{
		"a, b = 1, 2":                             severalValues,
		"a, b := b, a":                            severalValues,
		"a, b = b, c":                             severalValues,
		"const a, b = 1, 2":                       severalValues,
		"if a, b := f(), g(); a < b {}":           severalValues,
		"for a, b := 0, false; ; {}":              severalValues,
		"if a = 0; b {}":                          effectInHeader,
		"if a = f(); a > 0 {}":                    effectInHeader,
		"if err = f(); b {}":                      effectInHeader,
		"if a {} else if f(); b {}":               effectInHeader,
		"switch a++; {}":                          effectInHeader,
		"switch f(); a.(type) {}":                 effectInHeader,
		"_ = a || b && c":                         bareAnd,
		"_ = a && b || c":                         bareAnd,
		"go func() { f(); g() }()":                severalStatements,
		"a[i], a[j] = a[j], a[i]":                 "",
		"a, b = f()":                              "",
		"var a, b int":                            "",
		"if v, ok := m[k]; ok {}":                 "",
		"if s.a, err = f(); err != nil {}":        "",
		"_ = a || (b && c)":                       "",
		"for i := 0; i < n; i++ { _ = i + f(i) }": "",
	} {
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, "", "package p; func _() { "+code+" }", parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		var want []string
		if advice != "" {
			want = []string{"1: " + advice}
		}
		if diff := cmp.Diff(want, compressed(set, file)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", code, diff)
		}
	}
}

// compressed returns the line and the advice for each place in a file that does several things at once.
func compressed(set *token.FileSet, file *ast.File) (found []string) {
	line := func(p token.Pos) int { return set.Position(p).Line }
	reportIf := func(wrong bool, n ast.Node, advice string) {
		if wrong {
			found = append(found, fmt.Sprintf("%d: %s", line(n.Pos()), advice))
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			reportIf(len(n.Rhs) > 1 && !isSwap(n), n, severalValues)
		case *ast.ValueSpec:
			reportIf(len(n.Values) > 1, n, severalValues)
		case *ast.IfStmt:
			reportIf(!isDeclaration(n.Init) && !isTestedResult(n), n, effectInHeader)
		case *ast.SwitchStmt:
			reportIf(!isDeclaration(n.Init), n, effectInHeader)
		case *ast.TypeSwitchStmt:
			reportIf(!isDeclaration(n.Init), n, effectInHeader)
		case *ast.BinaryExpr:
			reportIf(n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)), n, bareAnd)
		case *ast.BlockStmt: // gofmt separates the statements of all but a function on one line
			reportIf(len(n.List) > 1 && line(n.Lbrace) == line(n.Rbrace), n, severalStatements)
		}
		return true
	})
	return found
}

// isSwap reports whether an assignment only exchanges the values of its variables.
func isSwap(a *ast.AssignStmt) bool {
	sorted := func(list []ast.Expr) (texts []string) {
		for _, e := range list {
			texts = append(texts, types.ExprString(e))
		}
		slices.Sort(texts)
		return texts
	}
	return a.Tok == token.ASSIGN && slices.Equal(sorted(a.Lhs), sorted(a.Rhs))
}

// isDeclaration reports whether the statement in a header is absent, or only declares variables.
func isDeclaration(init ast.Stmt) bool {
	a, ok := init.(*ast.AssignStmt)
	return init == nil || (ok && a.Tok == token.DEFINE)
}

var resultName = regexp.MustCompile(`^(ok|err|\w+Err)$`)

// isTestedResult reports whether s has the form of `if err = f(); err != nil`.
func isTestedResult(s *ast.IfStmt) (tested bool) {
	a, ok := s.Init.(*ast.AssignStmt)
	if !ok {
		return false
	}
	result := types.ExprString(a.Lhs[len(a.Lhs)-1])
	ast.Inspect(s.Cond, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && id.Name == result {
			tested = true
		}
		return true
	})
	return tested && resultName.MatchString(result)
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}
