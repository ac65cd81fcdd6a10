//go:build integration

package lab

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

// A client loads a long file. For two seconds no host has a quorum. With grace, the client notices
// only a pause.
func TestADownloadGoesOnAfterAShortLossOfQuorum(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	holder := l.Hosts[0]
	cfg := VipdConfig{Binary: vipdOf(t), Detect: time.Second, More: "grace: 1m"} // a busy machine may take its time
	for _, h := range l.Others(holder) {
		if _, err := h.StartWitness(cfg); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if cfg.Notify, err = holder.InstallApache(); err != nil {
		t.Fatal(err)
	}
	d, err := holder.StartVipd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	says := func(text string) func() (bool, error) {
		return func() (bool, error) {
			r, err := holder.Vipd(t.Context(), "status")
			return strings.Contains(r.Stdout, text), err
		}
	}
	if err := WaitFor(long, says("3 voters reachable")); err != nil {
		t.Fatal(err)
	}

	term := heldTerm(t, holder)
	conn, calls := download(t, holder), len(notified(t, holder))
	load(t, conn, 200*time.Millisecond)
	heal, err := l.Impair(Paths(l.Hosts, l.Hosts), Impairment{Loss: 100})
	if err != nil {
		t.Fatal(err)
	}
	load(t, conn, 2*time.Second)
	if err := WaitFor(long/2, says("lost the lease, waiting")); err != nil { // half of the grace
		t.Errorf("the status does not say that the host waits: %v", err)
	}
	if err := heal(); err != nil {
		t.Fatal(err)
	}
	if next := heldTerm(t, holder); next != term+1 {
		t.Errorf("the holder of term %d is back in term %d", term, next)
	}
	_ = conn.SetReadDeadline(time.Now().Add(long))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Errorf("the download does not go on: %v", err)
	}
	if later := notified(t, holder)[calls:]; len(later) > 0 {
		t.Errorf("the notify script was called: %v", later)
	}
	if t.Failed() {
		t.Log(d.Log())
	}
}

// heldTerm waits until h holds and has started the service, and returns the term.
func heldTerm(t *testing.T, h *Host) (term uint64) {
	t.Helper()
	err := WaitFor(long, func() (bool, error) {
		s, err := h.Status(t.Context())
		term = s.Lease.Term
		calls := notified(t, h)
		return s.Lease.Held && s.Holder != nil && s.Holder.Term == term && s.Holder.Starting == 0 && calls[len(calls)-1].State == "MASTER", err
	})
	if err != nil {
		t.Fatal(err)
	}
	return term
}

// download starts to load a file of 1 GiB from the floating address, which holder has.
func download(t *testing.T, holder *Host) net.Conn {
	t.Helper()
	path, err := holder.WriteFile("www/long", "", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 1<<30); err != nil { // takes no room on the disk
		t.Fatal(err)
	}
	client, address := holder.lab.Client, holder.lab.Floating.String()
	if err := client.IP("route replace " + address + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	var conn net.Conn
	err = client.ns.within(func() (err error) {
		conn, err = net.DialTimeout("tcp", address+":80", long)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if _, err := fmt.Fprint(conn, "GET /long HTTP/1.1\r\nHost: vip\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	return conn
}

// load reads what arrives within d, at 16 MB/s at most.
func load(t *testing.T, conn net.Conn, d time.Duration) {
	t.Helper()
	end := time.Now().Add(d)
	_ = conn.SetReadDeadline(end)
	for ; time.Now().Before(end); time.Sleep(time.Millisecond) {
		if _, err := io.CopyN(io.Discard, conn, 16<<10); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err)
		}
	}
}
