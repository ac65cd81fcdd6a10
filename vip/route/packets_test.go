//go:build integration

package route

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/vipd/vipd/test/tier"
)

// Each case has a packet whose fate its entries decide, on a host whose own routes would take it elsewhere.
func TestEntriesDecideWhatHappensToPackets(t *testing.T) {
	tier.CI(t)
	const (
		own4, own6     = "via 254 from 192.0.2.4", "via 254 from 2001:db8::4"
		first4, first6 = "via 1 from 192.0.2.4", "via 1 from 2001:db8::4"
		table4, table6 = "route default via 192.0.2.1 table 100; ", "route default via 2001:db8::1 table 100; "
	)
	far4, far6 := probe{to: "10.1.0.9"}, probe{to: "2001:db8:1::9"}
	for name, c := range map[string]struct {
		entries, host, later string // separated by "; ": vipd's, and commands of ip(8) before and after those
		probe
		want string
	}{
		"the same prefix":      {entries: "route 10.1.0.0/16 via 192.0.2.1", host: "route add 10.1.0.0/16 via 192.0.2.2", probe: far4, want: first4},
		"the same IPv6 prefix": {entries: "route 2001:db8:1::/48 via 2001:db8::1", host: "route add 2001:db8:1::/48 via 2001:db8::2", probe: far6, want: first6},
		"the IPv6 default":     {entries: "route default via 2001:db8::1", probe: far6, want: first6},
		"a connected subnet":   {entries: "route 198.51.100.0/24 via 192.0.2.1", probe: probe{to: "198.51.100.1"}, want: first4},
		"a connected IPv6 one": {entries: "route 2001:db8::/64 via 2001:db8::1", probe: probe{to: "2001:db8::2"}, want: "via 2 from 2001:db8::4"},
		"a longer prefix":      {entries: "route 10.1.0.0/16 via 192.0.2.1", host: "route add 10.1.0.0/24 via 192.0.2.254", probe: far4, want: own4},
		"a lower metric":       {entries: "route default via 192.0.2.1 metric 5", probe: far4, want: own4},
		"a higher metric": {
			entries: "route 10.1.0.0/16 via 192.0.2.1 metric 5",
			host:    "route add 10.1.0.0/16 via 192.0.2.2 metric 6", probe: far4, want: first4,
		},
		"a route put in front":  {entries: "route 10.1.0.0/16 via 192.0.2.1", later: "route prepend 10.1.0.0/16 via 192.0.2.254", probe: far4, want: own4},
		"src":                   {entries: "route default via 192.0.2.1 src 192.0.2.10", probe: far4, want: "via 1 from 192.0.2.10"},
		"IPv6 src":              {entries: "route default via 2001:db8::1 src 2001:db8::10", probe: far6, want: "via 1 from 2001:db8::10"},
		"dev":                   {entries: "route 10.2.0.0/16 dev eth0", probe: probe{to: "10.2.0.7"}, want: "via 7 from 192.0.2.4"},
		"onlink":                {entries: "route default via 10.2.0.7 dev eth0 onlink", probe: far4, want: "via 7 from 192.0.2.4"},
		"mtu":                   {entries: "route default via 192.0.2.1 mtu 1300", probe: probe{to: far4.to, size: 1400}, want: first4 + " size 1300"},
		"IPv6 mtu":              {entries: "route default via 2001:db8::1 mtu 1304", probe: probe{to: far6.to, size: 1400}, want: first6 + " size 1304"},
		"mtu limits the MSS":    {entries: "route default via 192.0.2.1 mtu 1300", probe: probe{to: far4.to, syn: true}, want: first4 + " mss 1260"},
		"mtu of the same route": {entries: "route default via 192.0.2.254 mtu 1300", probe: probe{to: far4.to, size: 1400}, want: own4 + " size 1300"},
		"mtu of the own subnet": {entries: "route 192.0.2.0/24 dev eth0 mtu 1300", probe: probe{to: "192.0.2.1", size: 1400}, want: first4 + " size 1300"},
		"advmss":                {entries: "route default via 192.0.2.1 advmss 1000", probe: probe{to: far4.to, syn: true}, want: first4 + " mss 1000"},
		"IPv6 advmss":           {entries: "route default via 2001:db8::1 advmss 1000", probe: probe{to: far6.to, syn: true}, want: first6 + " mss 1000"},
		"scope link": {
			entries: "route 10.2.0.0/16 dev eth0 scope link", host: "address add 169.254.0.4/32 dev eth0 scope link",
			probe: probe{to: "10.2.0.7"}, want: "via 7 from 169.254.0.4",
		},
		"scope global": {
			entries: "route 10.2.0.0/16 dev eth0 scope global", host: "address add 169.254.0.4/32 dev eth0 scope link",
			probe: probe{to: "10.2.0.7"}, want: "via 7 from 192.0.2.4",
		},
		"scope host": {
			entries: "route 10.2.0.0/16 dev eth0 scope host", host: "address add 169.254.0.4/32 dev eth0 scope host",
			probe: probe{to: "10.2.0.7"}, want: "via 7 from 169.254.0.4",
		},
		"the default's scope": {entries: "route default via 192.0.2.1", host: "address add 169.254.0.4/32 dev eth0 scope link", probe: far4, want: first4},
		"blackhole":           {entries: "route blackhole default", probe: far4, want: "invalid argument"},
		"unreachable":         {entries: "route unreachable 2001:db8:1::/48", probe: far6, want: "no route to host"},
		"prohibit":            {entries: "route prohibit 10.1.0.0/16", probe: far4, want: "permission denied"},
		"throw":               {entries: table4 + "route throw 10.1.0.0/16 table 100; rule table 100", probe: far4, want: own4},
		"from":                {entries: table4 + "rule from 192.0.2.10 table 100", probe: probe{to: far4.to, from: "192.0.2.10"}, want: "via 1 from 192.0.2.10"},
		"from another":        {entries: table4 + "rule from 192.0.2.10 table 100", probe: far4, want: own4},
		"IPv6 from": {
			entries: table6 + "rule from 2001:db8::10 table 100",
			probe:   probe{to: far6.to, from: "2001:db8::10"},
			want:    "via 1 from 2001:db8::10",
		},
		"to":                   {entries: table4 + "rule to 10.1.0.0/16 table 100", probe: far4, want: first4},
		"not to":               {entries: table4 + "rule not to 10.1.0.0/16 table 100", probe: far4, want: own4},
		"fwmark":               {entries: table4 + "rule fwmark 5 table 100", probe: probe{to: far4.to, mark: 5}, want: first4},
		"another fwmark":       {entries: table4 + "rule fwmark 5 table 100", probe: probe{to: far4.to, mark: 7}, want: own4},
		"fwmark with a mask":   {entries: table4 + "rule fwmark 5/5 table 100", probe: probe{to: far4.to, mark: 7}, want: first4},
		"no bit of a mask":     {entries: table4 + "rule fwmark 0/2 table 100", probe: probe{to: far4.to, mark: 5}, want: first4},
		"a bit of a mask":      {entries: table4 + "rule fwmark 0/2 table 100", probe: probe{to: far4.to, mark: 7}, want: own4},
		"the highest fwmark":   {entries: table4 + "rule fwmark 0x80000000 table 100", probe: probe{to: far4.to, mark: -1 << 31}, want: first4},
		"IPv6 fwmark":          {entries: table6 + "rule inet6 fwmark 5 table 100", probe: probe{to: far6.to, mark: 5}, want: first6},
		"fwmark without inet6": {entries: table6 + "rule fwmark 5 table 100", probe: probe{to: far6.to, mark: 5}, want: own6},
		"iif": {
			entries: table4 + "rule iif eth1 table 100",
			probe:   probe{to: far4.to, from: "10.9.0.1", arrives: "peer1"},
			want:    "via 1 from 10.9.0.1",
		},
		"another iif": {
			entries: table4 + "rule iif eth1 table 100",
			probe:   probe{to: far4.to, from: "10.9.0.1", arrives: "peer"},
			want:    "via 254 from 10.9.0.1",
		},
		"iif lo":                {entries: table4 + "rule iif lo table 100", probe: far4, want: first4},
		"oif":                   {entries: table4 + "rule oif eth0 table 100", probe: probe{to: far4.to, device: "eth0"}, want: first4},
		"oif without a binding": {entries: table4 + "rule oif eth1 table 100", probe: far4, want: own4},
		"the later rule":        {entries: table4 + "rule prohibit; rule table 100", probe: far4, want: first4},
		"priority":              {entries: table4 + "rule prohibit priority 9; rule table 100", probe: far4, want: "permission denied"},
		"a rule of the host":    {entries: table4 + "rule table 100", host: "rule add priority 100 table main", probe: far4, want: own4},
		"a blackhole rule":      {entries: "rule to 10.1.0.0/16 blackhole", probe: far4, want: "invalid argument"},
		"an unreachable rule":   {entries: "rule to 10.1.0.0/16 unreachable", probe: far4, want: "network is unreachable"},
		"a suppressed default":  {entries: table4 + "rule table 100; rule table main suppress_prefixlength 0", probe: far4, want: first4},
		"an unsuppressed route": {
			entries: table4 + "rule table 100; rule table main suppress_prefixlength 0",
			probe:   probe{to: "192.0.2.2"},
			want:    "via 2 from 192.0.2.4",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, instance := newWire(t)
			ip(t, list(c.host)...)
			before := w.send(c.probe)
			m := NewManager(instance, setOf(t, list(c.entries)...), zap.NewNop())
			must(t, m.Install())
			ip(t, list(c.later)...)
			if got := w.send(c.probe); got != c.want {
				t.Errorf("on the holder: %s, want %s", got, c.want)
			}
			if m.Remove(); c.later == "" {
				if got := w.send(c.probe); got != before {
					t.Errorf("afterwards: %s, and before: %s", got, before)
				}
			}
		})
	}
}

func list(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, "; ")
}

// The kernel hashes the addresses, so the shares of 1,000 destinations vary by about 14. The host's own default route gets none.
func TestWeightsShareTheDestinations(t *testing.T) {
	for route, c := range map[string]struct {
		to    string
		first int
	}{
		"default nexthop via 192.0.2.1 nexthop via 192.0.2.2 weight 3":     {"10.1.%d.%d", 250},
		"default via 192.0.2.1 or 192.0.2.2":                               {"10.1.%d.%d", 500},
		"default nexthop via 2001:db8::1 weight 3 nexthop via 2001:db8::2": {"2001:db8:1::%d:%d", 750},
	} {
		t.Run(route, func(t *testing.T) {
			t.Parallel()
			w, instance := newWire(t)
			must(t, NewManager(instance, setOf(t, "route "+route), zap.NewNop()).Install())
			shares := make(map[string]int)
			for i := range 1000 {
				gateway, _, _ := strings.Cut(w.send(probe{to: fmt.Sprintf(c.to, i/100, 1+i%100)}), " from")
				shares[gateway]++
			}
			if first := shares["via 1"]; first < c.first-100 || first > c.first+100 || first+shares["via 2"] != 1000 {
				t.Errorf("the gateways get %v, want about %d for the first", shares, c.first)
			}
		})
	}
}
