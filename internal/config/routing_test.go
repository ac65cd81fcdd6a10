package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func parseKeys(text string) (*Config, error) {
	return parse("vipd.yaml", []byte("node: {address: 10.11.12.4}\n"+text), hostname)
}

func TestAReloadSeesRoutesNoAddressAndExclusive(t *testing.T) {
	before, err := parseKeys("groups: {web: {vip: {interface: eth0, addresses: [192.0.2.10]}, checks: [{name: db, tcp: 5432}]}}")
	if err != nil {
		t.Fatal(err)
	}
	after, err := parseKeys(`groups:
  web:
    vip: {addresses: none, routes: [0.0.0.0/0 gw 192.0.2.1], rules: [to 10.0.0.0/8 lookup 7]}
    checks: [{name: db, tcp: 5432, exclusive: true}]`)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, c := range Difference(before, after) {
		got[strings.TrimPrefix(c.Key, "groups.web.")] = c.To
	}
	want := map[string]string{
		"vip.addresses[192.0.2.10]": "",
		"vip.addresses":             "none",
		"vip.routes":                "default via 192.0.2.1",
		"vip.rules":                 "from all to 10.0.0.0/8 table 7 priority 16384",
		"checks[db]":                CheckText(before.Groups[0].Checks[0]) + "; exclusive",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if after.HasVIP() || !after.Groups[0].HasVIP() {
		t.Error("only the group has a vip section")
	}
}

func TestMistakesInRoutesNoAddressAndExclusive(t *testing.T) {
	many := make([]string, mostRoutes+1)
	for i := range many {
		many[i] = fmt.Sprintf("table %d", i+1)
	}
	const none = "vip: {addresses: none}\n"
	for text, want := range map[string]string{
		"vip: {addresses: none, routes: [default via router]}": `vip.routes[0]: ` +
			`"router" after via is not the IP address`,
		"vip: {addresses: none, rules: [from 192.0.2.1]}":                   "hint: add table NUMBER",
		"vip: {addresses: none, routes: [{to: default}]}":                   "a mapping is not a route",
		"vip: {addresses: none, rules: [" + strings.Join(many, ", ") + "]}": "there are 257 entries",
		"vip: {addresses: none, routes: [default dev a]}\ngroups: {b: {vip: {addresses: none, routes: [0.0.0.0/0 dev b]}}}": "the route " +
			"in line 2 has the same destination",
		"vip: {addresses: none, rules: [table 1]}\ngroups: {b: {vip: {addresses: none, rules: [iif a table 1]}}}": "the rule " +
			"in line 2 has the same priority",
		"vip: {routes: [default dev a]}": "vip.addresses: is missing",
		"vip: {addresses: []}":           "addresses: none",
		"vip: {addresses: none, interface: eth0}": "vip.interface: " +
			"has no effect with addresses: none",
		none + "relay: true":        "relay: has no effect with addresses: none",
		none + "drill: {probe: 80}": "drill: has no effect with addresses: none",
		none + "checks: [{name: a, tcp: 80, exclusive: true, when: holder}]": "cannot be combined with when: holder",
	} {
		if _, err := parseKeys(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.200s\ngot %.500v\nwant %s", text, err, want)
		}
	}
}
