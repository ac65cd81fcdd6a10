//go:build integration

package vip

import (
	"slices"
	"testing"
)

func TestCopiesOfOtherProgramsStayUnlessTheHostWouldAnswer(t *testing.T) {
	hidden := []string{float4 + "/32 on kube-ipvs0", float4 + "/32 on lo", float6 + "/128 on lo"}
	all := slices.Concat([]string{float4 + "/32 on br0"}, hidden)
	clearAll := func(b *Binder) error {
		_, err := Clear(b.Config())
		return err
	}
	for _, c := range []struct {
		name, arpIgnore string
		unbind          func(*Binder) error
		want            []string
	}{
		{"behind a gate", "0", (*Binder).UnbindGated, all},
		{"before the gate goes", "0", (*Binder).UnbindUngated, hidden[2:]},
		{"before the gate goes, with strict ARP", "1", (*Binder).UnbindUngated, hidden},
		{"with the gate, with strict ARP", "1", clearAll, hidden},
		{"with a broken gate", "1", (*Binder).Unbind, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, _ := neighbours(t)
			a.sysctl("ipv4/conf/all/arp_ignore", c.arpIgnore)
			a.sysctl("ipv4/conf/eth0/arp_ignore", "0")
			a.ip("link add kube-ipvs0 arp off type bridge")
			a.ip("link add br0 up type bridge")
			for _, link := range []string{"kube-ipvs0", "lo", "br0"} {
				a.ip("address add " + float4 + "/32 dev " + link)
			}
			a.ip("address add " + float6 + "/128 dev lo")
			a.ip("address add " + float4 + "/24 dev eth0")
			earlier := testConfig(float6)
			earlier.Addresses[0].Interface = "br0"
			a.bind(earlier)
			b := NewBinder(testConfig(float4, float6))
			a.in(func() {
				must(t, b.Bind(longLifetime))
				must(t, c.unbind(b))
				left, err := b.Present()
				must(t, err)
				slices.Sort(left)
				if !slices.Equal(left, c.want) {
					t.Errorf("left are %q, want %q", left, c.want)
				}
			})
		})
	}
}
