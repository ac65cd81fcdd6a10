package netstate

import (
	"io"
	"net"
	"net/netip"
	"testing"
	"time"
)

func TestTrafficCountsOnlyClientsThatTheServerIgnores(t *testing.T) {
	const pause = 100 * time.Millisecond
	for name, c := range map[string]struct {
		request       string
		accept, reads bool
		waits         bool
	}{
		"in the queue":           {"GET", false, false, true},
		"in the queue, silent":   {"", false, false, true},
		"accepted, and not read": {"GET", true, false, true},
		"idle":                   {"", true, false, false},
		"a slow backend":         {"GET", true, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
			must(err)
			defer l.Close()
			port := netip.MustParseAddrPort(l.Addr().String()).Port()
			client, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
			must(err)
			defer client.Close()
			_, err = io.WriteString(client, c.request)
			must(err)
			if c.accept {
				server, err := l.Accept()
				must(err)
				defer server.Close()
				if c.reads {
					_, err = io.ReadFull(server, make([]byte, len(c.request)))
					must(err)
				}
			}
			time.Sleep(pause)
			got, err := TrafficAt([]uint16{port})
			must(err)
			if waits := got.Wait > pause/2 && got.Port == port; waits != c.waits {
				t.Errorf("got %+v", got)
			}
			if other, _ := TrafficAt([]uint16{1}); other != (Traffic{}) {
				t.Errorf("at another port: %+v", other)
			}
		})
	}
}
