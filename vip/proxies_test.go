package vip

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestControlAddressesAreSpreadOverTheHostsOfTheSubnet(t *testing.T) {
	for subnet, want := range map[string]string{
		"10.0.0.0/24":    "[10.0.0.23 10.0.0.65 10.0.0.107 10.0.0.149 10.0.0.191 10.0.0.233]",
		"10.0.0.0/29":    "[10.0.0.1 10.0.0.3 10.0.0.4 10.0.0.5 10.0.0.6 10.0.0.0]",
		"10.0.0.2/31":    "[]",
		"2001:db8::/125": "[2001:db8::1 2001:db8::2 2001:db8::3 2001:db8::4 2001:db8::5 2001:db8::6 2001:db8::]",
	} {
		if got := fmt.Sprint(controlAddresses(netip.MustParsePrefix(subnet), []netip.Addr{netip.MustParseAddr("10.0.0.2")})); got != want {
			t.Errorf("%s: %s, want %s", subnet, got, want)
		}
	}
}

func TestProxyClaimsMostControlsAndLeavesNoneUnclaimed(t *testing.T) {
	for claims, want := range map[string]string{ // who claims each control
		"p p p p p p":   "[p]",
		"p p hp p h p":  "[p]",
		"p p p h h h":   "[p h]",
		"a a b b c c":   "[]",
		"m m m m m -":   "[]",
		"- m - m m - -": "[]",
		"m":             "[]",
	} {
		var controls []netip.Addr
		var replies []Owner
		for i, macs := range strings.Fields(claims) {
			controls = append(controls, netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
			for _, mac := range []byte(strings.Trim(macs, "-")) {
				replies = append(replies, Owner{Addr: controls[i], MAC: []byte{mac}})
			}
		}
		if got := fmt.Sprint(claimAll(replies, controls)); got != want {
			t.Errorf("%s: the proxies are %s, want %s", claims, got, want)
		}
	}
}
