package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A link in a comment names a declaration, a field or a method in square brackets, with or without a package. The
// compiler ignores it, so it outlives a rename. These tests resolve the links from the syntax alone.

func TestLinksInCommentsResolve(t *testing.T) {
	files := make(map[string]string)
	walk(t, func(name string) {
		relative, _ := filepath.Rel(root, name)
		if strings.HasPrefix(relative, "tools/bolt/") || strings.Contains(relative, "testdata/") {
			return
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[relative] = string(text)
	})
	for _, link := range deadLinks(t, files) {
		t.Errorf("%s names nothing", link)
	}
}

func TestDeadLinksAreFound(t *testing.T) {
	const store = `package store
type base struct{ size int }
func (*base) Close() {}
type File struct{ *base; Name string }
type Reader interface{ Read() }
func Open() {}`
	const user = `package user
import ("io"; db "` + module + `store")
type Handle = db.File
type wrapped struct{ io.Reader }
const limit = 1
func use() {}
type options struct {
	depth int // LINK
}`
	for link, isDead := range map[string]bool{
		"[limit]": false, "[use]": false, "[options.depth]": false, "[*options]": false, "[error]": false,
		"[db.Open]": false, "[store.Reader.Read]": false, "[db.File.Close]": false, "[Handle.size]": false,
		"[io.Reader]": false, "[wrapped.Read]": false, "[store]": false, "list[i]": false, "`[Unit]`": false,
		"[gone]": true, "[Open]": true, "[options.width]": true, "[use.depth]": true, "[db.Gone]": true,
		"[Handle.Gone]": true, "[store.Reader.Write]": true, "[nowhere.Open]": true, "[options].width": true,
	} {
		files := map[string]string{"store/a.go": store, "user/b.go": strings.Replace(user, "LINK", link, 1)}
		var want []string
		if isDead {
			want = []string{"user/b.go:8: " + link}
		}
		if diff := cmp.Diff(want, deadLinks(t, files)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", link, diff)
		}
	}
}

// declarations is the index of the module's names.
type declarations struct {
	names   map[string]bool     // "dir.Name" and "dir.Type.Member"
	borrows map[string][]string // by "dir.Type": the types whose members it has too; "" for one of another module
	dirs    map[string][]string // by package name
	foreign map[string]bool     // the names under which packages of other modules are imported
}

// goFile is a parsed file with the packages that it can name.
type goFile struct {
	*ast.File
	dir     string
	imports map[string]string // directories by local name; "" for a package of another module
}

var (
	// linkPattern also takes a member after the brackets, which is how a doc comment refers to a field.
	linkPattern = regexp.MustCompile(`(?:^|[\s(])(\[\*?[A-Za-z_]\w*(?:\.\w+){0,2}\](?:\.[A-Za-z_]\w*)?)`)
	// verbatimPattern matches what a comment quotes: an indented line, or text in backquotes or double quotes.
	verbatimPattern = regexp.MustCompile("^//\t.*|`[^`]*`|\"[^\"]*\"")
	majorVersion    = regexp.MustCompile(`[/.]v\d+$`)
)

// deadLinks returns the position and the text of each link that names nothing. files has the sources by path.
func deadLinks(t *testing.T, files map[string]string) (dead []string) {
	t.Helper()
	d := declarations{make(map[string]bool), make(map[string][]string), make(map[string][]string), make(map[string]bool)}
	set := token.NewFileSet()
	var all []goFile
	for name, text := range files {
		syntax, err := parser.ParseFile(set, name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		f := goFile{syntax, path.Dir(name), importsOf(syntax)}
		d.addFile(f)
		all = append(all, f)
	}
	for _, f := range all {
		for _, group := range f.Comments {
			for _, c := range group.List {
				if !strings.Contains(c.Text, "[") { // most have no link, and the patterns are slow
					continue
				}
				at := set.Position(c.Pos())
				at.Column = 0
				for _, m := range linkPattern.FindAllStringSubmatch(verbatimPattern.ReplaceAllString(c.Text, ""), -1) {
					if !d.resolves(f, strings.NewReplacer("[", "", "]", "", "*", "").Replace(m[1])) {
						dead = append(dead, at.String()+": "+m[1])
					}
				}
			}
		}
	}
	slices.Sort(dead)
	return dead
}

func importsOf(f *ast.File) map[string]string {
	imports := make(map[string]string)
	for _, spec := range f.Imports {
		imported := strings.Trim(spec.Path.Value, `"`)
		name := path.Base(majorVersion.ReplaceAllString(imported, ""))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = ""
		if dir, isOwn := strings.CutPrefix(imported, module); isOwn {
			imports[name] = dir
		}
	}
	return imports
}

func (d declarations) addFile(f goFile) {
	if name := f.Name.Name; !slices.Contains(d.dirs[name], f.dir) {
		d.dirs[name] = append(d.dirs[name], f.dir)
	}
	for name, dir := range f.imports {
		if dir == "" {
			d.foreign[name] = true
		}
	}
	ast.Inspect(f.File, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				d.names[f.dir+"."+n.Name.Name] = true
			} else {
				d.names[f.dir+"."+receiver(n)+"."+n.Name.Name] = true
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				d.names[f.dir+"."+name.Name] = true
			}
		case *ast.TypeSpec:
			d.addType(f, f.dir+"."+n.Name.Name, n.Type)
		default:
			return true
		}
		return false // local declarations cannot be linked
	})
}

func (d declarations) addType(f goFile, name string, definition ast.Expr) {
	d.names[name] = true
	var members []*ast.Field
	switch definition := definition.(type) {
	case *ast.StructType:
		members = definition.Fields.List
	case *ast.InterfaceType:
		members = definition.Methods.List
	default:
		d.borrow(f, name, definition)
	}
	for _, member := range members {
		for _, id := range member.Names {
			d.names[name+"."+id.Name] = true
		}
		if len(member.Names) == 0 {
			embedded := d.borrow(f, name, member.Type)
			d.names[name+"."+embedded] = true
		}
	}
}

// borrow gives a type the members of another, which it embeds or is defined by. It returns the other's bare name.
func (d declarations) borrow(f goFile, name string, from ast.Expr) string {
	switch from := from.(type) {
	case *ast.StarExpr:
		return d.borrow(f, name, from.X)
	case *ast.IndexExpr:
		return d.borrow(f, name, from.X)
	case *ast.Ident:
		d.borrows[name] = append(d.borrows[name], f.dir+"."+from.Name)
		return from.Name
	case *ast.SelectorExpr:
		lender := ""
		if pkg, _ := from.X.(*ast.Ident); f.imports[pkg.Name] != "" {
			lender = f.imports[pkg.Name] + "." + from.Sel.Name
		}
		d.borrows[name] = append(d.borrows[name], lender)
		return from.Sel.Name
	}
	return ""
}

// resolves reports whether a link in f names something. A file may link to a package that it does not import, such as
// one of its callers. Links into other modules are taken on trust.
func (d declarations) resolves(f goFile, link string) bool {
	if d.declares(f.dir, link) || types.Universe.Lookup(link) != nil {
		return true
	}
	pkg, rest, _ := strings.Cut(link, ".")
	dirs := d.dirs[pkg]
	if dir, isImported := f.imports[pkg]; isImported && dir == "" {
		return true
	} else if isImported {
		dirs = []string{dir}
	}
	if len(dirs) == 0 {
		return d.foreign[pkg]
	}
	return rest == "" || slices.ContainsFunc(dirs, func(dir string) bool { return d.declares(dir, rest) })
}

// declares reports whether the package in dir has a name of the form Name or Type.Member.
func (d declarations) declares(dir, name string) bool {
	owner, member, isMember := strings.Cut(name, ".")
	if !isMember {
		return d.names[dir+"."+name]
	}
	return d.hasMember(dir+"."+owner, member)
}

func (d declarations) hasMember(owner, member string) bool {
	return d.names[owner+"."+member] || slices.ContainsFunc(d.borrows[owner], func(lender string) bool {
		return lender == "" || d.hasMember(lender, member)
	})
}
