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

// leaves do one thing each; daemon puts them together.
var leaves = []string{"election", "vip", "health", "hooks", "control", "trust", "ping", "program", "azure", "events", "store"}

// daemonLayers lists the packages in internal/daemon/internal that use one another, the lowest layer first.
var daemonLayers = [][]string{
	{"conf", "pace"},
	{"feature", "permit", "ports", "witness"},
	{"convert", "fencer", "leftover", "netcheck", "relay"},
	{"drill", "kernel", "lbprobe", "readycheck", "selfcheck", "service", "takeover", "tickle"},
	{"preflight"},
	{"placement"},
	{"api", "cloudclaim", "reload"},
}

// electionLayers lists the packages in election/internal that use one another, the lowest layer first.
var electionLayers = [][]string{
	{"crowd"},
	{"claimrecord", "diagnose", "eventquery", "group", "lineage"},
	{"dirtylog", "downtime", "rpc"},
	{"claims", "disks", "holders", "maintenance", "records", "report", "restore", "storevote", "switchover", "tenure", "timing"},
	{"member", "pairing", "pki"},
	{"join", "recovery"},
	{"grouptest"},
}

// importsUpwards returns a check that a package in dir imports only packages of dir that are in lower layers.
func importsUpwards(dir string, layers [][]string) func(importer, imported string) bool {
	layerOf := func(part string) int {
		return slices.IndexFunc(layers, func(layer []string) bool { return slices.Contains(layer, part) })
	}
	return func(importer, imported string) bool {
		from, inside := strings.CutPrefix(importer, dir)
		to, ours := strings.CutPrefix(imported, module+dir)
		return inside && ours && (layerOf(to) < 0 || layerOf(to) >= layerOf(from))
	}
}

// A rule says which packages a package may not import. The test tools in test are free.
type rule struct {
	reason    string
	forbids   func(importer, imported string) bool
	testsFree bool // the rule is only for what runs in production
}

var rules = []rule{
	{
		reason: "only election may import hashicorp/raft: the safety of the lease rests on its being used in one guarded way",
		forbids: func(importer, imported string) bool {
			return within(imported, "github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb") && !within(importer, "election")
		},
	},
	{
		reason: "only vip, vip/lan and vip/route may talk to the kernel about links, addresses, routes and filters: " +
			"nobody else can then put an address where there is no gate",
		forbids: func(importer, imported string) bool {
			if importer == "internal/netstate" { // it only lists sockets
				return within(imported, "github.com/cilium/ebpf", "github.com/mdlayher/packet") || imported == "github.com/vishvananda/netlink"
			}
			return within(imported, "github.com/vishvananda/netlink", "github.com/cilium/ebpf", "github.com/mdlayher/packet") &&
				!within(importer, "vip", "vip/lan", "vip/route")
		},
	},
	{
		reason: "only program may start programs: it knows how to end them with all that they have started",
		forbids: func(importer, imported string) bool {
			return imported == "os/exec" && !within(importer, "program")
		},
		testsFree: true,
	},
	{
		reason: "a leaf may not import another, nor agent, config or cmd: each can be read, tested and proven alone; " +
			"but election keeps what trust makes and writes to registers of store, coalesce, connlimit, " +
			"events and hint serve several, and health and hooks start programs",
		forbids: func(importer, imported string) bool {
			own, ours := topLevel(imported)
			return ours && within(importer, leaves...) && !within(own, first(importer), "coalesce", "connlimit", "events", "hint") &&
				!(within(importer, "election") && (own == "trust" || own == "store")) && !(within(importer, "health", "hooks") && own == "program")
		},
		testsFree: true,
	},
	{
		reason: "election/raftio, internal/diag and internal/events may import nothing of ours: they are used everywhere; " +
			"but internal/diag quotes the commands in its hints with hint",
		forbids: func(importer, imported string) bool {
			if importer == "internal/diag" && imported == module+"hint" {
				return false
			}
			return within(importer, "election/raftio", "internal/diag", "internal/events") && within(imported, strings.TrimSuffix(module, "/"))
		},
	},
	{
		reason: "election/lease may import election/raftio, election/raftio, internal/diag, internal/events, coalesce, " +
			"hint and nothing else of ours: whether two hosts can hold must not depend on who uses it",
		forbids: func(importer, imported string) bool {
			own, ours := strings.CutPrefix(imported, module)
			allowed := []string{"election/raftio", "election/raftio", "internal/diag", "internal/events", "coalesce", "hint"}
			return ours && within(importer, "election/lease") && !within(own, allowed...)
		},
	},
	{
		reason: "agent may know election, coalesce and hint, and no other package of ours: it decides, and others talk and read files",
		forbids: func(importer, imported string) bool {
			own, ours := topLevel(imported)
			return ours && within(importer, "agent") && !within(own, "agent", "election", "coalesce", "hint")
		},
		testsFree: true,
	},
	{
		reason: "config may know the leaves, which it fills, and hint, and not who uses them",
		forbids: func(importer, imported string) bool {
			own, ours := topLevel(imported)
			return ours && within(importer, "config") && !within(own, append(leaves, "config", "hint")...)
		},
		testsFree: true,
	},
	{
		reason: "keepalived may know config and hint, and no other package of ours: it turns text into text",
		forbids: func(importer, imported string) bool {
			own, ours := topLevel(imported)
			return ours && within(importer, "keepalived") && !within(own, "keepalived", "config", "hint")
		},
		testsFree: true,
	},
	{
		reason: "only internal/cloud/ec2 may import the SDK for EC2, and only the main package that: it takes minutes to compile",
		forbids: func(importer, imported string) bool {
			return within(imported, "github.com/aws/aws-sdk-go-v2/service/ec2") && importer != "internal/cloud/ec2" ||
				imported == module+"internal/cloud/ec2" && importer != "cmd/vipd"
		},
	},
	{
		reason: "only cmd may run the daemon, which puts the other packages together",
		forbids: func(importer, imported string) bool {
			return imported == module+"daemon" && !within(importer, "cmd")
		},
	},
	{
		reason:    "a part of the daemon may import only parts of lower layers: it gets what it needs, and cannot reach the rest",
		forbids:   importsUpwards("internal/daemon/internal/", daemonLayers),
		testsFree: true,
	},
	{
		reason:    "a part of election may import only the parts below it: it declares a small interface for any other neighbour",
		forbids:   importsUpwards("election/internal/", electionLayers),
		testsFree: true,
	},
	{
		reason: "test is for tests, demo, bench, chaos and attack: the program may not depend on it",
		forbids: func(_, imported string) bool {
			return within(imported, module+"test", module+"election/group/grouptest")
		},
		testsFree: true,
	},
	{
		reason: "a shared package in internal may not import agent, config, control, daemon, election or cmd: they use it; " +
			"only internal/view imports control, and internal/agent/successor election/cluster, whose status they read",
		forbids: func(importer, imported string) bool {
			own, ours := topLevel(imported)
			return ours && within(importer, "internal") && within(own, "agent", "config", "control", "daemon", "election", "cmd") &&
				(importer != "internal/view" || own != "control") &&
				(importer != "internal/agent/successor" || imported != module+"election/cluster")
		},
		testsFree: true,
	},
}

func TestPackagesKnowOnlyWhomTheyMay(t *testing.T) {
	for _, file := range sources(t) {
		importer := path.Dir(file.name)
		for _, imported := range file.imports {
			for _, r := range rules {
				if r.testsFree && strings.HasSuffix(file.name, "_test.go") {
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
		{"agent", "github.com/hashicorp/raft", "hashicorp/raft"},
		{"cmd/vipd", "github.com/hashicorp/raft-boltdb/v2", "hashicorp/raft"},
		{"agent", "github.com/cilium/ebpf/link", "the kernel"},
		{"hooks", "os/exec", "start programs"},
		{"vip", module + "program", "a leaf"},
		{"vip", module + "election", "a leaf"},
		{"events", module + "control", "a leaf"},
		{"internal/control/controltest", module + "agent", "a leaf"},
		{"trust", module + "election", "a leaf"},
		{"store", module + "election", "a leaf"},
		{"election/raftio", module + "election", "may import nothing"},
		{"internal/events", module + "hint", "may import nothing"},
		{"vip/route", module + "config", "a shared package"},
		{"election/lease", module + "election/cluster", "election/lease may"},
		{"agent", module + "config", "agent may know"},
		{"config", module + "agent", "config may know"},
		{"keepalived", module + "control", "keepalived may know"},
		{"daemon", module + "internal/cloud/ec2", "the SDK for EC2"},
		{"control", module + "daemon", "run the daemon"},
		{"internal/daemon/supervisor", module + "internal/daemon/placement", "lower layers"},
		{"internal/daemon/reload", module + "internal/daemon/api", "lower layers"},
		{"internal/daemon/lanwatch", module + "internal/config", "lower layers"},
		{"election/group", module + "election/rpc", "parts below it"},
		{"election/fitness", module + "election/downtime", "parts below it"},
		{"election/internal/unlisted", module + "election/group", "parts below it"},
		{"election", module + "election/group/grouptest", "test is"},
		{"cmd/vipd", module + "test/lab", "test is"},
	}
	for _, test := range tests {
		if !slices.ContainsFunc(rules, func(r rule) bool {
			return strings.Contains(r.reason, test.reason) && r.forbids(test.importer, test.imported)
		}) {
			t.Errorf("no rule about %q forbids %s to import %s", test.reason, test.importer, test.imported)
		}
	}
	for _, r := range rules {
		if r.forbids("election", module+"election/electiontest") {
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

// sources reads the imports of all Go files outside test, whatever system or tags they are for.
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
			if name == "test" || name == "vendor" || entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") && name != "." {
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

// topLevel returns the path of an import inside this module. It returns false for other modules, and
// for the packages in internal, which all may use.
func topLevel(imported string) (string, bool) {
	own, ours := strings.CutPrefix(imported, module)
	return own, ours && !within(own, "internal")
}

// within says whether pkg is one of parents or lies below one.
func within(pkg string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool {
		return pkg == parent || strings.HasPrefix(pkg, parent+"/")
	})
}

// first is the first element of a path.
func first(p string) string {
	name, _, _ := strings.Cut(p, "/")
	return name
}
