package doctor

import (
	"net/netip"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// A gateway has its own default route on eth0. As a standby it has no route on eth1, and drops what arrives there.
func TestReversePathFilterKnowsTheDefaultRouteThatMovesWithTheVIP(t *testing.T) {
	files := fstest.MapFS{
		"proc/sys/net/ipv4/conf/all/rp_filter": {Data: []byte("1\n")},
		"proc/thread-self/net/route":           {Data: []byte("eth0 00000000 020C0B0A 0003 0 0 0 00000000 0 0 0\n")},
		"proc/thread-self/net/netstat":         {Data: []byte("TcpExt: IPReversePathFilter\nTcpExt: 9\n")},
	}
	for text, want := range map[string]int{
		"default via 203.0.113.1 dev eth1 table 100":         0,
		"default via 203.0.113.1 table 100":                  0,
		"default via 10.11.12.2 dev eth0 table 100":          1,
		"default via 10.11.12.2 table 100":                   1,
		"default via fe80::1 dev eth1 table 100":             1,
		"198.51.100.0/24 via 203.0.113.1 dev eth1 table 100": 1,
	} {
		moving, err := route.ParseRoute(text)
		if err != nil {
			t.Fatal(err)
		}
		cfg := &config.Config{VIP: vip.Config{
			Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("203.0.113.10/24"), Interface: "eth1"}},
			Routing:   route.Set{Routes: []route.Route{moving}},
		}}
		found, err := reversePathFilter(t.Context(), &Host{cfg: cfg, files: files})
		if err != nil || len(found) != want {
			t.Errorf("with the route %q: found %+v, %v; want %d findings", text, found, err, want)
		}
	}
}
