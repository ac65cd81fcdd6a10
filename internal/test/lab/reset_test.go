//go:build integration

package lab

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// In a transfer behind a load balancer, the holder resets the connections a moment before the
// successor can answer. A client that connects again at once must reach the successor, and not the
// old holder for the rest of that moment. Without a load balancer, the successor resets the
// connections.
func TestAClientThatIsResetReachesTheSuccessor(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	for i, h := range l.Hosts {
		cfg := VipdConfig{Binary: binary, Detect: detect}
		if i == 0 { // vipd takes it that the probe is for a load balancer
			cfg.More = fmt.Sprintf("probe: {listen: %q}", netip.AddrPortFrom(h.Address, ProbePort))
		}
		if _, err := h.StartVipd(cfg); err != nil {
			t.Fatal(err)
		}
		sayName(t, h)
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	holder, err := l.Agreed(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Client.IP("route replace " + l.Floating.String() + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	for _, heir := range l.Others(holder) {
		before, name := connectTo(t, l)
		if name != holder.Name {
			t.Fatalf("%s answers, and %s holds", name, holder)
		}
		go func(from *Host) { _, _ = from.orders(t.Context(), "transfer", heir.Name) }(holder)
		if _, err := before.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
			t.Fatalf("the client reads: %v, want a reset", err)
		}
		reset := time.Now()
		if _, name := connectTo(t, l); name != heir.Name {
			t.Errorf("%s answers after the reset, want %s", name, heir)
		}
		t.Logf("from %s to %s: the client is served again %s after the reset", holder, heir, time.Since(reset))
		holder = heir
	}
}

// sayName runs a service on every address of the host. It sends the name of the host, and keeps the
// connection open.
func sayName(t *testing.T, h *Host) {
	t.Helper()
	var service net.Listener
	err := h.ns.within(func() (err error) {
		service, err = net.Listen("tcp", ":80")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = service.Close() })
	go func() {
		for {
			conn, err := service.Accept()
			if err != nil {
				return
			}
			_, _ = fmt.Fprint(conn, h.Name)
			t.Cleanup(func() { _ = conn.Close() })
		}
	}()
}

// connectTo connects the client to the floating address, and returns the name that the service
// sends.
func connectTo(t *testing.T, l *Lab) (conn net.Conn, name string) {
	t.Helper()
	err := l.Client.ns.within(func() (err error) {
		conn, err = net.DialTimeout("tcp", net.JoinHostPort(l.Floating.String(), "80"), long)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetReadDeadline(time.Now().Add(long))
	sent := make([]byte, len(l.Hosts[0].Name))
	if _, err := io.ReadFull(conn, sent); err != nil {
		t.Fatalf("no name from the service: %v", err)
	}
	return conn, string(sent)
}
