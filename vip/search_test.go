//go:build integration

package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip/bpf"
)

// addressLists are generators for the kinds of lists that the search treats differently.
var addressLists = []struct {
	name string
	most int // about as many as a file may have, or as fit into a program
	next func(*rand.Rand) netip.Addr
}{
	{"IPv4", 3000, randomIPv4},
	{"IPv6 in one network", 2000, func(r *rand.Rand) netip.Addr { return fromHalves(0x20010db8<<32, r.Uint64()) }},
	{"IPv6 in many networks", 1300, func(r *rand.Rand) netip.Addr { return fromHalves(0x2001<<48|r.Uint64()>>16, 1) }},
	{"both families with shared halves", 1000, func(r *rand.Rand) netip.Addr {
		if r.IntN(3) == 0 {
			return randomIPv4(r)
		}
		return fromHalves(0x20010db8<<32|r.Uint64N(32)<<3, r.Uint64N(256))
	}},
}

func randomIPv4(r *rand.Rand) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(1 + r.IntN(223)), byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32())})
}

func fromHalves(first, second uint64) netip.Addr {
	return netip.AddrFrom16([16]byte(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, first), second)))
}

// The gate and the relay find addresses by a binary search. This compares them with a plain lookup,
// for every VIP and for near misses: its neighbours, a flipped bit, another address of its kind.
func TestProgramsFindExactlyTheirAddressesHoweverMany(t *testing.T) {
	tier.CI(t)
	for _, list := range addressLists {
		for _, n := range []int{1, 8, 9, 17, list.most} {
			t.Run(fmt.Sprint(list.name, "/", n), func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, uint64(n)))
				var vips []string
				for range n {
					vips = append(vips, list.next(random).String())
				}
				g := loadedWithRelay(t, vips)
				addrs := addresses(g.cfg)
				isVIP := among(addrs)
				for i, a := range addrs {
					checkVerdicts(t, g, a, true)
					if i >= 200 {
						continue
					}
					flipped := a.AsSlice()
					flipped[random.IntN(len(flipped))] ^= 1 << random.IntN(8)
					similar, _ := netip.AddrFromSlice(flipped)
					for _, probe := range []netip.Addr{a.Prev(), a.Next(), similar, list.next(random)} {
						checkVerdicts(t, g, probe, isVIP(probe))
					}
				}
			})
		}
	}
}

// loadedWithRelay loads a closed gate with the unit's capabilities. Its relay knows a holder.
func loadedWithRelay(t *testing.T, vips []string) (g *Gate) {
	t.Helper()
	cfg := testConfig(vips...)
	cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(addrA), Port: 7600}
	must(t, withUnitCapabilities(func() (err error) {
		if g, err = load(cfg, zap.NewNop()); err != nil {
			return err
		}
		return g.relay.try(false)
	}))
	t.Cleanup(g.discard)
	g.page.Until.Store(Boottime() + time.Hour.Nanoseconds())
	return g
}

// checkVerdicts checks that the programs pass packets with an address unless it is a VIP.
func checkVerdicts(t *testing.T, g *Gate, a netip.Addr, isVIP bool) {
	t.Helper()
	peer := netip.MustParseAddr(addrB)
	if a.Is6() {
		peer = netip.MustParseAddr(addrB6)
	}
	from, to := append(ipFrame(a, peer), make([]byte, 32)...), append(ipFrame(peer, a), make([]byte, 32)...)
	for _, c := range []struct {
		name    string
		program *ebpf.Program
		frame   []byte
		forVIP  netlink.TcAct
	}{
		{"egress, from", g.pairs[0].programs[egress], from, bpf.Drop},
		{"ingress, to", g.pairs[0].programs[ingress], to, netlink.TC_ACT_REDIRECT},
		{"relay, to", g.relay.loaded[bpf.ToUplink], to, netlink.TC_ACT_REDIRECT},
	} {
		want := bpf.Pass
		if isVIP {
			want = c.forVIP
		}
		got, _, err := c.program.Test(c.frame)
		for attempt := 0; got == 0 && err == nil && attempt < 10; attempt++ { // as in [Gate.run]
			got, _, err = c.program.Test(c.frame)
		}
		must(t, err)
		if got != uint32(want) {
			t.Fatalf("%s %s: verdict %d, want %d", c.name, a, int32(got), want)
		}
	}
}

// A jump has 16 bits. A longer one would be cut off, and might land anywhere in the program.
func TestAGroupThatExceedsAProgramIsRefused(t *testing.T) {
	var vips []string
	for i := range uint64(2000) {
		vips = append(vips, fromHalves(0x20010db8<<32|i, 1).String())
	}
	g, err := load(testConfig(vips...), zap.NewNop())
	if err == nil {
		g.discard()
	}
	if !errors.Is(err, bpf.ErrTooManyVIPs) || !strings.Contains(hint.Of(err), "groups") {
		t.Errorf("error %v, hint %q", err, hint.Of(err))
	}
}
