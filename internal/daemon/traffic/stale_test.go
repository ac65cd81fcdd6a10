package traffic

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

type emptyNetwork struct{ lan.Network }

func (emptyNetwork) Neighbours(string, bool) []lan.Neighbour { return nil }

func TestANeighbourIsStaleIfItKeepsSendingOnlyToAStandby(t *testing.T) {
	mac := net.HardwareAddr{2, 0, 0, 0, 0, 9}
	for name, c := range map[string]struct {
		sendsFor    time.Duration
		holderHears bool
		holderFails error
		isMember    bool
		namedUntil  time.Duration // 0 for never
	}{
		"it keeps sending":          {sendsFor: time.Hour, namedUntil: 3 * time.Minute},
		"its entry expires":         {sendsFor: 20 * time.Second, namedUntil: 65 * time.Second},
		"a few packets":             {sendsFor: 4 * time.Second},
		"it tries all hosts":        {sendsFor: time.Hour, holderHears: true},
		"the holder does not reply": {sendsFor: time.Hour, holderFails: errors.New("no such call")},
		"a member":                  {sendsFor: time.Hour, isMember: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			moved := time.Now()
			s := cluster.Status{ID: "vm1", Term: 2, Leader: cluster.Member{ID: "vm2", Name: "vm2", Able: true}}
			if c.isMember {
				s.Members = []cluster.MemberStatus{{Reach: cluster.Reach{MACs: []string{mac.String()}}}}
			}
			w := &StaleNeighbours{
				VIPs: func() vip.Config {
					return vip.Config{Announce: true, Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("192.0.2.9/32"), Interface: "eth0"}}}
				},
				Status:  func() cluster.Status { return s },
				Dropped: func() uint64 { return uint64(min(time.Since(moved), c.sendsFor)) },
				Links:   emptyNetwork{},
				AwaitSender: func(ctx context.Context, from lan.Senders) (net.HardwareAddr, error) {
					if time.Since(moved) < c.sendsFor && !slices.Contains(from.Except, mac.String()) {
						return mac, nil
					}
					<-ctx.Done()
					return nil, nil
				},
				AskHolder: func(ctx context.Context, _ string, _ Neighbour) (bool, error) {
					wait.Sleep(ctx, listenTime)
					return c.holderHears, c.holderFails
				},
			}
			go func() { _ = w.run(t.Context()) }()
			var last time.Duration
			for range 36 {
				time.Sleep(5 * time.Second)
				if found := w.diagnose(s); len(found) == 1 && found[0].Subject == mac.String() {
					last = time.Since(moved)
				}
			}
			if last != c.namedUntil {
				t.Errorf("%s: named until %v, want %v", name, last, c.namedUntil)
			}
		})
	}
}
