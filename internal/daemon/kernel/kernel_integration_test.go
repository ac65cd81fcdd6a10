//go:build integration

package kernel

import (
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
)

// The kernel does not report that a tcx program was detached.
func TestAGateThatIsRemovedAtOnceIsNoticed(t *testing.T) {
	testkit.OwnNetwork(t)
	cfg := vip.Config{Instance: "/run/test", Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("192.0.2.100/32"), Interface: "lo"}}}
	k := New(cfg, nil, zap.NewNop())
	if err := k.Arm(); err != nil {
		t.Fatal(err)
	}
	if _, err := vip.Clear(cfg); err != nil {
		t.Fatal(err)
	}
	select {
	case <-k.Changed():
	case <-time.After(10 * time.Second):
		t.Error("nobody looks")
	}
	if k.Check() == nil {
		t.Error("the gate counts as whole")
	}
}

func loopbackVIPs(prefixes ...string) vip.Config {
	cfg := vip.Config{Instance: "/run/test"}
	for _, p := range prefixes {
		cfg.Addresses = append(cfg.Addresses, vip.Address{Prefix: netip.MustParsePrefix(p), Interface: "lo"})
	}
	return cfg
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// receives reports whether a datagram to a local address arrives.
func receives(t *testing.T, address string) bool {
	t.Helper()
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(address)})
	must(t, err)
	defer conn.Close()
	_, _ = conn.WriteTo([]byte("x"), conn.LocalAddr()) // the gate may drop it
	must(t, conn.SetReadDeadline(time.Now().Add(200*time.Millisecond)))
	_, err = conn.Read(make([]byte, 1))
	return err == nil
}

func TestAWithheldAddressStaysSilentWhileItsGroupServes(t *testing.T) {
	testkit.OwnNetwork(t)
	const granted, disputed = "192.0.2.100", "192.0.2.101"
	k := New(loopbackVIPs(granted+"/32"), nil, zap.NewNop())
	must(t, k.Arm())
	must(t, k.Withhold(loopbackVIPs(disputed+"/32").Addresses))
	k.SetDeadline(int64(Boottime().Add(time.Hour)))
	must(t, k.Bind(time.Hour))
	must(t, k.Check())
	testkit.IP(t, "address", "add", disputed+"/32", "dev", "lo") // as another program might
	if !receives(t, granted) || receives(t, disputed) {
		t.Error("only the granted address may answer")
	}
	must(t, k.Close())
	if receives(t, disputed) {
		t.Error("the address answers after the daemon has stopped")
	}
	k = New(loopbackVIPs(granted+"/32", disputed+"/32"), nil, zap.NewNop())
	must(t, k.Arm())
	k.SetDeadline(int64(Boottime().Add(time.Hour)))
	must(t, k.Bind(time.Hour))
	if !receives(t, disputed) {
		t.Error("the second gate of the last run has stayed")
	}
}

func TestAGroupLeavesNoMapInMemory(t *testing.T) {
	testkit.OwnNetwork(t)
	mapped := func() int {
		maps, err := os.ReadFile("/proc/self/maps")
		must(t, err)
		return strings.Count(string(maps), "bpf-map")
	}
	before := mapped()
	k := New(loopbackVIPs("192.0.2.100/32"), nil, zap.NewNop())
	must(t, k.Arm())
	must(t, k.Arm())
	gate := k.gate.Load()
	must(t, k.Close())
	gate.SetDeadline(1) // a late store of the election
	if after := mapped(); after != before {
		t.Errorf("%d maps are mapped, and %d were before", after, before)
	}
}

func TestChangeResetsOnlyTheConnectionsOfARemovedVIP(t *testing.T) {
	testkit.OwnNetwork(t)
	k := New(loopbackVIPs("192.0.2.100/32", "192.0.2.101/32"), nil, zap.NewNop())
	must(t, k.Arm())
	k.SetDeadline(int64(Boottime().Add(time.Hour)))
	must(t, k.Bind(time.Hour))
	service, err := net.Listen("tcp4", ":80")
	must(t, err)
	defer service.Close()
	for _, address := range []string{"192.0.2.100:80", "192.0.2.101:80"} {
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}).Dial("tcp", address)
		must(t, err)
		defer conn.Close()
	}
	all := vip.NewBinder(k.Config())
	next := loopbackVIPs("192.0.2.100/32")
	next.Addresses[0].Label = "lo:web"
	must(t, k.Change(next, time.Hour))
	left, err := all.Connections()
	must(t, err)
	if len(left) != 1 || left[0].Address.String() != "192.0.2.100:80" {
		t.Errorf("the connections are %v, want that of the VIP with the new label", left)
	}
}

func TestUnbindLeavesACopyOnlyBehindTheGate(t *testing.T) {
	testkit.OwnNetwork(t)
	const address = "192.0.2.100"
	testkit.IP(t, "link", "add", "kube-ipvs0", "arp", "off", "type", "bridge")
	testkit.IP(t, "address", "add", address+"/32", "dev", "kube-ipvs0")
	k := New(loopbackVIPs(address+"/32"), nil, zap.NewNop())
	must(t, k.Arm())
	must(t, k.Bind(time.Hour))
	must(t, k.Unbind())
	if strays, err := k.Present(); err != nil || len(strays) > 0 {
		t.Errorf("the agent is told of %q, %v", strays, err)
	}
	must(t, k.Close())
	if left, _ := k.Binder.Present(); len(left) != 1 {
		t.Fatalf("behind the gate are %q, want the copy", left)
	}
	if receives(t, address) {
		t.Error("the copy answers")
	}
	must(t, New(k.Config(), nil, zap.NewNop()).Unbind())
	if left, _ := k.Binder.Present(); len(left) > 0 {
		t.Errorf("a daemon without a gate leaves %q", left)
	}
}
