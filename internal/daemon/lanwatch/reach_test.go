package lanwatch

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

const holderMAC, otherMAC = "02:00:00:00:00:01", "12:34:56:78:9a:bc"

// segment is what the standby vm2 sees while vm1 holds.
type segment struct {
	answers     []string // hardware addresses
	neighbours  []string
	holderMACs  []string
	noCarrier   bool
	otherSubnet bool
	starting    bool
	cutOff      bool
	noGateway   bool
	service     string
	serviceErr  error
	reported    cluster.Reach
	segments    []hostreport.Segment
}

func (n *segment) status() cluster.Status {
	vm1 := cluster.Member{ID: "1", Name: "vm1", Addresses: []string{testVIP.Prefix.String()}, Reach: cluster.Reach{MACs: n.holderMACs}}
	s := cluster.Status{
		ID: "2", Term: 3, Detect: detect, Leader: vm1, Holding: &cluster.Holding{Held: true},
		Members: []cluster.MemberStatus{{Member: vm1}, {ID: "2", Name: "vm2", Reach: n.reported}},
	}
	if n.starting {
		s.Holding.Starting = time.Second
	}
	return s
}

func (n *segment) check() *Reach {
	return &Reach{
		Targets: func() ([]vip.Address, string) { return []vip.Address{testVIP}, n.service },
		Status:  n.status, Ask: func(context.Context) cluster.Status { return n.status() },
		Report: func(r cluster.Reach) { n.reported = r }, Log: zap.NewNop(), shared: make(map[vip.Address]bool),
		Segments: func(s []hostreport.Segment) { n.segments = s }, absent: make(map[vip.Address]absence),
		Outside:  &Outside{Once: func(context.Context, health.Probe) error { return n.serviceErr }},
		IsCutOff: func() bool { return n.cutOff },
		Network: Network{
			MissesGateway: func(vip.Address) bool { return n.noGateway },
			OwnSubnet:     func(vip.Address) bool { return !n.otherSubnet },
			Stations: func() ([]vip.Station, error) {
				return []vip.Station{{Interface: "eth0", Carrier: !n.noCarrier}}, nil
			},
			InSubnet:   func(vip.Address) bool { return !n.otherSubnet },
			Neighbours: func(string) ([]string, error) { return n.neighbours, nil },
			Resolve: func([]vip.Address, func([]vip.Owner) bool) (found []vip.Owner, _ error) {
				for _, text := range n.answers {
					mac, _ := net.ParseMAC(text)
					found = append(found, vip.Owner{Addr: testVIP.Prefix.Addr(), Interface: "eth0", MAC: mac})
				}
				return found, nil
			},
		},
	}
}

func TestTheEndToEndCheckReportsOnlyWhatItCanJudge(t *testing.T) {
	refused := errors.New("connection refused")
	for name, c := range map[string]struct {
		workedBefore bool
		change       func(*segment)
		want         string
	}{
		"all is well":                {true, func(*segment) {}, ""},
		"no answer any more":         {true, func(n *segment) { n.answers = nil }, "vm1 holds, but is unreachable from vm2: 192.0.2.100 does not answer on eth0"},
		"another host answers":       {true, func(n *segment) { n.answers = []string{otherMAC} }, "from " + otherMAC + ", which is not the holder"},
		"a neighbour never answered": {false, func(n *segment) { n.answers, n.neighbours = nil, []string{holderMAC} }, "does not answer"},
		"the service fails":          {true, func(n *segment) { n.service, n.serviceErr = "tcp://192.0.2.100:80", refused }, "drill.probe fails on 192.0.2.100"},
		"the service starts":         {true, func(n *segment) { n.service, n.serviceErr, n.starting = "tcp://192.0.2.100:80", refused, true }, ""},
		"behind a router":            {false, func(n *segment) { n.answers, n.service, n.serviceErr = nil, "tcp://192.0.2.100:80", refused }, ""},
		"a cloud answers for all":    {false, func(n *segment) { n.answers, n.neighbours = []string{otherMAC}, []string{otherMAC} }, ""},
		"the probe would be routed":  {true, func(n *segment) { n.service, n.serviceErr, n.otherSubnet = "tcp://192.0.2.100:80", refused, true }, ""},
		"a routed VIP":               {false, func(n *segment) { n.answers, n.neighbours, n.otherSubnet = nil, []string{holderMAC}, true }, ""},
		"this host has no carrier":   {true, func(n *segment) { n.answers, n.noCarrier = nil, true }, ""},
		"this host is cut off":       {true, func(n *segment) { n.answers, n.cutOff = nil, true }, ""},
		"nor does the gateway":       {true, func(n *segment) { n.answers, n.noGateway = nil, true }, "vm2 is cut off"},
		"the holder is an older one": {true, func(n *segment) { n.holderMACs = nil }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &segment{answers: []string{holderMAC}, holderMACs: []string{holderMAC}}
				r := n.check()
				rounds := func(count int) string {
					for range count {
						r.round(t.Context())
						time.Sleep(retryInterval)
					}
					var texts []string
					for _, d := range Unreachable(n.status(), noSegments) {
						texts = append(texts, d.Text)
					}
					return strings.Join(texts, "\n")
				}
				if c.workedBefore {
					rounds(2)
				}
				c.change(n)
				if got := rounds(3); got != "" {
					t.Errorf("reported at once: %s", got)
				}
				if got := rounds(5); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
				n.answers, n.serviceErr = []string{holderMAC}, nil
				if got := rounds(1); got != "" {
					t.Errorf("after the repair: %s", got)
				}
			})
		})
	}
}

func TestAStaleReportIsNotShown(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*cluster.MemberStatus)
		want   int
	}{
		"current":                 {func(*cluster.MemberStatus) {}, 1},
		"of an earlier holder":    {func(m *cluster.MemberStatus) { m.Reach.Term-- }, 0},
		"of a silent member":      {func(m *cluster.MemberStatus) { m.Contact = 2 * detect }, 0},
		"of a stopped member":     {func(m *cluster.MemberStatus) { m.Stopped = true }, 0},
		"recent, on a follower":   {func(m *cluster.MemberStatus) { m.Contact = -1 }, 1},
		"outdated, on a follower": {func(m *cluster.MemberStatus) { m.Contact, m.Reach.Seen = -1, m.Reach.Seen-100 }, 0},
	} {
		s := (&segment{reported: cluster.Reach{Failure: "no answer", Term: 3, Seen: time.Now().Unix()}}).status()
		c.change(&s.Members[1])
		if got := Unreachable(s, noSegments); len(got) != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func noSegments(string) []hostreport.Segment { return nil }

func TestUnreachableIsCriticalUnlessAStandbyDisagrees(t *testing.T) {
	isolated := cluster.Reach{Failure: "no answer", Term: 3, Isolated: true}
	for name, c := range map[string]struct {
		vm3      cluster.MemberStatus
		segments []hostreport.Segment
		want     diag.Severity
	}{
		"vm3 agrees":             {vm3: cluster.MemberStatus{Member: cluster.Member{Reach: cluster.Reach{Failure: "no answer", Term: 3}}}, want: diag.Critical},
		"vm3 reaches the VIP":    {segments: []hostreport.Segment{{Shared: hostreport.Yes}}, want: diag.Warning},
		"vm3 is older":           {want: diag.Warning},
		"vm3 is behind a router": {segments: []hostreport.Segment{{Shared: hostreport.No}}, want: diag.Critical},
		"vm3 is cut off":         {vm3: cluster.MemberStatus{Member: cluster.Member{Reach: isolated}}, want: diag.Critical},
		"vm3 is down":            {vm3: cluster.MemberStatus{Contact: 2 * detect}, want: diag.Critical},
	} {
		s := (&segment{holderMACs: []string{holderMAC}, reported: cluster.Reach{Failure: "no answer", Term: 3}}).status()
		c.vm3.ID, c.vm3.Reach.MACs = "3", []string{otherMAC}
		c.vm3.Name = "vm3"
		s.Members = append(s.Members, c.vm3)
		if got := Unreachable(s, func(string) []hostreport.Segment { return c.segments }); len(got) == 0 || got[0].Severity != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestSegmentSaysWhetherTheHolderAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		network segment
		want    hostreport.Segment
	}{
		"it answers":              {segment{answers: []string{holderMAC}}, hostreport.Segment{InSubnet: true, Shared: hostreport.Yes}},
		"behind a router":         {segment{otherSubnet: true}, hostreport.Segment{Shared: hostreport.No}},
		"a cloud answers":         {segment{answers: []string{otherMAC}}, hostreport.Segment{InSubnet: true, Shared: hostreport.No, Proxied: true}},
		"the holder still starts": {segment{starting: true}, hostreport.Segment{InSubnet: true}},
		"no carrier":              {segment{noCarrier: true}, hostreport.Segment{InSubnet: true}},
	} {
		n := &c.network
		n.holderMACs, c.want.VIP, c.want.Interface = []string{holderMAC}, "192.0.2.100", "eth0"
		r := n.check()
		for round := range 2 * absentRounds {
			if r.round(t.Context()); round < absentRounds && n.segments[0].Shared == hostreport.No {
				t.Errorf("%s: absent after %d rounds", name, round)
			}
		}
		if len(n.segments) != 1 || n.segments[0] != c.want {
			t.Errorf("%s: got %+v, want %+v", name, n.segments, c.want)
		}
	}
}
