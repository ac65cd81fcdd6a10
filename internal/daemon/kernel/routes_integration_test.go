//go:build integration

package kernel

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

func oneRoute(t *testing.T, text string) route.Set {
	t.Helper()
	r, err := route.ParseRoute(text)
	if err != nil {
		t.Fatal(err)
	}
	return route.Set{Routes: []route.Route{r}}
}

func TestARouteThatFailsForADeletedVIPIsNoFault(t *testing.T) {
	testkit.OwnNetwork(t)
	k := New(vip.Config{
		Instance:  filepath.Join(t.TempDir(), "vipd.sock"),
		Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("192.0.2.10/32"), Interface: "lo"}},
		Routing:   oneRoute(t, "default via 198.51.100.1 src 192.0.2.10"),
	}, nil, zap.NewNop())
	if err := k.installRoutes(); err != nil {
		t.Errorf("without the VIP: %v", err)
	}
	testkit.IP(t, "address", "add", "192.0.2.10/32", "dev", "lo")
	if _, ok := errors.AsType[route.Failure](k.installRoutes()); !ok {
		t.Error("with the VIP, an unreachable gateway is no failure of the routes")
	}
}

func TestChangeFailsOnlyForANewRouteAndKeepsTheVIP(t *testing.T) {
	testkit.OwnNetwork(t)
	now, next := loopbackVIPs("192.0.2.10/32"), loopbackVIPs("192.0.2.11/32")
	now.Instance = filepath.Join(t.TempDir(), "vipd.sock")
	next.Instance, next.Routing = now.Instance, oneRoute(t, "default via 198.51.100.1 table 100")
	k := New(now, nil, zap.NewNop())
	must(t, k.Arm())
	k.SetDeadline(int64(Boottime().Add(time.Hour)))
	must(t, k.Bind(time.Hour))
	listener, err := net.Listen("tcp", "192.0.2.10:0")
	must(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	defer client.Close()
	if k.Change(config.ExtendedVIPs(now, next, nil), time.Hour) == nil {
		t.Fatal("an unreachable gateway is accepted")
	}
	if _, err := client.Write([]byte("x")); err != nil {
		t.Errorf("the connection to the old VIP: %v", err)
	}
	must(t, k.Change(next, time.Hour)) // a commit
	repaired := next
	repaired.Routing = oneRoute(t, "blackhole 10.1.0.0/16")
	must(t, k.Change(config.ExtendedVIPs(next, repaired, nil), time.Hour)) // the broken route must not block its own removal
}

func TestCloseAndReleaseRemoveTheRoutesOfGroupsThatLeftTheFile(t *testing.T) {
	testkit.OwnNetwork(t)
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "vipd.sock")
	for name, clean := range map[string]func(vip.Config) error{
		"close":   CloseGate,
		"release": func(cfg vip.Config) error { _, err := Release(cfg); return err },
	} {
		for instance, text := range map[string]string{
			socket:                            "blackhole 10.1.0.0/16",
			config.GroupSocket(socket, "web"): "blackhole 10.2.0.0/16",
			filepath.Join(dir, "other.sock"):  "blackhole 10.3.0.0/16",
		} {
			if err := route.NewManager(instance, oneRoute(t, text), zap.NewNop()).Install(); err != nil {
				t.Fatal(err)
			}
		}
		if err := clean(vip.Config{Instance: socket}); err != nil {
			t.Fatal(err)
		}
		if left, err := exec.Command("ip", "route").Output(); string(left) != "blackhole 10.3.0.0/16 proto 118 \n" {
			t.Errorf("after %s only the other daemon's route should be left: %q, %v", name, left, err)
		}
	}
}
