//go:build integration

package lab

import (
	"encoding/json"
	"net/netip"
	"slices"
	"testing"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// The faults begin together, since each takes a round of verification to show.
func TestReadinessShowsFirewallsThatTheHolderDoesNotNotice(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{Floating: netip.MustParseAddr("10.11.12.200")})
	for _, h := range l.Hosts {
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: "drill: {probe: 80}"}); err != nil {
			t.Fatal(err)
		}
		sayName(t, h)
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allSay := func(state string, codes ...diag.Code) {
		t.Helper()
		for _, h := range l.Hosts {
			var s control.Status
			err := WaitFor(long, func() (bool, error) {
				r, err := h.Vipd(t.Context(), "status", "-o", "json")
				if s = (control.Status{}); err != nil || json.Unmarshal([]byte(r.Stdout), &s) != nil {
					return false, err
				}
				var got []diag.Code
				for _, d := range s.Diagnostics {
					got = append(got, d.Code)
				}
				return s.Failover != nil && s.Failover.State == state && slices.Equal(slices.Sorted(slices.Values(got)), codes), nil
			})
			if err != nil {
				t.Fatalf("%s: %v: failover %+v, warnings %q", h, err, s.Failover, s.Warnings)
			}
		}
	}
	allSay(control.FailoverReady)
	holder, err := l.Agreed(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	a, b := l.Others(holder)[0], l.Others(holder)[1]
	nft := func(h *Host, rules string) {
		t.Helper()
		if _, err := h.Run(t.Context(), "nft", rules); err != nil {
			t.Fatal(err)
		}
	}
	nft(a, "table ip fault { chain in { type filter hook input priority 0; tcp dport 80 drop; ip saddr "+b.Address.String()+" drop; }; }")
	allSay(control.FailoverNotReady, diag.CodePeerLinkBlocked, diag.CodePeerLinkBlocked, diag.CodeServicePortBlocked)
}
