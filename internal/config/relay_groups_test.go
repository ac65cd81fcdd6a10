package config

import (
	"net/netip"
	"testing"
	"time"

	"github.com/vipd/vipd/vip"
)

func withGroups(t *testing.T, groups string) *Config {
	t.Helper()
	const top = "node: {address: 10.11.12.4}\nrelay: true\nvip: {interface: lo, addresses: [192.0.2.9]}\ngroups:\n" +
		"  db: {vip: {interface: lo, addresses: [192.0.2.11]}}\n"
	c, err := parse("/etc/vipd/vipd.yaml", []byte(top+groups), hostname)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func web(relay string) string {
	return "  web: {relay: " + relay + ", vip: {interface: lo, addresses: [192.0.2.10]}}\n"
}

func TestEachGroupHasItsOwnRelay(t *testing.T) {
	c := withGroups(t, web("direct"))
	want := vip.RelayConfig{
		Own: netip.MustParseAddr("10.11.12.4"), Port: 7600, Direct: true, Valid: 500 * time.Millisecond,
		Memory: "/run/vipd/vipd+web.sock.relay", Owner: "/run/vipd/vipd.sock",
	}
	if got := c.In("web").VIP.Relay; got == nil || *got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if c.In("db").VIP.Relay != nil {
		t.Error("a group inherits relay, which changes the meaning of existing files")
	}
}

func TestAReloadAddsAndRemovesARelayingGroupButDoesNotChangeItsRelay(t *testing.T) {
	for _, test := range []struct {
		before, after string
		obstacles     int
	}{{"", web("true"), 0}, {web("true"), "", 0}, {web("false"), web("true"), 1}} {
		before, after := withGroups(t, test.before), withGroups(t, test.after)
		if got := after.Obstacles(Difference(before, after)); len(got) != test.obstacles {
			t.Errorf("from %q to %q: %v", test.before, test.after, got)
		}
	}
}
