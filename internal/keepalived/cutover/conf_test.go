package cutover

import (
	"fmt"
	"net/netip"
	"os"
	"testing"
	"testing/fstest"
)

func addresses(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddr(text))
	}
	return all
}

func TestConfIsReadWithIncludesAndWithoutComments(t *testing.T) {
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"etc/keepalived.conf": {Data: []byte(`global_defs {
    nftables own # the table
    ! vrrp_strict
    vrrp_mcast_group4 224.0.0.81
}
include conf.d/*.conf
include /etc/missing.conf
`)},
		"etc/conf.d/a.conf": {Data: []byte(`vrrp_instance a {
    no_accept
    unicast_peer { 10.11.12.4
        10.11.12.5 min_ttl 2
        # 10.11.12.6
    }
    virtual_ipaddress {
        10.11.12.20/24 brd 10.11.12.255 dev eth0
    }
    virtual_ipaddress_excluded { 2001:DB8::20/64 }
}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range [][2]string{{root, "/etc/keepalived.conf"}, {"/", root + "/etc/keepalived.conf"}} {
		c, err := ReadConf(at[0], at[1])
		got := fmt.Sprintln(err, c.HasVRRP(), c.VIPs(), c.Peers(addresses("10.11.12.4")), c.Table(), c.DropKeyword(),
			c.multicastGroups(),
			c.Names(addresses("2001:db8::20")), c.Names(addresses("10.11.12.2", "10.11.12.6")))
		const want = "<nil> true [10.11.12.20 2001:db8::20] [10.11.12.5] own no_accept " +
			"[224.0.0.18 ff02::12 224.0.0.81] true false\n"
		if got != want {
			t.Errorf("in %s:\n%swant\n%s", at[0], got, want)
		}
	}
	if table := Conf("nftables\nnftables_priority 1\n").Table(); table != "keepalived" {
		t.Errorf("the default table is %q", table)
	}
}

func TestConfTakesNoArgumentForAKeyword(t *testing.T) {
	const scripts = `notify_master "/etc/init.d/nftables reload"
notify "/usr/local/bin/log no_accept mcast_dst_ip 224.0.0.99"
`
	for text, want := range map[string]string{
		scripts:                                  "keepalived",
		scripts + "global_defs { nftables own }": "own",
		scripts + "global_defs {\n\t@vm1 nftables \"own\"\n}": "own",
	} {
		c := Conf(text)
		if c.Table() != want || c.DropKeyword() != "" || len(c.multicastGroups()) != 2 {
			t.Errorf("table %q, keyword %q, groups %v in\n%s", c.Table(), c.DropKeyword(), c.multicastGroups(), text)
		}
	}
}
