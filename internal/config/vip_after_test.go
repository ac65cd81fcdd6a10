package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestVIPAfterIsTheFullNameOfAnItem(t *testing.T) {
	const items = " [srv.mount, nfs-server, php8.2-fpm, {ocf: a:b, name: data}, {ocf: a:share}, data.service]\nvip_after: "
	for name, want := range map[string]string{
		"nfs-server": "nfs-server.service", "nfs-server.service": "nfs-server.service", "srv.mount": "srv.mount",
		"php8.2-fpm": "php8.2-fpm.service", "share": "share", "data": "data", "data.service": "data.service",
	} {
		if c, err := withItems(items + name); err != nil || c.VIPAfter != want {
			t.Errorf("%s: want %s, got %v, %v", name, want, c, err)
		}
	}
}

func TestVIPAfterIsRefusedWithPlaceAndRemedy(t *testing.T) {
	const node, vip = "node: {address: 10.11.12.4}\n", "vip: {interface: eth0, addresses: [192.0.2.10]}\n"
	for _, test := range []struct{ file, message, hint string }{
		{vip + "vip_after: nfs-sever\nservices: [nfs-server]", `:3:12: vip_after: "nfs-sever" is not in services`, "did you mean nfs-server.service?"},
		{vip + "vip_after: srv\nservices: [srv.mount]", "is not in services", "did you mean srv.mount?"},
		{vip + "vip_after: elsewhere\nservices: [a, b]", "is not in services", "a.service, b.service"},
		{vip + "vip_after: a", "vip_after: has no effect without services", "services"},
		{"vip: {addresses: none}\nvip_after: a\nservices: [a]", "vip_after: has no effect with addresses: none", "remove vip_after"},
		{
			vip + "vip_after: a\nservices: [a]\nhooks: {notify: /n, stop_last: true}",
			":3:12: vip_after: cannot be used together with hooks.stop_last",
			"remove stop_last",
		},
		{vip + "services: [a]\ngroups: {b: {vip: {interface: eth0, addresses: [192.0.2.11]}, services: [b], vip_after: a}}", "groups.b.vip_after: ", "b.service"},
	} {
		_, err := parse("vipd.yaml", []byte(node+test.file), hostname)
		if message, hint, _ := strings.Cut(fmt.Sprint(err), "hint: "); !strings.Contains(message, test.message) || !strings.Contains(hint, test.hint) {
			t.Errorf("%s\ngot %v", test.file, err)
		}
	}
}

func TestVIPAfterIsNotInheritedAndChangesByReload(t *testing.T) {
	const file = "node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\nservices: [a]\n" +
		"groups:\n  b:\n    vip: {interface: eth0, addresses: [192.0.2.11]}\n    services: [b]\n"
	for added, want := range map[string]Change{
		"vip_after: a":     {Key: "vip_after", To: "a.service"},
		"    vip_after: b": {Key: "groups.b.vip_after", To: "b.service"},
	} {
		if got := Difference(parsed(t, file), parsed(t, file+added)); len(got) != 1 || got[0] != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
