package main

import (
	"net/netip"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/doctor"
	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/internal/store/server"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/test/compat/surface"
	"github.com/vipd/vipd/test/testkit"
)

// results are the types that commands print with -o json, other than the answers of the daemon.
var results = map[string]reflect.Type{
	"vipd check":                reflect.TypeFor[[]verdict](),
	"vipd detect":               reflect.TypeFor[control.Detect](),
	"vipd doctor":               reflect.TypeFor[doctor.Report](),
	"vipd explain":              reflect.TypeFor[explain.Incident](),
	"vipd import":               reflect.TypeFor[keepalived.Result](),
	"vipd recover":              reflect.TypeFor[storedState](),
	"vipd recover --without":    reflect.TypeFor[recovered](),
	"vipd release":              reflect.TypeFor[[]netip.Addr](),
	"vipd reload --all":         reflect.TypeFor[rollout.Rollout](),
	"vipd spread":               reflect.TypeFor[spreadResult](),
	"vipd report":               reflect.TypeFor[bundled](),
	"vipd version":              reflect.TypeFor[build](),
	"vipd witness token create": reflect.TypeFor[admitted](),
	"vipd witness token list":   reflect.TypeFor[[]server.Cluster](),
}

// passedOn are the commands that print an answer of the daemon, a part of its status, or an empty object.
var passedOn = []string{
	"confirm-stopped", "cutover", "diff", "drill", "events", "freeze", "history", "init", "join", "leader", "leave",
	"log-level", "pair", "pause", "reload", "remove", "restart", "resume", "rotate", "service start", "service stop",
	"service unmanage", "simulate", "status", "thaw", "token create", "token list", "token revoke", "transfer",
	"witness add", "witness remove", "witness status", "witness token revoke",
}

func TestThePublicSurfaceOnlyGrows(t *testing.T) {
	const root = "../.."
	socket := filepath.Join(t.TempDir(), "vm1.sock")
	newSimulated(t).listen(t, socket, "vm1", "")
	routes := surface.Routes(t, socket)
	now := slices.Concat(surface.Commands(newRoot()), surface.Events(), routes)
	now = slices.Concat(now, surface.Declared(t, root), surface.Stored(t, root))
	for command, result := range results {
		now = append(now, surface.JSON(command, result)...)
	}
	surface.Check(t, root, now)

	// Each row of the manual's table begins with a method, and may have several paths.
	rows := regexp.MustCompile("(?m)^\\| `(GET|POST) ([^|]*)").FindAllStringSubmatch(testkit.Read(t, root+"/docs/api.md"), -1)
	var documented []string
	for _, row := range rows {
		for _, path := range regexp.MustCompile("/v1/[a-z/-]+").FindAllString(row[2], -1) {
			documented = append(documented, "route "+row[1]+" "+path)
		}
	}
	if len(documented) == 0 {
		t.Error("docs/api.md has no table of routes")
	}
	for _, route := range documented {
		if !slices.Contains(routes, route) {
			t.Errorf("docs/api.md has the %s, which the surface lacks", route)
		}
	}
}

func TestPublicSurfaceHasTheJSONOfEachCommand(t *testing.T) {
	for _, line := range surface.Commands(newRoot()) {
		flagged, printsJSON := strings.CutSuffix(line, " --output VALUE")
		command := strings.TrimPrefix(flagged, "flag ")
		if printsJSON && results[command] == nil && !slices.Contains(passedOn, strings.TrimPrefix(command, "vipd ")) {
			t.Errorf("%s is neither in results nor in passedOn", command)
		}
	}
}
