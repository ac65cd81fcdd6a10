package election

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/hostreport"
)

// pretender is a [Verifier] that connects to nothing.
type pretender struct{ vip netip.Addr }

func (pretender) Answer(string, hostreport.Message) hostreport.Message { return hostreport.Message{} }

func (p pretender) IsVIP(ip netip.Addr) bool { return ip == p.vip }

func (pretender) Connect(_ context.Context, to []netip.AddrPort) []hostreport.Outcome {
	return slices.Repeat([]hostreport.Outcome{hostreport.Connected}, len(to))
}

func TestConnectFromIsLimitedToTheCallerAndTheVIPs(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		defer func() {
			for _, h := range hosts {
				h.stopAll()
			}
		}()
		caller, asked, third := hosts[0].node, hosts[1].node, hosts[2].node
		vip := netip.MustParseAddrPort("192.0.2.100:80")
		handlers := *asked.handlers.Load()
		handlers.Verifier = pretender{vip.Addr()}
		asked.handlers.Store(&handlers)
		for name, c := range map[string]struct {
			to      []netip.AddrPort
			allowed bool
		}{
			"the caller and a VIP": {[]netip.AddrPort{caller.group.Address, vip}, true},
			"a third member":       {[]netip.AddrPort{vip, third.group.Address}, false},
			"the asked member":     {[]netip.AddrPort{asked.group.Address}, false},
			"too many ports":       {slices.Repeat([]netip.AddrPort{vip}, hostreport.MaxTargets+1), false},
		} {
			if got, err := caller.ConnectFrom(t.Context(), string(asked.group.Self), c.to); (err == nil) != c.allowed || c.allowed && len(got) != len(c.to) {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		}
	})
}
