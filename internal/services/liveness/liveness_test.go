package liveness

import (
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/vipd/vipd/internal/services/sockets"
)

// listen serves each connection with serve. Without one it accepts none, like a stopped process.
func listen(t *testing.T, serve func(net.Conn)) netip.AddrPort {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for serve != nil {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			_ = conn.Close()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

// web starts a server whose backend never answers.
func web(t *testing.T, start func(*httptest.Server)) netip.AddrPort {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	start(s)
	t.Cleanup(s.Close)
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

func TestProbeAsksOnlyTheServerItself(t *testing.T) {
	silent := func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }
	for name, c := range map[string]struct {
		unit string
		at   netip.AddrPort
		want error
	}{
		"a hung backend":       {"shop.service", web(t, (*httptest.Server).Start), nil},
		"TLS":                  {"shop.service", web(t, (*httptest.Server).StartTLS), nil},
		"a closed connection":  {"shop.service", listen(t, func(net.Conn) {}), nil},
		"a TCP proxy":          {"haproxy.service", listen(t, silent), nil},
		"a hung worker":        {"apache2.service", listen(t, silent), ErrHangs},
		"a kernel's handshake": {"haproxy.service", listen(t, nil), ErrHangs},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := Probe(t.Context(), c.unit, c.at); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestFindTakesAnotherPortOnlyOfAWebServer(t *testing.T) {
	database := listen(t, func(conn net.Conn) { _, _ = io.WriteString(conn, "J\x00\x00\x00") })
	for name, c := range map[string]struct {
		unit  string
		at    netip.AddrPort
		found bool
	}{
		"HTTP":               {"nginx.service", web(t, (*httptest.Server).Start), true},
		"TLS":                {"haproxy.service", web(t, (*httptest.Server).StartTLS), true},
		"a proxied database": {"haproxy.service", database, false},
		"another unit":       {"etcd.service", web(t, (*httptest.Server).Start), false},
	} {
		all := []sockets.Listener{{At: netip.AddrPortFrom(netip.IPv4Unspecified(), c.at.Port())}}
		got := Find(t.Context(), c.unit, all, netip.MustParseAddr("192.0.2.9"))
		if (got == c.at) != c.found || AddressIn([]string{c.unit, CheckName(c.unit, got)}, c.unit) != got {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
