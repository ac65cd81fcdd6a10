//go:build integration

package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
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
		dialer := net.Dialer{Timeout: long, KeepAlive: -1} // a keepalive would get a reset without vipd
		conn, err = dialer.DialContext(t.Context(), "tcp", net.JoinHostPort(l.Floating.String(), "80"))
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

// primaries is a cluster whose VIP is with the host that has a file, by an exclusive check.
type primaries struct{ files }

func newPrimaries(t *testing.T) primaries {
	t.Helper()
	f := newFiles(t, func(h *Host) string {
		return fmt.Sprintf(`vip: {interface: eth0, addresses: [42.159.241.126]}
hooks: {notify: [/bin/true]}
checks: [{name: primary, exclusive: true, file: %s/primary, interval: 100ms, timeout: 10s}]`, h.Dir)
	})
	if err := f.Client.IP("route replace " + f.Floating.String() + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	return primaries{f}
}

func (f primaries) promote(h *Host) (demote func()) {
	t := f.t
	path, err := h.WriteFile("primary", "", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	awaitVIP(t, []*Host{h}, f.Floating)
	return func() {
		gone := func() (bool, error) { return withVIP(t, []*Host{h}, f.Floating) == nil, nil }
		if err := errors.Join(os.Remove(path), WaitFor(long, gone)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAKeptConnectionIsResetAlthoughItsDaemonAndItsSocketHaveGone(t *testing.T) {
	t.Parallel()
	f := newPrimaries(t)
	first, second := f.Hosts[0], f.Hosts[1]
	sayName(t, first)
	demote := f.promote(first)
	idle, _ := connectTo(t, f.Lab)
	demote()
	time.Sleep(time.Second) // the list is made in the background
	_, err := first.Run(t.Context(), "ss", "--kill", "--tcp", "src", f.Floating.String())
	if err := errors.Join(err, f.daemons[first].Stop()); err != nil {
		t.Fatal(err)
	}
	f.promote(second)
	_ = idle.SetReadDeadline(time.Now().Add(long))
	if _, err := idle.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("another host has taken over, and the client gets: %v", err)
	}
}

// An exclusive check fails, and no other host can take over at first.
func TestAConnectionIsResetOnlyOnceAnotherHostTakesOver(t *testing.T) {
	t.Parallel()
	f := newPrimaries(t)
	first, second := f.Hosts[0], f.Hosts[1]
	sayName(t, first)
	demote := f.promote(first)
	idle, _ := connectTo(t, f.Lab)
	read := func(limit time.Duration) error {
		_ = idle.SetReadDeadline(time.Now().Add(limit))
		_, err := idle.Read(make([]byte, 1))
		return err
	}

	demote()
	demote = f.promote(first)
	_, err := idle.Write([]byte("x")) // a host that has dropped the connection would reset it now
	if err := cmp.Or(err, read(time.Second)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the VIP has returned to its host, and the client gets: %v", err)
	}

	demote()
	f.promote(second)
	if err := read(long); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("another host has taken over, and the client gets: %v", err)
	}
}

// No hook or unit stops the service of a holder that is cut off.
func TestAConnectionOutlivesALeaseUntilAnotherHostHasOne(t *testing.T) {
	t.Parallel()
	f := newFiles(t, func(*Host) string { return "vip: {interface: eth0, addresses: [42.159.241.126]}" })
	holder := f.holderOf()
	sayName(t, holder)
	if err := f.Client.IP("route replace " + f.Floating.String() + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	idle, _ := connectTo(t, f.Lab)
	if err := holder.CutPeers(Both); err != nil {
		t.Fatal(err)
	}
	awaitVIP(t, f.Others(holder), f.Floating)
	_ = idle.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := idle.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the old holder knows of no successor, and the client gets: %v", err)
	}
	if err := holder.Heal(); err != nil {
		t.Fatal(err)
	}
	_ = idle.SetReadDeadline(time.Now().Add(long))
	if _, err := idle.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) {
		t.Errorf("the old holder knows its successor, and the client gets: %v", err)
	}
}
