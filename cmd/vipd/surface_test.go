package main

import (
	"context"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"go.uber.org/zap"

	"github.com/vipd/vipd/cmd/vipd/doctor"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/control/controltest"
	"github.com/vipd/vipd/control/explain"
	"github.com/vipd/vipd/internal/test/compat/surface"
	"github.com/vipd/vipd/keepalived"
	"github.com/vipd/vipd/store/server"
)

// results are the types that commands print with -o json, other than the answers of the daemon.
var results = map[string]reflect.Type{
	"vipd check":                reflect.TypeFor[[]verdict](),
	"vipd doctor":               reflect.TypeFor[doctor.Report](),
	"vipd explain":              reflect.TypeFor[explain.Incident](),
	"vipd import":               reflect.TypeFor[keepalived.Result](),
	"vipd recover":              reflect.TypeFor[storedState](),
	"vipd recover --without":    reflect.TypeFor[recovered](),
	"vipd release":              reflect.TypeFor[[]netip.Addr](),
	"vipd report":               reflect.TypeFor[bundled](),
	"vipd version":              reflect.TypeFor[build](),
	"vipd witness token create": reflect.TypeFor[admitted](),
	"vipd witness token list":   reflect.TypeFor[[]server.Cluster](),
}

func TestThePublicSurfaceOnlyGrows(t *testing.T) {
	const root = "../.."
	now := slices.Concat(surface.Commands(newRoot()), surface.Events(), surface.Declared(t, root), surface.Stored(t, root),
		surface.Routes(t, serveModel(t)))
	for command, result := range results {
		now = append(now, surface.JSON(command, result)...)
	}
	surface.Check(t, root, now)
}

// serveModel returns the socket of a control server. Only its routes matter: a real daemon would act on the
// meaningless arguments of the requests.
func serveModel(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "vm1.sock")
	l := claim(t, path)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- control.Serve(ctx, l, controltest.NewCluster("vm1").Host("vm1"), zap.NewNop()) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return path
}
