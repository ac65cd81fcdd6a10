package readiness

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
	"github.com/vipd/vipd/internal/hostreport"
)

func TestAMemberConnectsOnlyToTheCallerAndTheVIPs(t *testing.T) {
	refuse := func(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
	file := configtest.Serving("", "192.0.2.100/24")
	v := Verifier{File: func() *config.Config { return file }, Dial: refuse, DialService: refuse}
	vip := netip.MustParseAddrPort("192.0.2.100:80")
	caller := netip.MustParseAddrPort("192.0.2.1:7600")
	for name, c := range map[string]struct {
		from    netip.Addr
		to      []netip.AddrPort
		allowed bool
	}{
		"the caller and a VIP": {caller.Addr(), []netip.AddrPort{caller, vip}, true},
		"another machine":      {caller.Addr(), []netip.AddrPort{vip, netip.MustParseAddrPort("192.0.2.3:7600")}, false},
		"too many ports":       {caller.Addr(), slices.Repeat([]netip.AddrPort{vip}, hostreport.MaxTargets+1), false},
		"for no member":        {netip.Addr{}, []netip.AddrPort{vip}, false},
	} {
		got, err := v.connectFor(t.Context(), c.from, c.to)
		if (err == nil) != c.allowed || (c.allowed && len(got) != len(c.to)) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
