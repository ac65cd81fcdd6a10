package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestPairModesRefuseWhatBreaksTheirPromise(t *testing.T) {
	const (
		node  = "node: {address: 10.0.0.1}\n"
		plain = node + "vip: {interface: eth0, addresses: [10.0.0.100/24]}\n"
		agent = "fencing: {agent: fence_ipmilan, targets: {host: {ip: 10.0.9.1}}}\n"
		group = "groups:\n  db: {vip: {interface: eth0, addresses: [10.0.0.101/24]}%s}\n"
	)
	for _, c := range []struct {
		mode, file string
		want       []string // the line and the key of each problem
	}{
		{"confirm", plain, nil},
		{"confirm", plain + agent + "services: [srv.mount]\n", nil},
		{"confirm", "node: {address: 10.0.0.1, witness: true}\n", []string{"1 node.witness"}},
		{"fence", plain + agent, nil},
		{"fence", plain, []string{"2 vip"}},
		{"fence", plain + "fencing: {watchdog: /dev/watchdog}\n", []string{"2 vip"}},
		{"fence", plain + agent + fmt.Sprintf(group, ""), []string{"5 groups.db.vip"}},
		{"fence", plain + agent + "hooks: {fence_failure: proceed}\n", []string{"4 hooks.fence_failure"}},
		{"available", plain + "services: [apache2]\nhooks: {notify: /bin/true}\n", nil},
		{"available", plain + agent, []string{"3 fencing.agent"}},
		{"available", plain + "fencing: {watchdog: /dev/watchdog}\n", []string{"3 fencing.watchdog"}},
		{"available", plain + "hooks: {notify: /bin/true, fence: /bin/true}\n", []string{"3 hooks.fence"}},
		{"available", plain + "services: [apache2]\nvip_after: apache2\n", []string{"4 vip_after"}},
		{"available", node + fmt.Sprintf(group, ", services: [a, srv.mount]"), []string{"3 groups.db.services[1]"}},
		{"both", plain, []string{"3 witness.url"}},
	} {
		_, err := parse("vipd.yaml", []byte(c.file+"witness: {url: \"pair://"+c.mode+"\"}\n"), "host")
		var got []string
		if all, ok := errors.AsType[*Errors](err); ok {
			for _, p := range all.Problems {
				key, _, _ := strings.Cut(p.Message, ":")
				got = append(got, fmt.Sprint(p.Line, " ", key))
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("in the mode %s,\n%shas the problems %q, want %q:\n%v", c.mode, c.file, got, c.want, err)
		}
	}
}

func TestCheckPairNeedsNoFile(t *testing.T) {
	c := &Config{NoAddress: true, VIPAfter: "a.service"}
	for mode, refused := range map[string]bool{"": false, "confirm": false, "fence": true, "available": true} {
		if err := c.CheckPair(mode); (err != nil) != refused {
			t.Errorf("CheckPair(%q) = %v", mode, err)
		}
	}
}
