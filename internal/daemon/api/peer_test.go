package api

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
)

func TestThePeerOfAJoinIsAnAddressOrAName(t *testing.T) {
	names := func(_ context.Context, family, host string) ([]netip.Addr, error) {
		switch family + " " + host {
		case "ip4 vm1":
			return []netip.Addr{netip.MustParseAddr("127.0.1.1"), netip.MustParseAddr("10.11.12.4")}, nil
		case "ip6 vm1":
			return []netip.Addr{netip.MustParseAddr("fd00::4")}, nil
		case "ip4 myself":
			return []netip.Addr{netip.MustParseAddr("127.0.1.1")}, nil
		}
		return nil, errors.New("no such host")
	}
	for _, c := range []struct{ peer, own, want string }{
		{"10.11.12.4", "10.11.12.5", "10.11.12.4:7600"},
		{"10.11.12.4:7601", "10.11.12.5", "10.11.12.4:7601"},
		{"::ffff:10.11.12.4", "10.11.12.5", "10.11.12.4:7600"},
		{"fd00::4", "fd00::5", "[fd00::4]:7600"},
		{"[fd00::4]", "fd00::5", "[fd00::4]:7600"},
		{"[fd00::4]:7601", "fd00::5", "[fd00::4]:7601"},
		{"vm1", "10.11.12.5", "10.11.12.4:7600"},
		{"vm1:7601", "fd00::5", "[fd00::4]:7601"},

		{"vm9", "10.11.12.5", `"vm9" has no IPv4 address here: no such host`},
		{"myself", "10.11.12.5", `"myself" has no IPv4 address here: the name is that of [127.0.1.1]`},
		{"http://10.11.12.4:7600", "10.11.12.5", `"http://10.11.12.4:7600" is neither an address nor the name of a host`},
		{"http://10.11.12.4", "10.11.12.5", `"http://10.11.12.4" is neither`}, // with an invalid port
		{"", "10.11.12.5", `"" is neither`},
		{"10.11.12.4/24", "10.11.12.5", `"10.11.12.4/24" is neither`},
		{"10.11.12.4:x", "10.11.12.5", `"x" is not a port`},
		{"fd00::4", "10.11.12.5", "fd00::4 can't be reached from node.address, 10.11.12.5"},
		{"10.11.12.4", "fd00::5", "10.11.12.4 can't be reached from node.address, fd00::5"},
	} {
		got, err := peerAddress(t.Context(), c.peer, netip.MustParseAddr(c.own), names)
		if err != nil {
			if e := control.ErrorOf(err); e.Code != control.CodeUsage || e.Advice == "" {
				t.Errorf("%q: %+v, want a mistake with a hint", c.peer, e)
			}
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q from %s: got %s, want %s", c.peer, c.own, got, c.want)
		}
	}
}
