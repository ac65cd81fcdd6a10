package pair

import (
	"net/netip"
	"testing"
	"time"
)

func TestOutbidsPrefersTheHostThatServed(t *testing.T) {
	web := []string{"web"}
	ranked := []Standing{ // the best first
		{Holds: web, Healthy: web, Tenure: time.Minute},
		{Holds: web, Healthy: web, Tenure: time.Second},
		{Holds: web, Healthy: []string{"db"}, Tenure: time.Hour},
		{Holds: web, Healthy: web, Tenure: 2 * time.Hour, CutOff: true},
		{Healthy: web, Tenure: 3 * time.Hour},
	}
	for _, mode := range Modes() {
		l := Ledger{Voter: mode.VoterID("1")}
		for i, own := range ranked {
			for j, peer := range ranked {
				want := i < j && (mode == Available || len(peer.Holds) == 0)
				if got := l.Outbids(own, peer); got != want {
					t.Errorf("in the mode %s, %+v outbids %+v: %t", mode, own, peer, got)
				}
			}
		}
	}
}

func TestOutbidsAcceptsTheDecisionOfAPeerThatStillHolds(t *testing.T) {
	l := Ledger{Voter: Available.VoterID("1"), Takeover: Takeover{Term: 7}}
	own := Standing{Holds: []string{""}, Tenure: time.Hour}
	for _, c := range []struct {
		peer Standing
		want bool
	}{
		{Standing{Holds: own.Holds, Outbid: 7}, false},
		{Standing{Holds: own.Holds, Outbid: 5}, true},
		{Standing{Outbid: 7}, true},
	} {
		if got := l.Outbids(own, c.peer); got != c.want {
			t.Errorf("outbids %+v: %t", c.peer, got)
		}
	}
}

func TestSightsDifferInEachField(t *testing.T) {
	ip := netip.MustParseAddr("10.0.0.9")
	all := []Sight{
		{},
		{Rank: Rank{Name: "vm1"}},
		{Unsure: true},
		{CutOff: true},
		{Blind: []string{""}},
		{Misses: map[netip.Addr]netip.Addr{ip: ip.Next()}},
		{LastAnswer: time.Unix(1, 0)},
		{ServicePorts: map[netip.Addr]uint16{ip: 80}},
		{References: map[netip.Addr][]netip.Addr{ip: {ip.Next()}}},
		{Bids: map[string]Bid{"": {Priority: 100}}},
	}
	for i, a := range all {
		for j, b := range all {
			if a.Equal(b) != (i == j) {
				t.Errorf("%+v equals %+v: %t", a, b, a.Equal(b))
			}
		}
	}
}
