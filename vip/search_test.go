//go:build integration

package vip

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"go.uber.org/zap"
)

// The gate finds IPv4 addresses by a binary search.
func TestAClosedGateDropsExactlyItsAddressesHoweverMany(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{8, 9, 17, 1000} {
		var vips []string
		for range n {
			vips = append(vips, netip.AddrFrom4([4]byte{byte(1 + random.IntN(223)), byte(random.Uint32()), byte(random.Uint32()), byte(random.Uint32())}).String())
		}
		cfg := testConfig(vips...)
		cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(addrA), Port: 7600}
		var g *Gate
		must(t, withUnitCapabilities(func() (err error) {
			if g, err = load(cfg, zap.NewNop()); err != nil {
				return err
			}
			return g.relay.try(false)
		}))
		for _, a := range addresses(cfg) {
			for _, source := range []netip.Addr{a.Prev(), a, a.Next()} {
				verdict, _, err := g.pairs[0].programs[egress].Test(append(ipFrame(source, netip.MustParseAddr(addrB)), make([]byte, 32)...))
				must(t, err)
				if dropped := verdict == uint32(drop); dropped != slices.Contains(vips, source.String()) {
					t.Errorf("%d addresses: a packet from %s is dropped: %t", n, source, dropped)
				}
			}
		}
		g.discard()
	}
}
