package config

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/config/drift"
)

func TestEveryKeyDeclaresWhetherItMustAgreeBetweenHosts(t *testing.T) {
	for path := range rows(t) { // another test keeps the manual complete
		if keyAt(path).hosts.rule == undeclared {
			t.Errorf("%s: set the field hosts, for example to sameValue() or ownValue()", path)
		}
	}
}

// everyKey sets each key that must agree. <a|b> is a value and a different one. (a|b) is the value on vm1 and the
// one on vm2, which means the same.
const everyKey = `
node: {name: (vm1|vm2), address: 192.0.2.(4|5), priority: (100|90)}
azure: {scheduled_events: <true|false>}
log: {level: (info|debug)}
all_unhealthy: <hold|release>
preempt: (true|false)
spread: <false|true>
grace: <1s|2s>
quiet: <false|true>
relay: <true|direct>
drain_time: <1s|2s>
vip:
  interface: (eth0|ens3.10)
  addresses: [192.0.2.20, <192.0.2.21|192.0.2.22>, {address: 192.0.2.23, scope: <link|host>}]
  announce_interval: <5s|6s>
  duplicate_check: <true|false>
  routes: [198.51.100.0/<24|25> dev (eth1|ens4) src 192.0.2.(4|5)]
  rules: [from 192.0.2.20 iif (eth1|ens4) table <100|101>]
drill: {probe: <80|81>}
probe: {listen: "(0.0.0.0|192.0.2.5):<761|762>", only_holder: true, wait_for_hook: <true|false>}
services:
  - {unit: a.service, start_timeout: <1m|3m>, stop_timeout: <1m|3m>, restart_timeout: <1s|2s>, liveness: <80|81>}
  - <b.service|c.service>
  - ocf: heartbeat:<Dummy|Delay>
    name: one
    params: {state: </a|/b>, ip: 192.0.2.(4|5), password: (first|second)}
    interval: <5s|6s>
    monitor_timeout: <5s|6s>
    check_level: <10|20>
    allow_unfenced: <true|false>
    <params_file: /etc/vipd/(a|b).key|# none>
vip_after: <a.service|one>
checks:
  - name: script
    script: /bin/check (vm1 vm2 eth0|vm2 vm1 ens3.10) --token=(first|second) <a|b>
    user: <nobody|daemon>
    interval: (1s|1000ms)
    timeout: <1s|2s>
    fall: <1|2>
    rise: <1|2>
    weight: <1|2>
  - name: http
    when: holder
    start_period: <1s|2s>
    http:
      url: https://192.0.2.(4|5)/?page=<a|b>&token=(first|second)
      expect: <200|204>
      body: <a|b>
      host: <a|b>.example.org
      tls: {server_name: <a|b>.example.org, <ca: /(a|b).pem|insecure: true><, certificate: /a.pem, key: /a.key|>}
  - {name: tcp, tcp: "(127.0.0.1|192.0.2.5):<80|81>", when: <always|holder>, interval: <1s|2s>}
  - {name: unit, unit: <d|e>.service, exclusive: <true|false>}
  - {name: process, <process: a|link: eth2>}
  - {name: <one.more|another>, link: (eth1|ens4)}
  - {name: pidfile, process: {pidfile: </a|/b>}}
  - {name: file, file: {path: </a|/b>, absent: <true|false>}}
hooks:
  notify: /bin/notify --all vm1,vm2 <a|b>
  master: /bin/<a|b>
  backup: /bin/<a|b>
  fault: /bin/<a|b>
  stop: /bin/<a|b>
  prepare: /bin/<a|b>
  event: /bin/<a|b>
  instance: <a|b>
  user: <nobody|daemon>
  timeout: <1s|2s>
groups:
  cloud:
    vip: {interface: lo, addresses: [192.0.2.30], announce: <true|false>}
    probe: {listen: "0.0.0.0:763", threshold: (1|2)}
    hooks: {notify: /bin/a, stop_last: <true|false>, ignore_failure: <true|false>, detach: <true|false>}
    cloud: {<script: /bin/a|aws: {}>, interval: <5s|6s>, timeout: <5s|6s>}
  aws:
    vip: {interface: lo, addresses: [192.0.2.31]}
    relay: true
    probe: {listen: "0.0.0.0:764", only_holder: <true|false>}
    cloud: {aws: {<route_tables: [rtb-0a1b2c3d]|elastic_ip: eipalloc-0a1b2c3d>, network_interface: eni-0a1b2c3(d|e)}}
  hook:
    sandbox_scripts: <false|true>
    vip: {interface: lo, addresses: [192.0.2.32]}
    hooks: {notify: /bin/a<, fence: /bin/fence (a|b), fence_failure: proceed|>}
  devices:
    vip: {interface: lo, addresses: [192.0.2.33]}
    hooks: {notify: /bin/a}
    fencing:
      <watchdog: /dev/watchdog(0|1)|# none>
      agent: fence_(ipmilan|redfish)
      targets: {(vm2|vm1): {ip: 10.0.9.(2|1), password: (first|second)}}
  agent:
    vip: {interface: lo, addresses: [192.0.2.34]}
    hooks: {notify: /bin/a}
    <fencing: {agent: fence_ipmilan, targets: {vm3: {ip: 10.0.9.3}}}|# none>
`

var (
	byHost      = regexp.MustCompile(`\(([^|]*)\|([^)]*)\)`)
	alternative = regexp.MustCompile(`<([^|]*)\|([^>]*)>`)
)

// listingsOf returns the listings of a file's groups on vm1 (host 1) or vm2 (host 2). The file takes the second value
// of the alternative with the number changed, counted from 1, and the first of all others.
func listingsOf(t *testing.T, file string, host, changed int) (all []drift.Side) {
	t.Helper()
	number := 0
	file = byHost.ReplaceAllString(file, fmt.Sprint("$", host))
	text := alternative.ReplaceAllStringFunc(file, func(s string) string {
		number++
		return alternative.ReplaceAllString(s, choose(number == changed, "$2", "$1"))
	})
	c, err := parse("vipd.yaml", []byte(text), hostname)
	if err != nil {
		t.Fatal(err)
	}
	members := drift.Host{
		HasAddress:    func(ip netip.Addr) bool { return ip == c.Node.Address.Addr() || ip.IsLoopback() },
		PeerNames:     []string{"vm1", "vm2"},
		PeerAddresses: []netip.Addr{netip.MustParseAddr("192.0.2.4"), netip.MustParseAddr("192.0.2.5")},
	}
	for _, group := range c.All() {
		all = append(all, drift.Side{Host: c.Node.Name, Listing: group.Shared(members)})
	}
	return all
}

// differing returns the keys in which vm1 and vm2 differ without intending it, in all groups.
func differing(t *testing.T, file string, changed int) (keys []string) {
	t.Helper()
	second := listingsOf(t, file, 2, changed)
	for i, first := range listingsOf(t, file, 1, 0) {
		for _, d := range drift.Compare([]drift.Side{first, second[i]}) {
			if !d.Intended {
				keys = append(keys, d.Key)
			}
		}
	}
	return keys
}

func TestComparisonNoticesEveryKeyThatMustAgreeAndNoOther(t *testing.T) {
	if found := differing(t, everyKey, 0); len(found) > 0 {
		t.Fatalf("files that mean the same differ in %q", found)
	}
	var got, want []string
	for i, text := range alternative.FindAllString(byHost.ReplaceAllString(everyKey, "$1"), -1) {
		found := differing(t, everyKey, i+1)
		if len(found) == 0 {
			t.Errorf("%s is not noticed", text)
		}
		for _, key := range found {
			got = append(got, strings.TrimSuffix(declaredName(key), "[]"))
		}
	}
	for _, k := range keys() {
		if k.hosts.rule == mustAgree {
			want = append(want, k.path)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, slices.Compact(got)); diff != "" {
		t.Errorf("-declared +noticed; everyKey needs two values for each key:\n%s", diff)
	}
}

const twoHosts = "node: {name: (vm1|vm2), address: 192.0.2.(4|5)}\n" +
	"vip: {interface: lo, addresses: [192.0.2.20]}\n"

func TestComparisonNamesEachDifferenceOnce(t *testing.T) {
	const group = "groups: {web: {vip: {interface: lo, addresses: [192.0.2.30]}, grace: (1s|2s)}}\n"
	const arguments = "may_differ: [hooks.notify.arguments]"
	const fences = "(hooks: {fence: /bin/a}|fencing: {agent: fence_ipmilan, targets: {vm1: {ip: 10.0.9.1}}})"
	const scripts = "checks: [{name: a, script: /bin/(a|b)}, {name: b, script: /bin/(a|b)}]\n"
	for file, want := range map[string]string{
		"(checks: [{name: web, tcp: 80}]|)":                "checks[web]",
		`checks: [{name: copied, tcp: "192.0.2.4:80"}]`:    "checks[copied].tcp",
		"checks: [{name: a, tcp: 80(, fall: 1|)}]":         "",
		"services: [a]\n" + fences:                         "",
		"services: [(a, b|a)]":                             "services[b.service]",
		"services: [(a, b|b, a)]":                          "services",
		"hooks: {notify: /bin/a (1|2), timeout: (1s|2s)}":  "hooks.notify hooks.timeout",
		"hooks: {notify: /bin/(a|b)}\nmay_differ: [hooks]": "",
		scripts + `(may_differ: ["checks[a]"]|)`:           "checks[b].script",
		"hooks: {notify: /bin/a( 1|)}\n" + arguments:       "",
		"hooks: {notify: /bin/(a|b) 1}\n" + arguments:      "hooks.notify",
		"(hooks: {notify: /bin/a 1}|)\n" + arguments:       "hooks.notify",
		scripts + `may_differ: ["checks[].script"]`:        "",
		group + "may_differ: [grace]":                      "",
		group + "may_differ: [groups.web.grace]":           "",
		group + "may_differ: [groups.other.grace]":         "grace",
		"grace: (1s|2s)\nmay_differ: [groups.web.grace]":   "grace",
	} {
		if got := strings.Join(differing(t, twoHosts+file, 0), " "); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}

func TestWitnessIsComparedOnlyInTheKeysOfTheHost(t *testing.T) {
	const file = "node: {address: 192.0.2.(4|5, witness: true)}\n(vip: {interface: lo, addresses: [192.0.2.20]}|)\n" +
		"(azure: {scheduled_events: true}|)"
	if got := differing(t, file, 0); !slices.Equal(got, []string{"azure.scheduled_events"}) {
		t.Errorf("got %q", got)
	}
}

func TestListingHasNoSecretAndDoesNotDependOnANamedOne(t *testing.T) {
	const file = twoHosts + `
services: [{ocf: "heartbeat:Dummy", params: {passwd: <first|second>, options: "ro,password=<first|second>", a: other}}]
checks: [{name: a, http: {url: "http://127.0.0.1/?other&token=<first|second>"}}]
hooks:
  notify: [/bin/a, other, --password, "<first|second> word", "--auth=<first|second> word"]
  event: [/bin/sh, -c, "curl https://user:<first|second>@example.org --token <first|second>"]
fencing: {agent: fence_ipmilan, params: {password: <first|second>}, targets: {vm2: {ip: 10.0.9.2}}}
`
	listing := string(listingsOf(t, file, 1, 0)[0].Encode())
	if strings.Contains(listing, "first") || strings.Contains(listing, "other") {
		t.Errorf("a secret is in %s", listing)
	}
	for i, text := range alternative.FindAllString(file, -1) {
		if changed := string(listingsOf(t, file, 1, i+1)[0].Encode()); changed != listing {
			t.Errorf("the listing lets a peer guess the secret number %d, %s", i+1, text)
		}
	}
}

func TestMayDifferRefusesAnUnknownKey(t *testing.T) {
	for entry, want := range map[string]string{
		"hooks.notfy":             "did you mean hooks.notify?",
		`"checks[a].intervall"`:   "did you mean checks[].interval?",
		"grace.arguments":         "write a key as `vipd diff` shows it",
		"groups.web":              "write a key as `vipd diff` shows it",
		`"services[a].params.ip"`: "",
	} {
		found := problemsOf(minimalFile + "may_differ: [" + entry + "]\n")
		if (want == "") != (len(found) == 0) || (want != "" && !strings.Contains(found[0].Hint, want)) {
			t.Errorf("%s: got %v, want the hint %q", entry, found, want)
		}
	}
}

func TestRedactHidesTheArgumentsInAChange(t *testing.T) {
	before, _ := parse("vipd.yaml", []byte(minimalFile), hostname)
	after, err := parse("vipd.yaml", []byte(minimalFile+
		"hooks: {master: /bin/a b, notify: /bin/a b hunter2, event: [/bin/sh, -c, 'login hunter2']}"), hostname)
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range Difference(before, after) {
		if text := after.Redact()(change.To); strings.Contains(text, "hunter2") {
			t.Errorf("%s is shown as %s", change.Key, text)
		}
	}
}
