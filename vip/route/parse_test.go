package route

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/hint"
)

// canonicalRoutes and canonicalRules map what people write to the canonical text.
var canonicalRoutes = map[string]string{
	"default via 192.0.2.1":                                      "default via 192.0.2.1",
	"0.0.0.0/0 gw 192.0.2.1 table 100":                           "default via 192.0.2.1 table 100",
	"src 192.0.2.10 to 10.9.0.0/24 via 192.0.2.1 dev eth1":       "10.9.0.0/24 via 192.0.2.1 dev eth1 src 192.0.2.10",
	"10.9.0.1/32  oif eth0.7 no_track table main":                "10.9.0.1 dev eth0.7 no_track",
	"10.9.0.0/24 via 192.0.2.1 or 192.0.2.2 dev eth1":            "10.9.0.0/24 nexthop via 192.0.2.1 dev eth1 nexthop via 192.0.2.2 dev eth1",
	"default nexthop via 192.0.2.1 dev a onlink":                 "default via 192.0.2.1 dev a onlink",
	"default nexthop via 192.0.2.1 weight 2 nexthop via 1.1.1.1": "default nexthop via 192.0.2.1 weight 2 nexthop via 1.1.1.1",
	"to blackhole 10.8.0.0/16 priority 0x10":                     "blackhole 10.8.0.0/16 metric 16",
	"unicast 10.8.0.0/16 dev a scope link mtu 1400 advmss 1360":  "10.8.0.0/16 dev a scope link mtu 1400 advmss 1360",
	"default via fe80::1 dev eth0":                               "::/0 via fe80::1 dev eth0 metric 1023",
	"inet6 unreachable default metric 5 table default":           "unreachable ::/0 table 253 metric 5",
	"default6 dev eth0 table 4294967295":                         "::/0 dev eth0 table 4294967295 metric 1023",
}

var canonicalRules = map[string]string{
	"from 192.0.2.10/32 lookup 100 pref 7":         "from 192.0.2.10 table 100 priority 7",
	"to 192.0.2.10/24 table 1 no_track":            "from all to 192.0.2.0/24 table 1 no_track",
	"not fwmark 51820 table 51820":                 "not from all fwmark 0xca6c table 51820",
	"fwmark 24/12 dev a oif b prohibit":            "from all iif a oif b fwmark 0x18/0xc prohibit",
	"from ::/0 table main suppress_prefixlength 0": "inet6 from all table main suppress_prefixlength 0",
	"from 2001:db8::10 table 100":                  "from 2001:db8::10 table 100",
}

func TestTheCanonicalText(t *testing.T) {
	for text, want := range canonicalRoutes {
		if r, err := ParseRoute(text); err != nil || r.String() != want {
			t.Errorf("%s: got %q, %v; want %q", text, r, err, want)
		}
	}
	for text, want := range canonicalRules {
		if r, err := ParseRule(text); err != nil || r.String() != want {
			t.Errorf("%s: got %q, %v; want %q", text, r, err, want)
		}
	}
}

func TestErrorsNameTheProblemAndTheRemedy(t *testing.T) {
	refused := func(text, want string, err error) {
		t.Helper()
		if hint.Of(err) == "" || !strings.Contains(hint.Text(err), want) {
			t.Errorf("%q: got %q, want %q and a hint", text, hint.Text(err), want)
		}
	}
	for text, want := range map[string]string{
		"":                                          "no destination",
		"via 192.0.2.1":                             "no destination",
		"10.0.0.0/8":                                "no next hop",
		"10.0.0.1/8 dev a":                          "write 10.0.0.0/8",
		"10.0.0/8 dev a":                            `"10.0.0/8" is not an IP address or network`,
		"10.0.0.0/8 10.1.0.0/16 dev a":              "the destination is given twice",
		"default via":                               "via has no value",
		"default via router.example.org":            "is not the IP address of a host",
		"10.0.0.0/8 via 2001:db8::1":                "IPv4 and IPv6 are mixed",
		"default via fe80::1":                       "add dev",
		"default via 192.0.2.1 onlink":              "add dev",
		"default via 192.0.2.1 scope link":          "remove scope",
		"default via 192.0.2.1 weight 2":            "weight has no effect",
		"default via 192.0.2.1 nexthop via 1.1.1.1": "two forms",
		"default nexthop dev a nexthop dev b":       "no gateway",
		"blackhole default dev a":                   "has no next hop",
		"default dev a table uplink":                "rt_tables",
		"default dev a table 0":                     "from 1 to",
		"default dev a metric -1":                   "not a valid metric",
		"default dev a proto static":                "protocol 118",
		"default dev a initcwnd 10":                 `"initcwnd" is not supported`,
		"default dev eth0:1":                        "not an interface name",
	} {
		_, err := ParseRoute(text)
		refused(text, want, err)
	}
	for text, want := range map[string]string{
		"from 192.0.2.1":                        "no table",
		"table 1 blackhole":                     "both a table and the action",
		"from 192.0.2.1 to 2001:db8::1 table 1": "mixed",
		"table 1 priority 0":                    "from 1 to",
		"fwmark red table 1":                    "not a valid fwmark",
		"table 256 suppress_prefixlength 0":     "up to 255",
		"uidrange 1-2 table 1":                  `"uidrange" is not supported`,
	} {
		_, err := ParseRule(text)
		refused(text, want, err)
	}
}

// The journal depends on the canonical text meaning the same when it is read again.
func FuzzTheCanonicalTextIsReadBack(f *testing.F) {
	for text := range canonicalRoutes {
		f.Add(text)
	}
	for text := range canonicalRules {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := ParseRoute(text); err == nil {
			if again, err := ParseRoute(r.String()); err != nil || !again.Equal(r) {
				t.Errorf("route %q became %q, %v", r, again, err)
			}
		}
		if r, err := ParseRule(text); err == nil {
			if again, err := ParseRule(r.String()); err != nil || !again.Equal(r) {
				t.Errorf("rule %q became %q, %v", r, again, err)
			}
		}
	})
}

// setOf parses lines in the form of the journal.
func setOf(t *testing.T, lines ...string) (s Set) {
	t.Helper()
	for _, line := range lines {
		noun, text, _ := strings.Cut(line, " ")
		route, notRoute := ParseRoute(text)
		rule, notRule := ParseRule(text)
		switch {
		case noun == "route" && notRoute == nil:
			s.Routes = append(s.Routes, route)
		case noun == "rule" && notRule == nil:
			s.AddRule(rule)
		default:
			t.Fatalf("%s: %v, %v", line, notRoute, notRule)
		}
	}
	return s
}

func TestRulesAreNumberedAsByKeepalived(t *testing.T) {
	s := setOf(t, "rule table 1", "rule table 2 priority 5", "rule inet6 table 3", "rule table 4")
	for i, want := range []uint32{16384, 5, 16384, 16383} {
		if got := s.Rules[i].priority; got != want {
			t.Errorf("%s: want priority %d", s.Rules[i], want)
		}
	}
}

func TestRulesConflictIfTheKernelCannotTellThemApart(t *testing.T) {
	const first = "rule from 192.0.2.1 table 1 priority 5"
	for second, want := range map[string]bool{
		first:                     true,
		"rule table 1 priority 5": true,
		"rule not from 192.0.2.1 iif a table 1 priority 5": true,
		"rule from 192.0.2.2 table 1 priority 5":           false,
		"rule to 192.0.2.1 table 1 priority 5":             false,
		"rule from 192.0.2.1 table 2 priority 5":           false,
		"rule from 192.0.2.1 table 1 priority 6":           false,
	} {
		if s := setOf(t, first, second); s.Rules[0].Conflicts(s.Rules[1]) != want {
			t.Errorf("%s: want conflict = %t", second, want)
		}
	}
}
