//go:build integration

package lab

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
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

	conn := download(t, holder)
	load(t, conn, 200*time.Millisecond)
	mend, err := l.Impair(Paths(l.Hosts, l.Hosts), Impairment{Loss: 100})
	if err != nil {
		t.Fatal(err)
	}
	load(t, conn, 2*time.Second)
	if err := WaitFor(long/2, says("lost the lease, waiting")); err != nil { // half of the grace
		t.Errorf("the status does not say that the host waits: %v", err)
	}
	if err := mend(); err != nil {
		t.Fatal(err)
	}
	mended := time.Now()
	_ = conn.SetReadDeadline(mended.Add(long))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Errorf("the download does not go on: %v", err)
	}
	t.Logf("the download goes on %s after the hosts hear each other again", time.Since(mended))
	calls := notified(t, holder)
	if i := slices.IndexFunc(calls, func(n Notification) bool { return n.State == "MASTER" }); i != len(calls)-1 {
		t.Errorf("the notify script was called: %v", calls)
	}
	if t.Failed() {
		t.Log(d.Log())
	}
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
