package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/vipd/vipd/"
)

// layers lists the packages of the program, the lowest layer first, as CONTRIBUTING.md does. An entry includes the
// packages below it, and the longest entry decides.
var layers = [][]string{
	{
		"deploy", "internal/agentspec", "internal/connlimit", "internal/diag", "internal/display", "internal/events", "internal/hint",
		"internal/journal", "internal/netstate", "internal/overtime", "internal/program", "internal/redact", "internal/wait",
	},
	{
		"health", "hooks", "vip", "internal/cloud", "internal/fence", "internal/hostreport", "internal/scriptrunner",
		"internal/services", "internal/store",
	},
	{"election"},
	{"internal/agent", "internal/config", "internal/control", "internal/hostfacts", "internal/keepalived", "internal/serviceport", "internal/view"},
	{"internal/daemon/"},
	{"internal/daemon"},
	{"cmd", "internal/doctor", "internal/setup"},
}

// layerOf returns the index of a package's layer, or -1. An entry that ends with a slash has only the packages below it.
func layerOf(pkg string) int {
	found := -1
	longest := 0
	for i, layer := range layers {
		for _, entry := range layer {
			matches := within(pkg, entry) || (strings.HasSuffix(entry, "/") && strings.HasPrefix(pkg, entry))
			if matches && len(entry) > longest {
				found = i
				longest = len(entry)
			}
		}
	}
	return found
}

// A rule says which packages a package may not import. The tools in test and tools are free.
type rule struct {
	reason    string
	forbids   func(importer, imported string) bool
	testsFree bool // the rule is only for what runs in production
}

var rules = []rule{
	{
		reason: "a package may import only its own layer and lower ones, and must be in a layer",
		forbids: func(importer, imported string) bool {
			own, ours := strings.CutPrefix(imported, module)
			return ours && (layerOf(own) < 0 || layerOf(own) > layerOf(importer))
		},
		testsFree: true,
	},
	{
		reason: "only election may import hashicorp/raft and election/group: the safety of the lease rests on their being used in one guarded way",
		forbids: func(importer, imported string) bool {
			isRaft := within(imported, "github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb", module+"election/group")
			return isRaft && !within(importer, "election")
		},
	},
	{
		reason: "election/lease may import only raftio, events, hint and wait: whether two hosts can hold must not depend on who uses it",
		forbids: func(importer, imported string) bool {
			own, ours := strings.CutPrefix(imported, module)
			return ours && within(importer, "election/lease") && !within(own, "election/raftio", "internal/events", "internal/hint", "internal/wait")
		},
		testsFree: true,
	},
	{
		reason: "only vip and internal/netstate may talk to the kernel about links, addresses, routes and filters: " +
			"nobody else can then put an address where there is no gate",
		forbids: func(importer, imported string) bool {
			return within(imported, "github.com/vishvananda/netlink", "github.com/cilium/ebpf", "github.com/mdlayher/packet") &&
				!within(importer, "vip", "internal/netstate")
		},
	},
	{
		reason: "only internal/program may start programs: it knows how to end them with all that they have started",
		forbids: func(importer, imported string) bool {
			return imported == "os/exec" && !within(importer, "internal/program")
		},
		testsFree: true,
	},
	{
		reason: "services may import fence, and not the reverse: a fence agent works without knowing what it protects",
		forbids: func(importer, imported string) bool {
			return within(importer, "internal/fence") && within(imported, module+"internal/services")
		},
		testsFree: true,
	},
}

// isTest reports whether a file is a test, or belongs to a fake, whose package has a name that ends with "test".
func isTest(name string) bool {
	return strings.HasSuffix(name, "_test.go") || strings.HasSuffix(path.Dir(name), "test")
}

func TestPackagesKnowOnlyWhomTheyMay(t *testing.T) {
	for _, file := range sources(t) {
		importer := path.Dir(file.name)
		for _, imported := range file.imports {
			if strings.HasPrefix(imported, module) && strings.HasSuffix(imported, "test") && !isTest(file.name) {
				t.Errorf("%s imports the fake %s", file.name, imported)
			}
			for _, r := range rules {
				if r.testsFree && isTest(file.name) {
					continue
				}
				if r.forbids(importer, imported) {
					t.Errorf("%s imports %s, but %s", file.name, imported, r.reason)
				}
			}
		}
	}
}

// The rules above would all hold if nothing were read.
func TestEachRuleForbidsSomething(t *testing.T) {
	tests := []struct{ importer, imported, reason string }{
		{"vip", module + "election", "its own layer"},
		{"election", module + "internal/config", "its own layer"},
		{"internal/daemon/api", module + "internal/daemon", "its own layer"},
		{"internal/unlisted", module + "internal/hint", "its own layer"},
		{"cmd/vipd", module + "test/lab", "its own layer"},
		{"internal/agent", "github.com/hashicorp/raft", "hashicorp/raft"},
		{"cmd/vipd", "github.com/hashicorp/raft-boltdb/v2", "hashicorp/raft"},
		{"internal/daemon", module + "election/group", "hashicorp/raft"},
		{"election/lease", module + "election/cluster", "election/lease may"},
		{"internal/agent", "github.com/cilium/ebpf/link", "the kernel"},
		{"hooks", "os/exec", "start programs"},
		{"internal/fence/dirty", module + "internal/services/ocf", "services may"},
	}
	for _, test := range tests {
		if !slices.ContainsFunc(rules, func(r rule) bool {
			return strings.Contains(r.reason, test.reason) && r.forbids(test.importer, test.imported)
		}) {
			t.Errorf("no rule about %q forbids %s to import %s", test.reason, test.importer, test.imported)
		}
	}
	for _, r := range rules {
		if r.forbids("internal/daemon", module+"internal/daemon/api") {
			t.Errorf("a package may not import its own part: %s", r.reason)
		}
	}
	if n := len(sources(t)); n < 10 {
		t.Errorf("only %d source files found", n)
	}
}

type source struct {
	name    string // from the root of the module
	imports []string
}

// sources reads the imports of all Go files outside test and tools, whatever system or tags they are for.
func sources(t *testing.T) []source {
	t.Helper()
	var found []source
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err = filepath.Rel(root, name)
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if name == "test" || name == "tools" || name == "vendor" || entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") && name != "." {
				return fs.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		found = append(found, source{name, paths(t, file.Imports)})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func paths(t *testing.T, specs []*ast.ImportSpec) []string {
	t.Helper()
	var found []string
	for _, spec := range specs {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, p)
	}
	return found
}

// within says whether pkg is one of parents or lies below one.
func within(pkg string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool {
		return pkg == parent || strings.HasPrefix(pkg, parent+"/")
	})
}
