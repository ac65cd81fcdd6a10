package hostreport

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestDataDirProbeLeavesNothingAndNoticesALostDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	probe := DataDir("vm1", dir)
	if found := probe.Run(t.Context()); len(found) > 0 {
		t.Errorf("found %+v", found)
	}
	if err := os.Remove(dir); err != nil { // fails unless it is empty
		t.Fatal(err)
	}
	if found := probe.Run(t.Context()); len(found) != 1 || found[0].Effect != NoVote {
		t.Errorf("without the directory: found %+v", found)
	}
}

func TestConnectTellsAListenerFromAClosedPort(t *testing.T) {
	var listeners []net.Listener
	var targets []netip.AddrPort
	for range 2 {
		l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		listeners, targets = append(listeners, l), append(targets, netip.MustParseAddrPort(l.Addr().String()))
	}
	_ = listeners[1].Close()
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	if got := Connect(t.Context(), dial, targets); !slices.Equal(got, []Outcome{Connected, Refused}) {
		t.Errorf("got %q", got)
	}
}

func TestTargetKnowsTheDefaultPorts(t *testing.T) {
	for probe, want := range map[string]string{
		"tcp://192.0.2.1:25": "192.0.2.1:25", "http://192.0.2.1/up": "192.0.2.1:80", "https://[2001:db8::1]/": "[2001:db8::1]:443", "": "invalid AddrPort",
	} {
		if got := Target(probe).String(); got != want {
			t.Errorf("%q: got %s, want %s", probe, got, want)
		}
	}
}
