package main

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// test is a test function, a fuzz target or an example.
type test struct {
	dir        string
	name       string
	constraint constraint.Expr // of its file; nil if that has none
	tier       tier            // the earliest that its first statement allows
}

func (t test) buildsWith(tags string) bool {
	isSet := func(tag string) bool { return slices.Contains(strings.Split(tags, ","), tag) }
	return t.constraint == nil || t.constraint.Eval(isSet)
}

// findTests returns the tests of a module, whatever their build tags are.
func findTests(module fs.FS) ([]test, error) {
	var all []test
	err := fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "dist", "testdata"}, entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		tests, err := testsIn(module, name)
		all = append(all, tests...)
		return err
	})
	return all, err
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)

func testsIn(module fs.FS, name string) ([]test, error) {
	source, err := fs.ReadFile(module, name)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	needs, err := constraintOf(file)
	if err != nil {
		return nil, err
	}
	var tests []test
	for _, declaration := range file.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if ok && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
			tests = append(tests, test{dir: path.Dir(name), name: f.Name.Name, constraint: needs, tier: tierOf(f)})
		}
	}
	return tests, nil
}

func constraintOf(file *ast.File) (constraint.Expr, error) {
	for _, group := range file.Comments {
		for _, comment := range group.List {
			if comment.Pos() < file.Package && constraint.IsGoBuild(comment.Text) {
				return constraint.Parse(comment.Text)
			}
		}
	}
	return nil, nil
}

// tierOf returns the tier that the first statement of a test names.
func tierOf(f *ast.FuncDecl) tier {
	if len(f.Body.List) == 0 {
		return tierTest
	}
	first, ok := f.Body.List[0].(*ast.ExprStmt)
	if !ok {
		return tierTest
	}
	called, _, _ := strings.Cut(types.ExprString(first.X), "(")
	switch called {
	case "tier.CI":
		return tierCI
	case "tier.Verify":
		return tierVerify
	}
	return tierTest
}
