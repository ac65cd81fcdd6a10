package netcheck

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/readiness"
)

func TestServicePortTriesAClosedPortRarelyAndNoticesItsOpening(t *testing.T) {
	for responds, verdict := range map[bool]readiness.Evidence{true: readiness.No, false: ""} {
		synctest.Test(t, func(t *testing.T) {
			opens := time.Now().Add(10 * time.Minute)
			ctx, cancel := context.WithDeadline(t.Context(), opens.Add(closedInterval+2*readiness.Interval))
			defer cancel()
			var p ServicePort
			time.AfterFunc(time.Until(opens), func() {
				if _, passes := p.Result(); passes["2"] != verdict {
					t.Errorf("a closed port: %q", passes["2"])
				}
			})
			attempts := 0
			p.Run(ctx, PortConfig{
				Service: func() string { return "tcp://192.0.2.100:80" },
				Status: func() cluster.Status {
					return cluster.Status{ID: "1", Members: []cluster.MemberStatus{{Member: cluster.Member{ID: "2", Address: "192.0.2.2:7600"}}}}
				},
				Connect: func(context.Context, []netip.AddrPort) []readiness.Outcome {
					if time.Now().After(opens) {
						return []readiness.Outcome{readiness.Refused}
					}
					attempts++
					return []readiness.Outcome{readiness.Dropped}
				},
				Responds: func(context.Context, string) bool { return responds },
			})
			if _, passes := p.Result(); passes["2"] != readiness.Yes || attempts > 21 {
				t.Errorf("%d attempts in ten minutes, and then the open port: %q", attempts, passes["2"])
			}
		})
	}
}
