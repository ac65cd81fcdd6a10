package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/vip"
)

// groupsApart is testdata/good/groups.yaml.
func groupsApart() Config {
	top := Config{
		Name: "groups", Node: Node{Name: "vm1", Address: netip.MustParseAddrPort("10.11.12.4:7600"), Priority: 120},
		VIP:    vip.Config{Quiet: true, Instance: "/run/vipd/groups.sock"},
		Detect: 500 * time.Millisecond, Preempt: true, PreemptDelay: 10 * time.Second, Grace: 2 * time.Second,
		Formation: Formation{Expect: addresses("10.11.12.4:7600", "10.11.12.5:7600", "10.11.12.6:7600"), SecretFile: "/etc/vipd/secret"},
		Admin:     Admin{Listen: netip.MustParseAddrPort("10.11.12.4:7610")},
		DataDir:   "/var/lib/vipd/groups", Socket: "/run/vipd/groups.sock",
	}
	web := ownOf(top, "web", address("192.0.2.10/32", "eth0"))
	web.Hooks.Notify = []string{"/etc/vipd/web.sh"}
	web.Hooks.Overtime = true
	web.Probe, web.DrainTime = Probe{Listen: netip.MustParseAddrPort("10.11.12.4:761")}, 5*time.Second
	db := ownOf(top, "db_2", address("192.0.2.20/32", "eth0"))
	db.Node.Priority, db.Hooks.Priority = 80, 80
	db.Checks = []health.Check{usual("postgres", 0, health.TCP{Address: netip.MustParseAddrPort("127.0.0.1:5432")})}
	db.Preempt, db.ReleaseUnwell, db.Grace, db.VIP.Quiet = false, true, 0, false
	top.Groups = []*Config{web, db}
	return top
}

// groupBeside is testdata/good/groups-beside.yaml.
func groupBeside() Config {
	check := func(port uint16) []health.Check {
		return []health.Check{usual("web", 0, health.TCP{Address: netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)})}
	}
	top := Config{
		Name: "groups-beside", Node: node("vm1", "10.11.12.4:7600"),
		VIP:    vip.Config{Addresses: []vip.Address{address("192.0.2.10/32", "eth0")}, Announce: true, AnnounceInterval: 3 * time.Second, Instance: "/srv/sock"},
		Detect: 500 * time.Millisecond, PreemptDelay: 30 * time.Second, ReleaseUnwell: true,
		Checks:  check(80),
		Hooks:   told(hooks.Config{Timeout: 30 * time.Second, Instance: "groups-beside", Interface: "eth0"}, "192.0.2.10"),
		DataDir: "/var/lib/vipd/groups-beside", Socket: "/srv/sock",
	}
	second := ownOf(top, "second", address("192.0.2.20/32", "eth1"))
	second.VIP.Announce, second.Checks = false, check(81)
	top.Groups = []*Config{second}
	return top
}

// ownOf returns a group with the defaults that it has from the top level.
func ownOf(top Config, name string, addresses ...vip.Address) *Config {
	c := top
	c.Group, c.Groups = name, nil
	c.Checks = nil
	c.DataDir += "/groups/" + name
	c.Socket = strings.TrimSuffix(top.Socket, ".sock") + "+" + name + strings.TrimPrefix(top.Socket, strings.TrimSuffix(top.Socket, ".sock"))
	c.VIP = vip.Config{Addresses: addresses, Announce: true, AnnounceInterval: 3 * time.Second, Quiet: top.VIP.Quiet, Instance: c.Socket}
	c.Hooks = hooks.Config{Timeout: 30 * time.Second, Instance: name, Priority: top.Node.Priority}
	for _, a := range addresses {
		c.Hooks.Addresses, c.Hooks.Interface = []string{a.Prefix.Addr().String()}, a.Interface
	}
	return &c
}

func TestAHostWithoutTheGroupIsAWitnessThere(t *testing.T) {
	c := parsed(t, "node: {address: 10.11.12.4, priority: 90}\ngroups: {web: {vip: {interface: eth0, addresses: [192.0.2.10]}}}\n")
	if web := c.In("web"); web != c.Groups[0] || web.Node.Witness {
		t.Errorf("web: %+v", web)
	}
	if db := c.In("db"); !db.Node.Witness || db.Group != "db" || db.DataDir != "/var/lib/vipd/groups/db" || db.Socket != "/run/vipd/vipd+db.sock" {
		t.Errorf("db: %+v", db)
	}
}

// TestAGroupHasWhatTheHostHasOnce fails when [Config.common] forgets a new field.
func TestAGroupHasWhatTheHostHasOnce(t *testing.T) {
	own := []string{
		"NoAddress", "Services", "VIPAfter", "Cloud", "Watchdog", "Checks", "Hooks", "StopLast", "FenceProceeds",
		"DrainTime", "Probe", "DrillProbe", "Groups",
	}
	top := parsed(t, string(contents(t, "testdata/good/web.yaml")))
	top.ScheduledEvents, top.StopLast, top.SandboxScripts, top.Spread = true, true, true, true
	top.ScriptUmask = "0077"
	top.Witness = Witness{CredentialsFile: "/etc/vipd/store"}
	group := reflect.ValueOf(top.common("db")).Elem()
	for i, f := range reflect.VisibleFields(group.Type()) {
		if f.IsExported() && group.Field(i).IsZero() && !slices.Contains(own, f.Name) {
			t.Errorf("%s: common forgets it, or it belongs in the list of this test", f.Name)
		}
	}
}

func TestAChangeOfAGroupNamesTheGroup(t *testing.T) {
	const file = "node: {address: 10.11.12.4}\ngroups:\n  web:\n    vip: {interface: eth0, addresses: [192.0.2.10]}\n"
	var lines []string
	for _, c := range Difference(parsed(t, file), parsed(t, file+"    priority: 90\n    hooks: {notify: /etc/vipd/web.sh}\n")) {
		lines = append(lines, c.Key+": "+c.From+" -> "+c.To)
	}
	want := []string{"groups.web.priority: 100 -> 90", "groups.web.hooks.notify:  -> /etc/vipd/web.sh"}
	if diff := cmp.Diff(want, lines); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestANewGroupIsNamedWithItsOwnSettings(t *testing.T) {
	const file = "node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\npreempt: true\n"
	before, after := parsed(t, file), parsed(t, file+"groups: {web: {priority: 90, vip: {interface: eth0, addresses: [192.0.2.11]}}}\n")
	for _, test := range []struct {
		changes []Change
		want    []string
	}{
		{Difference(before, after), []string{": a group", ": 90", ": 192.0.2.11/32 on eth0"}},
		{Difference(after, before), []string{"a group: ", "90: ", "192.0.2.11/32 on eth0: "}},
	} {
		var lines []string
		for _, c := range test.changes {
			lines = append(lines, c.From+": "+c.To)
		}
		if diff := cmp.Diff(test.want, lines); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
		if problems := after.Obstacles(test.changes); len(problems) != 0 {
			t.Errorf("a running daemon can't take that over: %v", problems)
		}
	}
}

func parsed(t *testing.T, text string) *Config {
	t.Helper()
	c, err := parse("/etc/vipd/vipd.yaml", []byte(text), hostname)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
