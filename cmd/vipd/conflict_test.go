//go:build integration

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

func TestCheckRefusesAnAddressThatIsHereWithoutVipd(t *testing.T) {
	tier.CI(t)
	config := theHost(t)
	d := start(t, config, nil)
	d.answers("init")
	d.answers("leader")
	if got := vipd(t, "check", "--config", config); got.Code != 0 {
		t.Errorf("check while vipd has bound it: %+v", got)
	}
	d.stop()
	ip(t, "route", "add", "local", "42.159.241.0/24", "dev", "lo")
	got := vipd(t, "check", "--config", config)
	if got.Code != control.CodeUsage ||
		!strings.Contains(got.Stderr,
			"this host has the address already, and not from vipd: 42.159.241.126 in the local route 42.159.241.0/24\nhint: only vipd may bind it") {
		t.Errorf("check: %+v", got)
	}
	d = start(t, config, nil)
	d.answers("leader") // all hosts may be alike
}

func TestCheckComparesTheFileWithItsClusterAndWithOtherGroups(t *testing.T) {
	config := theHost(t)
	text, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	good := string(text)
	d := start(t, config, nil)
	d.answers("init")
	ip(t, "address", "add", "10.11.12.9/32", "dev", "lo")
	refused := func(file, text, want string) {
		t.Helper()
		write(t, file, text)
		got := vipd(t, "check", "--config", file)
		if got.Code != control.CodeUsage || !strings.Contains(got.Stderr, want) || !strings.Contains(got.Stderr, "\nhint: ") {
			t.Errorf("check: %+v, want 2 and %q", got, want)
		}
	}
	for _, then := range []func(){d.stop, func() { write(t, config, good) }} { // with the daemon, and from its data
		write(t, config, strings.Replace(good, "detect: 2s", "detect: 3s", 1))
		if got := vipd(t, "check", "--config", config); got.Code != 0 {
			t.Errorf("check with a detect that the cluster ignores: %+v", got)
		}
		refused(config, strings.Replace(good, "10.11.12.4", "10.11.12.9", 1), "node.address is 10.11.12.9:7600, but the cluster knows this host at 10.11.12.4:7600")
		then()
	}

	web := filepath.Join(filepath.Dir(config), "web.yaml")
	const other = "node: {name: vm1, address: %s}\nvip: {interface: lo, addresses: [%s]}\n"
	refused(web, fmt.Sprintf(other, "10.11.12.4", "192.0.2.1"), config+" has the same node.address, 10.11.12.4:7600")
	refused(web, fmt.Sprintf(other, "10.11.12.4:7601", "42.159.241.126"), config+" has the same VIP, 42.159.241.126")
	write(t, web, fmt.Sprintf(other, "10.11.12.4:7601", "192.0.2.1"))
	if got := vipd(t, "check", "--config", web); got.Code != 0 {
		t.Errorf("check of a second instance: %+v", got)
	}
}

// The kernel keeps an IPv6 address without using it if there is no carrier, or if another host has
// the address.
func TestCheckRefusesAnOwnAddressThatIsOfNoUse(t *testing.T) {
	ownNetwork(t)
	config := configured(t, "10.11.12.4", "node: {name: vm1, address: \"fd00::1\"}\nvip: {interface: lo, addresses: [42.159.241.126]}\n")
	ip(t, "link", "add", "eth0", "type", "veth", "peer", "name", "switch")
	ip(t, "address", "add", "fd00::1/64", "dev", "eth0")
	got := vipd(t, "check", "--config", config)
	if got.Code != control.CodeFailed ||
		!strings.Contains(got.Stderr, "cannot assign requested address\nhint: `ip address` shows why") {
		t.Errorf("check while the interface is down: %+v", got)
	}
}

func TestCheckWarnsOfANetworkThatCutsOffThePeers(t *testing.T) {
	ownNetwork(t)
	ip(t, "link", "add", "eth0", "type", "veth", "peer", "name", "switch")
	ip(t, "address", "add", "10.11.12.4/24", "dev", "eth0")
	ip(t, "address", "add", "10.11.12.101/32", "dev", "eth0") // of another instance
	ip(t, "link", "set", "eth0", "up")
	ip(t, "link", "set", "switch", "up")
	const text = "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.100/%d]}\n"
	config := configured(t, "10.11.12.99", "")
	for bits, warned := range map[int]bool{8: true, 23: true, 24: false, 25: false, 32: false} {
		write(t, config, fmt.Sprintf(text, bits))
		got := vipd(t, "check", "--config", config)
		if got.Code != 0 || strings.Contains(got.Stderr, "its own network is 10.11.12.0/24: hosts behind a router") != warned {
			t.Errorf("check of /%d: %+v", bits, got)
		}
	}
}
