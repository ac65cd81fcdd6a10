//go:build integration

package route

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
)

// network gives the test a namespace with the interface eth0, and returns the path of an instance.
func network(t *testing.T) string {
	t.Helper()
	testkit.OwnNetwork(t)
	ip(t, "link add eth0 type veth peer name peer", "link set eth0 addrgenmode none", "link set peer addrgenmode none",
		"link set eth0 up", "link set peer up",
		"address add 192.0.2.4/24 dev eth0", "address add 2001:db8::4/64 dev eth0 nodad",
		"address add 192.0.2.10/32 dev eth0", "address add 2001:db8::10/128 dev eth0 nodad")
	return filepath.Join(t.TempDir(), "vipd.sock")
}

func ip(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		testkit.IP(t, strings.Fields(command)...)
	}
}

// shown returns the routes and rules as ip(8) prints them, sorted, without those of the kernel.
func shown(t *testing.T) (lines []string) {
	t.Helper()
	for _, command := range []string{"-4 route show table all", "-6 route show table all", "-4 -d rule", "-6 -d rule"} {
		out, err := exec.Command("ip", strings.Fields("-o "+command)...).CombinedOutput()
		if err != nil {
			t.Fatalf("ip %s: %v: %s", command, err, out)
		}
		for line := range strings.Lines(strings.NewReplacer(`\`, "", " pref medium", "", " linkdown", "").Replace(string(out))) {
			if !strings.Contains(line, "proto kernel") {
				lines = append(lines, strings.Join(strings.Fields(line), " "))
			}
		}
	}
	slices.Sort(lines)
	return lines
}

func expect(t *testing.T, when string, want []string) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), shown(t)); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", when, diff)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(hint.Text(err))
	}
}

// everyKind has each kind of entry, with what ip(8) prints for it.
var everyKind = [][2]string{
	{"route 10.1.0.0/16 via 10.2.0.1 src 192.0.2.10", "10.1.0.0/16 via 10.2.0.1 dev eth0 proto 118 src 192.0.2.10"}, // needs the next one
	{"route 10.2.0.0/16 dev eth0 mtu 1400 advmss 1360", "10.2.0.0/16 dev eth0 proto 118 scope link mtu 1400 advmss 1360"},
	{"route default via 192.0.2.1 src 192.0.2.10 table 1000 metric 7", "default via 192.0.2.1 dev eth0 table 1000 proto 118 scope 1 src 192.0.2.10 metric 7"},
	{"route 10.3.0.0/16 via 198.51.100.1 dev eth0 onlink", "10.3.0.0/16 via 198.51.100.1 dev eth0 proto 118 onlink"},
	{"route 10.4.0.0/16 via 192.0.2.1 or 192.0.2.2", "10.4.0.0/16 proto 118 nexthop via 192.0.2.1 dev eth0 weight 1 nexthop via 192.0.2.2 dev eth0 weight 1"},
	{"route blackhole 10.5.0.0/16", "blackhole 10.5.0.0/16 proto 118"},
	{"route throw 10.6.0.0/16 table 100", "throw 10.6.0.0/16 table 100 proto 118"},
	{"route default via 2001:db8::1 src 2001:db8::10 table 1000", "default via 2001:db8::1 dev eth0 table 1000 proto 118 src 2001:db8::10 metric 1023"},
	{"route 2001:db8:1::/48 via fe80::1 dev eth0", "2001:db8:1::/48 via fe80::1 dev eth0 proto 118 metric 1023"},
	{
		"route 2001:db8:2::/48 nexthop via 2001:db8::1 nexthop via 2001:db8::2 weight 3",
		"2001:db8:2::/48 proto 118 metric 1023 nexthop via 2001:db8::1 dev eth0 weight 1 nexthop via 2001:db8::2 dev eth0 weight 3",
	},
	{"route unreachable 2001:db8:3::/48", "unreachable 2001:db8:3::/48 dev lo proto 118 metric 1023"},
	{"rule from 192.0.2.10 table 1000", "16384: from 192.0.2.10 lookup 1000 proto 118"},
	{"rule not to 10.0.0.0/8 fwmark 1/3 iif eth0 table 100", "16383: not from all to 10.0.0.0/8 fwmark 0x1/0x3 iif eth0 lookup 100 proto 118"},
	{"rule table main suppress_prefixlength 0 priority 9", "9: from all lookup main suppress_prefixlength 0 proto 118"},
	{"rule from 2001:db8::10 table 1000", "16384: from 2001:db8::10 lookup 1000 proto 118"},
	{"rule inet6 fwmark 7 prohibit", "16383: from all fwmark 0x7 prohibit proto 118"},
}

func allKinds(t *testing.T) (s Set, printed []string) {
	t.Helper()
	var lines []string
	for _, kind := range everyKind {
		lines, printed = append(lines, kind[0]), append(printed, kind[1])
	}
	return setOf(t, lines...), printed
}

func TestEntriesComeAreRepairedAndGo(t *testing.T) {
	instance := network(t)
	set, want := allKinds(t)
	core, logs := observer.New(zap.WarnLevel)
	m := NewManager(instance, set, zap.New(core))
	must(t, set.Check(nil))
	must(t, m.Install())
	m.Recheck()
	must(t, m.Install())
	expect(t, "installed", want)
	if logs.Len() > 0 {
		t.Errorf("warnings without drift: %v", logs.All())
	}
	for _, drift := range [][]string{
		{"-4 route flush table all proto 118", "-6 route flush table all proto 118"},
		{"rule del priority 16384", "-6 rule del priority 16383"},
		{"route del 2001:db8:2::/48 via 2001:db8::2"},
		{"address del 192.0.2.10/32 dev eth0", "address add 192.0.2.10/32 dev eth0"},
		{"address del 2001:db8::10/128 dev eth0", "address add 2001:db8::10/128 dev eth0 nodad"},
	} {
		ip(t, drift...)
		m.Recheck()
		must(t, m.Install())
		expect(t, "after ip "+drift[0], want)
		if len(logs.TakeAll()) == 0 {
			t.Errorf("the repair after ip %s is not logged", drift[0])
		}
	}
	if s := m.Status(); !s.Routes[0].Installed || !s.Rules[0].Installed {
		t.Errorf("status: %+v", s)
	}
	m.Remove()
	expect(t, "removed", nil)
	if s := m.Status(); s.Routes[0].Installed || s.Diagnostics != nil || Journaled(filepath.Dir(instance)) != nil {
		t.Errorf("status after Remove: %+v; journals: %v", s, Journaled(filepath.Dir(instance)))
	}
}

func TestTheOperatorsEntriesStay(t *testing.T) {
	instance := network(t)
	ip(t, "route add default via 192.0.2.1", "route add 10.1.0.0/16 via 192.0.2.2", "rule add from 192.0.2.10 table 100 priority 5",
		"route add ::/0 via 2001:db8::2", "route add 2001:db8:1::/48 via 2001:db8::1 metric 9", "route add 2001:db8:2::/48 via 2001:db8::2 metric 9")
	own := shown(t)
	set := setOf(t, "route default via 192.0.2.1", "route 10.1.0.0/16 via 192.0.2.1", "rule from 192.0.2.10 table 100 priority 5",
		"route default via 2001:db8::1", "route 2001:db8:1::/48 via 2001:db8::1 metric 9", "route 2001:db8:2::/48 via 2001:db8::1 metric 9")
	m := NewManager(instance, set, zap.NewNop())
	m.Remove()
	expect(t, "after the cleanup at start", own)
	must(t, m.Install())
	for destination, gateway := range map[string]string{"10.1.0.1": "192.0.2.1", "2001:db8:9::1": "2001:db8::1"} {
		if out, err := exec.Command("ip", "route", "get", destination).CombinedOutput(); !strings.Contains(string(out), "via "+gateway+" ") {
			t.Errorf("the route via %s does not take precedence: %s %v", gateway, out, err)
		}
	}
	m.Remove()
	expect(t, "after Remove", own)
}

func TestALaterProcessCleansUp(t *testing.T) {
	instance := network(t)
	set, _ := allKinds(t)
	other := NewManager(instance+"2", setOf(t, "route blackhole 10.99.0.0/16"), zap.NewNop())
	must(t, other.Install())
	others := shown(t)

	must(t, NewManager(instance, set, zap.NewNop()).Install())
	NewManager(instance, Set{}, zap.NewNop()).Remove()
	expect(t, "with a changed configuration", others)

	must(t, NewManager(instance, set, zap.NewNop()).Install())
	must(t, os.Remove(instance+journalSuffix))
	must(t, Clear(instance, set))
	expect(t, "without the journal", others)

	must(t, NewManager(instance, set, zap.NewNop()).Install())
	ip(t, "link del eth0")
	must(t, Clear(instance, Set{}))
	expect(t, "without the interface", others)
}

func TestChangeTouchesOnlyWhatDiffers(t *testing.T) {
	instance := network(t)
	core, logs := observer.New(zap.WarnLevel)
	m := NewManager(instance, setOf(t, "route blackhole 10.1.0.0/16", "route blackhole 10.2.0.0/16", "rule table 1"), zap.New(core))
	must(t, m.Install())
	must(t, m.Change(setOf(t, "route blackhole 10.2.0.0/16", "route blackhole 10.3.0.0/16")))
	expect(t, "after Change", []string{"blackhole 10.2.0.0/16 proto 118"})
	must(t, m.Install())
	expect(t, "after Install", []string{"blackhole 10.2.0.0/16 proto 118", "blackhole 10.3.0.0/16 proto 118"})
	must(t, Clear(instance, Set{}))
	expect(t, "after a crash", nil)
	if logs.Len() > 0 {
		t.Errorf("warnings: %v", logs.All())
	}
}

func TestCheckFindsAGatewayThroughItsTable(t *testing.T) {
	instance := network(t)
	ip(t, "route add 198.51.100.0/24 dev eth0 table 100", "route add 2001:db8:9::/64 dev eth0 table 100")
	set := setOf(t, "route default via 198.51.100.1 table 100", "route default via 2001:db8:9::1 dev eth0 table 100")
	must(t, set.Check(nil))
	must(t, NewManager(instance, set, zap.NewNop()).Install())
}

func TestChangeInTwoStepsLeavesTheRightEntries(t *testing.T) {
	instance := network(t)
	old := setOf(t, "route 10.1.0.0/16 via 192.0.2.1", "route 10.2.0.0/16 via 192.0.2.1", "route 2001:db8:1::/48 via 2001:db8::1", "rule table 1")
	next := setOf(t, "route 10.1.0.0/16 via 192.0.2.2", "route 10.2.0.0/16 via 192.0.2.1 src 192.0.2.10",
		"route 2001:db8:1::/48 via 2001:db8::2", "rule from 192.0.2.10 table 1")
	m := NewManager(instance, next, zap.NewNop())
	apply := func(sets ...Set) []string {
		for _, s := range sets {
			must(t, m.Change(s))
			must(t, m.Install())
		}
		return shown(t)
	}
	after, before := apply(next), apply(old)
	apply(old.With(next), old)
	expect(t, "after a rollback", before)
	apply(old.With(next), next)
	expect(t, "after a commit", after)
}

func TestFailuresAreForeseenAndExplained(t *testing.T) {
	instance := network(t)
	ip(t, "link add down0 type veth peer name down1")
	for text, want := range map[string]string{
		"10.1.0.0/16 via 198.51.100.1":             "the gateway must be in the subnet",
		"2001:db8:1::/48 via 2001:db8:9::1":        "the gateway must be in the subnet",
		"10.1.0.0/16 via 198.51.100.1 table 100":   "the gateway must be in the subnet",
		"10.1.0.0/16 via 192.0.2.1 src 192.0.2.99": "src must be a VIP",
		"10.1.0.0/16 dev eth9":                     "no interface eth9",
		"10.1.0.0/16 dev down0":                    "is down",
	} {
		set := setOf(t, "route "+text)
		for _, err := range []error{set.Check(nil), NewManager(instance, set, zap.NewNop()).Install()} {
			if got := hint.Text(err); !strings.Contains(got, text) || !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q", text, got, want)
			}
		}
		set = setOf(t, "route "+text+" no_track")
		m := NewManager(instance, set, zap.NewNop())
		must(t, set.Check(nil))
		must(t, m.Install())
		if s := m.Status(); len(s.Diagnostics) != 1 || s.Routes[0].Installed || !strings.Contains(s.Routes[0].Error, want) {
			t.Errorf("%s no_track: %+v", text, s)
		}
	}
	must(t, setOf(t, "route default via 198.51.100.1 src 198.51.100.10").Check([]netip.Prefix{netip.MustParsePrefix("198.51.100.10/24")}))
}
