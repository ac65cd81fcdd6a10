//go:build integration

package vip

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"go.uber.org/zap"

	"github.com/vipd/vipd/vip/bpf"
)

// BenchmarkPrograms reports the time that each program takes for a packet, as the kernel measures
// it (BPF_PROG_TEST_RUN). The programs are loaded with the unit's capabilities, so they include the
// speculation barriers that the verifier inserts for such a process. test/bench reads the names.
func BenchmarkPrograms(b *testing.B) {
	for _, n := range []int{1, 1000} {
		vips := []string{float6}
		for i := range n - 1 {
			vips = append(vips, netip.AddrFrom4([4]byte{198, 18, byte(i / 250), byte(1 + i%250)}).String())
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkPrograms(b, testConfig(append(vips, float4)...)) })
	}
}

func benchmarkPrograms(b *testing.B, cfg Config) {
	cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(addrA), Port: 7600, Valid: time.Hour}
	var g *Gate
	if err := withUnitCapabilities(func() (err error) {
		if g, err = load(cfg, zap.NewNop()); err != nil {
			return err
		}
		return g.relay.try(false)
	}); err != nil {
		b.Fatal(err)
	}
	defer g.discard()
	empty, err := bpf.Load("vipd_empty", bpf.Exit(bpf.Pass)) // shows the cost of calling and timing a program
	if err != nil {
		b.Fatal(err)
	}
	defer empty.Close()
	g.SetDeadline(Boottime() + time.Hour.Nanoseconds())
	for _, c := range []struct {
		name     string
		program  *ebpf.Program
		src, dst string
	}{
		{"empty/other4", empty, addrB, addrA},
		{"gate/other4", g.pairs[0].programs[ingress], addrB, addrA},
		{"gate/vip4", g.pairs[0].programs[ingress], addrB, float4},
		{"gate/other6", g.pairs[0].programs[ingress], addrB6, addrA6},
		{"gate/vip6", g.pairs[0].programs[ingress], addrB6, float6},
		{"relay/other4", g.relay.loaded[bpf.ToUplink], addrA, addrB},
		{"relay/vip4", g.relay.loaded[bpf.ToUplink], float4, addrB},
	} {
		b.Run(c.name, func(b *testing.B) {
			frame := append(ipFrame(netip.MustParseAddr(c.src), netip.MustParseAddr(c.dst)), make([]byte, 32)...)
			_, each, err := c.program.Benchmark(frame, b.N, b.ResetTimer)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(each.Nanoseconds()), "ns/op")
		})
	}
}
