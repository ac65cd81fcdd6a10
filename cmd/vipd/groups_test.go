//go:build integration

package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// One daemon runs two groups. The top level of its configuration has no addresses.
func TestOneDaemonRunsSeveralGroups(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	const groups = "groups:\n  web: {vip: {interface: lo, addresses: [192.0.2.1]}}\n  db: {vip: {interface: lo, addresses: [192.0.2.2]}}\n"
	config := configured(t, "10.11.12.4", "node: {name: vm1, address: 10.11.12.4}\n"+groups)
	d := start(t, config, nil)
	d.answers("init")
	d.answers("leader", "-g", "web")
	d.answers("leader", "-g", "db")
	if got := d.answers("status"); !strings.Contains(got, "2 groups of addresses, and each has a holder") {
		t.Errorf("status:\n%s", got)
	}
	if got := vipd(t, "leader", "--config", config); got.Code != 2 || !strings.Contains(got.Stderr, "add -g db, or -g web") {
		t.Errorf("leader of no group in particular: %+v", got)
	}
	if got := vipd(t, "service", "stop", "--config", config); got.Code != 2 || !strings.Contains(got.Stderr, "add -g db, -g web, or --all") {
		t.Errorf("service stop of no group in particular: %+v", got)
	}
	d.answers("service", "stop", "--all")
	if got := d.answers("events"); strings.Count(got, "service/stop") < 2 {
		t.Errorf("events after a stop of all groups:\n%s", got)
	}
	d.answers("service", "start")
	d.answers("leader", "-g", "web")
	d.answers("leader", "-g", "db")
	d.answers("pause")
	if got := d.answers("status", "-g", "db"); !strings.Contains(got, "THIS HOST IS PAUSED") {
		t.Errorf("status after a pause of all groups:\n%s", got)
	}
	if got := d.answers("events"); !strings.Contains(got, `{"group":"db"`) || regexp.MustCompile(`(state|holder) changed \{"[^g]`).MatchString(got) {
		t.Errorf("events:\n%s", got)
	}
	write(t, config, strings.Replace(testkit.Read(t, config), "addresses: [192.0.2.2]}",
		"addresses: [192.0.2.2, 192.0.2.3]}, checks: [{name: disk, file: /bin/sh}]", 1))
	if got := d.answers("reload"); !strings.Contains(got, "groups.db.vip.addresses[192.0.2.3]") {
		t.Errorf("reload:\n%s", got)
	}
	if got := d.answers("status", "-g", "db"); !strings.Contains(got, "192.0.2.3 bound to lo") {
		t.Errorf("status after reload:\n%s", got)
	}
	testkit.Eventually(t, "the new check runs", func() bool { return strings.Contains(d.answers("status", "-g", "db"), "disk: ") })
	d.stop()
	if found := addresses(t); len(found) != 3 {
		t.Errorf("lo has %v, want no floating address", found)
	}
	for _, step := range []struct{ command, want string }{{"close", "db web"}, {"release", ""}, {"close", "db web"}} {
		if got := vipd(t, step.command, "--config", config); got.Code != 0 {
			t.Errorf("%s: %+v", step.command, got)
		}
		if got := strings.NewReplacer("vipd+", "", ".sock", "").Replace(gates(t)); got != step.want {
			t.Errorf("after vipd %s there are gates for %q, want %q", step.command, got, step.want)
		}
	}
}

func TestAGroupThatRestsIsNoDaemonThatIsDown(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	const web, db = "groups:\n  web: {vip: {interface: lo, addresses: [192.0.2.1]}}\n", "  db: {vip: {interface: lo, addresses: [192.0.2.2]}}\n"
	config := configured(t, "10.11.12.4", "node: {name: vm1, address: 10.11.12.4}\n"+web+db)
	d := start(t, config, nil)
	d.answers("init")
	d.answers("leader", "-g", "db")
	whole := testkit.Read(t, config)
	write(t, config, strings.Replace(whole, db, "", 1))
	d.answers("reload")
	testkit.Eventually(t, "the group rests", func() bool {
		if !strings.Contains(d.log.String(), "any more; it is dormant") {
			return false // until then the daemon takes part as a witness, after a short gap
		}
		got := vipd(t, "leader", "-g", "db", "--config", config)
		return got.Code == 1 && strings.Contains(got.Stderr, `group "db" is not active`)
	})
	for _, command := range []string{"pause", "resume", "freeze", "thaw", "events"} { // about all groups
		d.answers(command)
	}
	write(t, config, whole)
	d.answers("reload")
	testkit.Eventually(t, "the group is back", func() bool { return vipd(t, "leader", "-g", "db", "--config", config).Code == 0 })
	if got := d.answers("events", "-g", "db"); strings.Contains(got, "FAULT") {
		t.Errorf("the script was called with FAULT:\n%s", got)
	}
	d.stop()
}
