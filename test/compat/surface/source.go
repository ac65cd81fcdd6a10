package surface

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// Declared lists the names that packages keep in unexported tables: configuration keys, metrics, the routes
// of the admin port, the calls between members, and the variables of scripts.
func Declared(t testing.TB, root string) []string {
	t.Helper()
	var lines []string
	for _, table := range []struct {
		kind, pkg, in string // in matches the name of the declaration
		line          func(ast.Node) string
	}{
		{"key", "internal/config", `^[a-z][A-Za-z]*Keys$`, field("path")},
		{"metric", "internal/control", `.`, row(`^vipd_`, 2)},
		{"route admin", "internal/control", `^Admin\.`, literal(`^[A-Z]+ /.*`)},
		{"peer call", "election", `^api[A-Z]`, literal(`^/.*`)},
		{"peer call", "election/*", `^api[A-Z]|Call$`, literal(`^/.*`)},
		{"peer call", "internal/daemon/*", `Call$`, literal(`^/.*`)},
		{"peer protocol", "election/trust", `.`, literal(`^vipd-[a-z]+/\d+$`)},
		{"reason code", "internal/diag", `^Reason[A-Z]`, literal(`.+`)},
		{"lost code", "internal/diag", `^Lost[A-Z]`, literal(`.+`)},
		{"event type", "internal/events", `^[A-Z][A-Za-z]+$`, typed("Type")},
		{"hook variable", "hooks", `.`, literal(`^VIPD_[A-Z_]+`)},
		{"check variable", "health", `.`, literal(`^VIPD_[A-Z_]+`)},
	} {
		in := regexp.MustCompile(table.in)
		for _, d := range declarations(t, root, table.pkg) {
			ast.Inspect(d.node, func(n ast.Node) bool {
				if line := table.line(n); line != "" && in.MatchString(d.name) {
					lines = append(lines, table.kind+" "+line)
				}
				return true
			})
		}
	}
	return append(lines, labels(testkit.Read(t, filepath.Join(root, "internal/control", "testdata", "metrics.txt")))...)
}

// labels lists the labels in a scrape. A test of package control keeps that scrape equal to the code.
func labels(scrape string) []string {
	var lines []string
	label := regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
	for _, sample := range regexp.MustCompile(`(?m)^(\w+)\{(.*)\}`).FindAllStringSubmatch(scrape, -1) {
		for _, pair := range label.FindAllStringSubmatch(sample[2], -1) {
			lines = append(lines, "metric "+sample[1]+" label "+pair[1])
		}
	}
	return lines
}

// literal returns a function that finds a pattern in a string literal.
func literal(pattern string) func(ast.Node) string {
	wanted := regexp.MustCompile(pattern)
	return func(n ast.Node) string { return wanted.FindString(text(n)) }
}

// typed returns a function that gives the value of a constant of that type.
func typed(name string) func(ast.Node) string {
	return func(n ast.Node) string {
		if c, ok := n.(*ast.ValueSpec); ok && len(c.Values) == 1 && c.Type != nil && types.ExprString(c.Type) == name {
			return text(c.Values[0])
		}
		return ""
	}
}

// row returns a function that gives the first columns of a row of a table, if the row begins with a pattern.
func row(pattern string, columns int) func(ast.Node) string {
	wanted := regexp.MustCompile(pattern)
	return func(n ast.Node) string {
		r, ok := n.(*ast.CompositeLit)
		if !ok || len(r.Elts) <= columns || !wanted.MatchString(text(r.Elts[0])) {
			return ""
		}
		var words []string
		for _, column := range r.Elts[:columns] {
			words = append(words, text(column))
		}
		return strings.Join(words, " ")
	}
}

// text returns the value of a string literal; "" for any other node.
func text(n ast.Node) string {
	l, ok := n.(*ast.BasicLit)
	if !ok || l.Kind != token.STRING {
		return ""
	}
	value, _ := strconv.Unquote(l.Value) // the parser has accepted it
	return value
}

// declaration is a function, a type, a constant or a variable at the top level of a file.
type declaration struct {
	name string // of a method: Type.name
	node ast.Node
	file *ast.File
}

// declarations parses the packages that match a pattern, without their tests.
func declarations(t testing.TB, root, pkg string) []declaration {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(root, pkg, "*.go"))
	if err != nil || len(names) == 0 {
		t.Fatalf("package %s has no files: %v", pkg, err)
	}
	var all []declaration
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			name := nameOf(n)
			if name != "" {
				all = append(all, declaration{name, n, file})
			}
			return name == ""
		})
	}
	return all
}

func nameOf(n ast.Node) string {
	switch n := n.(type) {
	case *ast.FuncDecl:
		if n.Recv != nil {
			return strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*") + "." + n.Name.Name
		}
		return n.Name.Name
	case *ast.TypeSpec:
		return n.Name.Name
	case *ast.ValueSpec:
		return n.Names[0].Name
	}
	return ""
}

// field returns the string that a struct literal has for the named field.
func field(name string) func(ast.Node) string {
	return func(n ast.Node) string {
		if pair, ok := n.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.Ident); ok && key.Name == name {
				return literal(`.+`)(pair.Value)
			}
		}
		return ""
	}
}
