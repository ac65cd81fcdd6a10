package config

import (
	"strings"
	"testing"
	"time"
)

func parseVIP(keys string) (*Config, error) {
	return parse("vipd.yaml", []byte("node: {address: 10.11.12.4}\nvip: {interface: eth0, "+keys+"}\n"), hostname)
}

func TestAnAddressOverridesTrackCarrier(t *testing.T) {
	c, err := parseVIP("track_carrier: false, addresses: [192.0.2.1, {address: 192.0.2.2, track_carrier: true}]")
	if err != nil {
		t.Fatal(err)
	}
	if a := c.VIP.Addresses; !a[0].IgnoreCarrier || a[1].IgnoreCarrier {
		t.Errorf("got %+v", a)
	}
}

func TestDrillProbeIsNotDerivedFromACheck(t *testing.T) {
	for drill, want := range map[string]string{"": "", "drill: {probe: 80}\n": "tcp://192.0.2.1:80"} {
		group := "vip: {interface: eth0, addresses: [192.0.2.1]}\nchecks: [{name: web, tcp: 80}]\n" + drill
		for _, file := range []string{group, "groups:\n  web:\n    " + strings.ReplaceAll(group, "\n", "\n    ")} {
			c, err := parse("vipd.yaml", []byte("node: {address: 10.11.12.4}\n"+file), hostname)
			if err != nil {
				t.Fatal(err)
			}
			if got := c.All()[len(c.Groups)].DrillProbe; got != want {
				t.Errorf("got %q, want %q for\n%s", got, want, file)
			}
		}
	}
}

func TestALinkLocalAddressMayBeOnSeveralInterfaces(t *testing.T) {
	const first = `addresses: [{address: "fe80::1", interface: eth0}`
	one, err := parseVIP(first + "]")
	if err != nil {
		t.Fatal(err)
	}
	two, err := parseVIP(first + `, {address: "fe80::1", interface: eth1}]`)
	if err != nil {
		t.Fatal(err)
	}
	if changes := Difference(one, two); len(changes) != 1 || changes[0].Key != "vip.addresses[fe80::1%eth1]" {
		t.Errorf("changes: %+v", changes)
	}
	if _, err := parseVIP(first + `, {address: "fe80::1", interface: eth0}]`); err == nil {
		t.Error("the same address is accepted twice on one interface")
	}
}

func TestAnnounceRate(t *testing.T) {
	for keys, want := range map[string]int{"": 0, ", announce_rate: 0": 0, ", announce_rate: 10": 10} {
		if c, err := parseVIP("addresses: [192.0.2.1]" + keys); err != nil || c.VIP.AnnounceRate != want {
			t.Errorf("%q: %+v, %v; want %d", keys, c, err, want)
		}
	}
	for keys, want := range map[string]string{"announce_rate: -1": "0 to 100000", "announce: false, announce_rate: 5": "no effect"} {
		if _, err := parseVIP("addresses: [192.0.2.1], " + keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", keys, err, want)
		}
	}
}

func TestAnnounceInterval(t *testing.T) {
	for keys, want := range map[string]time.Duration{"": 3 * time.Second, ", announce_interval: 0s": 0, ", announce_interval: 1m": time.Minute} {
		if c, err := parseVIP("addresses: [192.0.2.1]" + keys); err != nil || c.VIP.AnnounceInterval != want {
			t.Errorf("%q: %+v, %v; want %s", keys, c, err, want)
		}
	}
	for keys, want := range map[string]string{"announce_interval: 10ms": "shorter than 1s", "announce: false, announce_interval: 5s": "no effect"} {
		if _, err := parseVIP("addresses: [192.0.2.1], " + keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", keys, err, want)
		}
	}
}
