package vip

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestLabelsAreReadAsTheyAreWritten(t *testing.T) {
	cfg := testConfig(float4, float6)
	cfg.Instance = "/" + strings.Repeat("a b,c", 21) // as long as can be
	for range 5 {
		cfg.Addresses = slices.Concat(cfg.Addresses, cfg.Addresses)
	}
	var addrs []netip.Addr
	for _, l := range labels(cfg) {
		if n := len(l.String()); n >= filterNameSize {
			t.Errorf("%d bytes: %s", n, l)
		}
		got, ok := readLabel(l.String())
		if !ok || got.instance != cfg.Instance {
			t.Errorf("%q was read as %+v, %t", l, got, ok)
		}
		addrs = append(addrs, got.addrs...)
	}
	if !slices.Equal(addrs, addresses(cfg)) {
		t.Errorf("addresses: %v", addrs)
	}
	for _, foreign := range []string{
		"", "vipd_fence", "vipd_fence /run/vipd.sock", "vipd_fence 192.0.2.1, /run/vipd.sock",
		"vipd_fence x /y", "other 192.0.2.1 /y",
	} {
		if l, ok := readLabel(foreign); ok {
			t.Errorf("%q was read as %+v", foreign, l)
		}
	}
}
