package netstate

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
)

func TestListenersHasTheSocketsOfThisProcess(t *testing.T) {
	var lc net.ListenConfig
	tcp, err := lc.Listen(t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := lc.ListenPacket(t.Context(), "udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	all, err := Listeners()
	for _, want := range []string{tcp.Addr().String(), udp.LocalAddr().String() + " (UDP)"} {
		if !slices.ContainsFunc(all, func(l Listener) bool { return l.String() == want && int(l.User) == os.Geteuid() }) {
			t.Errorf("%s is not in %v: %v", want, all, err)
		}
	}
}

func TestListenerAcceptsOnlyAtItsAddresses(t *testing.T) {
	for _, test := range []struct {
		at, ip       string
		v6Only, want bool
	}{
		{"0.0.0.0:80", "192.0.2.1", false, true},
		{"0.0.0.0:80", "2001:db8::1", false, false},
		{"[::]:80", "192.0.2.1", false, true},
		{"[::]:80", "192.0.2.1", true, false},
		{"[::]:80", "2001:db8::1", true, true},
		{"[::ffff:192.0.2.1]:80", "192.0.2.1", false, true},
		{"127.0.0.1:80", "192.0.2.1", false, false},
	} {
		if got := (Listener{At: netip.MustParseAddrPort(test.at), V6Only: test.v6Only}).Accepts(netip.MustParseAddr(test.ip)); got != test.want {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
