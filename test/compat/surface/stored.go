package surface

import (
	"go/ast"
	"go/types"
	"io/fs"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/vipd/vipd/"

// named is a type of a package. The path of a package of this module is relative to the module.
type named struct{ pkg, name string }

// storedTypes are the types that vipd writes to a disk or a store as JSON. Types inside them are found by
// themselves, unless they have their own encoding.
var storedTypes = map[string]named{
	"identity":       {"election/datadir", "Identity"},
	"vote":           {"election/lease", "vote"},
	"marks":          {"election/restore", "StoredMarks"},
	"log entry":      {"election/cluster", "Command"},
	"snapshot":       {"election/cluster", "State"},
	"witness object": {"election/witness", "stored"},
	"authority":      {"election/trust", "storedAuthority"},
	"credentials":    {"election/trust", "storedCredentials"},
	"event":          {"internal/events", "Event"},
	"relay":          {"vip", "savedRelayState"},

	"dirty record":     {"internal/fence/dirty", "Record"},
	"pending fence":    {"internal/fence", "Request"},
	"kept fences":      {"election/dirtylog", "keptFences"},
	"watchdog note":    {"internal/fence/watchdog", "storedNote"},
	"pair":             {"election/castingvote", "Stored"},
	"downtime":         {"election/downtime", "Ledger"},
	"outage":           {"election/downtime", "Outage"},
	"stamp correction": {"election/downtime", "stampCorrection"},
	"leftover service": {"internal/daemon/leftover", "Service"},
	"ocf records":      {"internal/services/ocf", "stored"},
	"runner catalog":   {"internal/scriptrunner", "catalog"},
	"cutover origin":   {"internal/keepalived/cutover", "Origin"},
	"restart manifest": {"internal/daemon/restart", "manifest"},
	"restart record":   {"internal/daemon", "record"},
}

// sentTypes are the types that vipd sends to another process as JSON, apart from the bodies of the calls between
// members, which [Sent] finds by itself.
var sentTypes = []named{
	{"election/peerport", "welcome"},
	{"election/rpc", "refusal"},
	{"internal/config/drift", "Listing"},
	{"internal/hostreport", "Report"},
	{"internal/daemon/restart", "Plan"},
	{"internal/scriptrunner", "request"},
	{"internal/scriptrunner", "reply"},
}

// encoded are the types whose stored form does not depend on the names of Go fields, or is listed above.
var encoded = []named{
	{"time", "Time"},
	{"time", "Duration"},
	{"net/netip", "Addr"},
	{"net/netip", "AddrPort"},
	{"net/netip", "Prefix"},
	{"net", "HardwareAddr"},
	{"syscall", "Errno"},
	{"encoding/json", "RawMessage"},
	{"github.com/hashicorp/raft", "ServerID"},
	{"github.com/hashicorp/raft", "ServerAddress"},
	{"github.com/hashicorp/raft", "Server"}, // as in Raft's own snapshots
	{"github.com/hashicorp/raft", "LogType"},
	{"election/trust", "Authority"},
	{"election/trust", "Credentials"},
}

// Stored lists the fields of all stored types. It fails the test for a field without an explicit name in its
// tag, and for a foreign type whose field names could change.
func Stored(t testing.TB, root string) []string {
	t.Helper()
	w := &walker{t: t, root: root, parsed: map[string][]declaration{}}
	for label, n := range storedTypes {
		w.enter("stored "+label+": ", n, nil)
	}
	return w.lines
}

// Sent fails the test for a field without an explicit name in a type that vipd sends to another process. It returns
// the fields that it has seen.
func Sent(t testing.TB, root string) []string {
	t.Helper()
	w := &walker{t: t, root: root, parsed: map[string][]declaration{}}
	for _, n := range sentTypes {
		w.enter(n.name, n, nil)
	}
	for _, pattern := range callers {
		for _, pkg := range packages(t, root, pattern) {
			for _, d := range declarations(t, root, pkg) {
				ast.Inspect(d.node, func(n ast.Node) bool {
					for _, body := range bodies(n) {
						w.walk(d.name, body, scope{d.file, []named{{pkg, d.name}}})
					}
					return true
				})
			}
		}
	}
	return w.lines
}

// callers are the packages that may declare a call between members.
var callers = []string{"election", "election/*", "internal/daemon", "internal/daemon/*"}

// packages returns the packages that match a pattern.
func packages(t testing.TB, root, pattern string) (all []string) {
	t.Helper()
	files, err := fs.Glob(os.DirFS(root), pattern+"/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		all = append(all, path.Dir(file))
	}
	return slices.Compact(all)
}

// bodies returns the types of the request and the response, if n declares a call between members.
func bodies(n ast.Node) []ast.Expr {
	call, ok := n.(*ast.CompositeLit)
	if !ok {
		return nil
	}
	switch generic := call.Type.(type) {
	case *ast.IndexExpr:
		if types.ExprString(generic.X) == "rpc.Command" {
			return []ast.Expr{generic.Index}
		}
	case *ast.IndexListExpr:
		if strings.TrimPrefix(types.ExprString(generic.X), "rpc.") == "Endpoint" {
			return generic.Indices
		}
	}
	return nil
}

// walker follows types through the source, since reflection does not reach unexported types.
type walker struct {
	t      testing.TB
	root   string
	parsed map[string][]declaration // by package
	lines  []string
}

// scope is where a type expression stands.
type scope struct {
	file  *ast.File
	above []named // the types on the way there; the last has the expression
}

func (w *walker) enter(at string, n named, above []named) {
	if slices.Contains(encoded, n) || slices.Contains(above, n) {
		return
	}
	if len(above) > 0 && n == storedTypes["snapshot"] { // inside the entry that founds a cluster
		return
	}
	if w.parsed[n.pkg] == nil {
		w.parsed[n.pkg] = declarations(w.t, w.root, n.pkg)
	}
	for _, d := range w.parsed[n.pkg] {
		if spec, ok := d.node.(*ast.TypeSpec); ok && d.name == n.name {
			w.walk(at, spec.Type, scope{d.file, append(slices.Clone(above), n)})
			return
		}
	}
	w.t.Errorf("%s: package %s has no type %s", at, n.pkg, n.name)
}

func (w *walker) walk(at string, e ast.Expr, in scope) {
	switch e := e.(type) {
	case *ast.StarExpr:
		w.walk(at, e.X, in)
	case *ast.ArrayType:
		w.walk(at+"[]", e.Elt, in)
	case *ast.MapType:
		w.walk(at+".*", e.Value, in)
	case *ast.StructType:
		for _, f := range e.Fields.List {
			w.field(at, f, in)
		}
	case *ast.Ident:
		if types.Universe.Lookup(e.Name) == nil {
			w.enter(at, named{in.above[len(in.above)-1].pkg, e.Name}, in.above)
		}
	case *ast.SelectorExpr:
		pkg, ours := strings.CutPrefix(imported(in.file, types.ExprString(e.X)), module)
		if n := (named{pkg, e.Sel.Name}); ours || slices.Contains(encoded, n) {
			w.enter(at, n, in.above)
		} else {
			w.t.Errorf("%s: the stored form of %s depends on another module: convert it to a type with tags", at, types.ExprString(e))
		}
	default:
		w.t.Errorf("%s: %s has no fixed stored form", at, types.ExprString(e))
	}
}

func (w *walker) field(at string, f *ast.Field, in scope) {
	name := ""
	if f.Tag != nil {
		name, _, _ = strings.Cut(reflect.StructTag(text(f.Tag)).Get("json"), ",")
	}
	switch {
	case name == "-":
	case name != "":
		w.lines = append(w.lines, at+"."+name)
		w.walk(at+"."+name, f.Type, in)
	case len(f.Names) == 0: // embedded
		w.walk(at, f.Type, in)
	case slices.ContainsFunc(f.Names, (*ast.Ident).IsExported):
		w.t.Errorf("%s: the field %s of %v needs a json tag with its stored name", at, f.Names[0], in.above[len(in.above)-1])
	}
}

// imported returns the path of the package that a file knows under a name.
func imported(file *ast.File, name string) string {
	for _, spec := range file.Imports {
		if p := text(spec.Path); spec.Name != nil && spec.Name.Name == name || spec.Name == nil && path.Base(p) == name {
			return p
		}
	}
	return name
}
