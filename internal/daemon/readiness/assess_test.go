package readiness

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// scene is a cluster in which vm1 holds and everything is verified. Names are IDs too.
type scene struct {
	cluster.Status
	Knowledge
}

func newScene() *scene {
	s := &scene{ID: "vm1", Term: 2, Detect: time.Second, Needed: 2, Reports: map[string]hostreport.Report{}}
	for _, name := range []string{"vm1", "vm2", "vm3"} {
		m := cluster.Member{ID: name, Name: name, Version: "1", Able: true, Healthy: true}
		s.Members = append(s.Members, cluster.MemberStatus{Member: m, Voter: true})
		s.Reports[name] = hostreport.Report{Links: map[string]hostreport.Link{"vm1": {}, "vm2": {}, "vm3": {}}, Groups: map[string]hostreport.Part{"": {}}}
	}
	s.Leader = s.Members[0].Member
	return s
}

func (s *scene) set(name string, p hostreport.Part) { s.Reports[name].Groups[""] = p }

func (s *scene) warns(name string, d diag.Diagnostic) {
	s.set(name, hostreport.Part{Warnings: []diag.Diagnostic{d}})
}

func (s *scene) segments(all ...hostreport.Segment) {
	for i, one := range all {
		s.set(s.Members[i].Name, hostreport.Part{Segments: []hostreport.Segment{one}})
	}
}

func (s *scene) problem(name string, effect hostreport.Effect, groups ...string) {
	r := s.Reports[name]
	r.Problems = []hostreport.Problem{{Diagnostic: diag.OutOfDescriptors(name), Effect: effect, Groups: groups}}
	s.Reports[name] = r
}

func (s *scene) passes(holder, standby hostreport.PortState) {
	tested := func(hosts map[string]hostreport.PortState) hostreport.Part {
		return hostreport.Part{PortTest: &hostreport.PortTest{Port: 80, Hosts: hosts}}
	}
	s.set("vm1", tested(map[string]hostreport.PortState{"vm2": standby}))
	s.set("vm3", tested(map[string]hostreport.PortState{"vm1": holder, "vm2": standby}))
}

// demotePreferred lets vm2 win the election with a failing weighted check, because the last run of the service has
// failed on vm3, which has the higher priority.
func (s *scene) demotePreferred(preempts bool) {
	s.Members[1].Checks = []cluster.Check{{Name: "web", Weight: 2, Reason: "refused"}}
	preferred := &s.Members[2]
	preferred.Priority = 200
	preferred.ServiceFailed = true
	preferred.Preempt = preempts
}

func TestAssessJudgesOnlyWhatTheReportsShow(t *testing.T) {
	const yes, no = hostreport.Yes, hostreport.No
	type segment = hostreport.Segment
	blocked := hostreport.Link{Failure: "i/o timeout"}
	for name, c := range map[string]struct {
		change    func(*scene)
		state     State
		successor string
		warning   diag.Code
	}{
		"everything is verified": {func(*scene) {}, Ready, "vm2", ""},
		"no leader":              {func(s *scene) { s.Leader = cluster.Member{} }, Unknown, "", ""},
		"an older successor":     {func(s *scene) { delete(s.Reports, "vm2") }, Unknown, "vm2", ""},
		"an older voter":         {func(s *scene) { delete(s.Reports, "vm3") }, Ready, "vm2", ""},
		"an untested link":       {func(s *scene) { delete(s.Reports["vm2"].Links, "vm3") }, Unknown, "vm2", ""},
		"one direction blocked":  {func(s *scene) { s.Reports["vm2"].Links["vm3"] = blocked }, Ready, "vm3", diag.CodePeerLinkBlocked},
		"the witness is blocked": {func(s *scene) { s.Reports["vm2"].Links["vm3"], s.Members[2].Witness = blocked, true }, NotReady, "", diag.CodePeerLinkBlocked},
		"a silent member":        {func(s *scene) { s.Reports["vm2"].Links["vm3"], s.Members[2].Contact = blocked, time.Hour }, NotReady, "", ""},
		"a follower misses one":  {func(s *scene) { s.Members[2].Contact, s.Down = -1, []string{"vm3"} }, NotReady, "", ""},

		"this standby's disk fails": {func(s *scene) { s.ID = "vm3"; s.set("vm3", hostreport.Part{DiskTrouble: true}); s.Needed = 1 }, Unknown, "", ""},

		"a full disk":              {func(s *scene) { s.problem("vm2", hostreport.NoHold) }, Ready, "vm3", diag.CodeOutOfDescriptors},
		"a voter cannot vote":      {func(s *scene) { s.problem("vm3", hostreport.NoVote) }, NotReady, "", diag.CodeOutOfDescriptors},
		"the successor would fail": {func(s *scene) { s.problem("vm2", hostreport.NoService) }, NotReady, "vm2", diag.CodeOutOfDescriptors},
		"in another group":         {func(s *scene) { s.problem("vm2", hostreport.NoService, "web") }, Ready, "vm2", ""},
		"a later release's effect": {func(s *scene) { s.problem("vm2", "new") }, Unknown, "vm2", ""},

		"another subnet":          {func(s *scene) { s.segments(segment{InSubnet: true}, segment{Shared: no}) }, NotReady, "vm2", diag.CodeMemberOffSegment},
		"another VLAN":            {func(s *scene) { s.segments(segment{}, segment{Shared: no}, segment{Shared: yes}) }, NotReady, "vm2", diag.CodeMemberOffSegment},
		"an unnumbered interface": {func(s *scene) { s.segments(segment{InSubnet: true}, segment{Shared: yes}) }, Ready, "vm2", ""},
		"a VIP routed to all":     {func(s *scene) { s.segments(segment{}, segment{Shared: no}, segment{Shared: no}) }, Ready, "vm2", ""},
		"a cloud's proxy ARP": {func(s *scene) {
			s.segments(segment{InSubnet: true}, segment{InSubnet: true, Shared: no, Proxied: true}, segment{InSubnet: true, Shared: yes})
		}, Ready, "vm2", ""},

		"the port is closed on vm2":        {func(s *scene) { s.passes(hostreport.PortOpen, hostreport.PortClosed) }, NotReady, "vm2", diag.CodeServicePortBlocked},
		"it is open only to others":        {func(s *scene) { s.passes(hostreport.PortClosed, hostreport.PortClosed) }, Ready, "vm2", ""},
		"the port is closed on the holder": {func(s *scene) { s.passes(hostreport.PortClosed, hostreport.PortOpen) }, Ready, "vm2", diag.CodeServicePortBlocked},
		"a unit on a standby":              {func(s *scene) { s.warns("vm3", diag.OnStandby("a")) }, Ready, "vm2", diag.UnitOnStandby},
		"this host's own warning":          {func(s *scene) { s.warns("vm1", diag.Busy("a", "restarting")) }, Ready, "vm2", ""},
		"a failed stop":                    {func(s *scene) { s.warns("vm3", diag.StopFailed("a", "busy", "")) }, Ready, "vm2", ""},
		"only the holder is probed": {func(s *scene) {
			s.set("vm1", hostreport.Part{Probed: yes})
			s.set("vm2", hostreport.Part{Probed: no})
		}, Unknown, "vm2", ""},
		"replicas": {func(s *scene) {
			for i := range s.Members[1:] {
				m := &s.Members[i+1]
				m.Able, m.Healthy, m.Excluded = false, false, true
			}
		}, Unknown, "vm2", ""},
		"an unmanaged standby": {func(s *scene) {
			m := &s.Members[1]
			m.Able, m.Healthy, m.Excluded, m.Paused = false, false, true, true
		}, Ready, "vm3", ""},
		"a standby that has not learned of a start": {func(s *scene) {
			m := &s.Members[1]
			m.Able, m.Healthy, m.Excluded, m.Reason = false, false, true, diag.HaltReason
		}, Ready, "vm3", ""},
		"a weighted check fails on the successor": {
			func(s *scene) { s.Members[1].Checks = []cluster.Check{{Name: "web", Weight: 2, Reason: "refused"}} },
			NotReady, "vm2", diag.CodeStandbyCheckFails,
		},
		"a weighted check fails on another standby": {
			func(s *scene) { s.Members[2].Checks = []cluster.Check{{Name: "web", Weight: 2, Reason: "refused"}} },
			Ready, "vm2", diag.CodeStandbyCheckFails,
		},
		"another standby would preempt that successor": {
			func(s *scene) { s.demotePreferred(true) }, Unknown, "vm2", diag.CodeStandbyCheckFails,
		},
		"the other standby does not preempt": {
			func(s *scene) { s.demotePreferred(false) }, NotReady, "vm2", diag.CodeStandbyCheckFails,
		},
		"the preempting standby fails a weighted check too": {func(s *scene) {
			s.demotePreferred(true)
			s.Members[2].Checks = []cluster.Check{{Name: "db", Weight: 2, Reason: "refused"}}
		}, NotReady, "vm2", diag.CodeStandbyCheckFails},
		"a freeze prevents the preemption": {func(s *scene) {
			s.demotePreferred(true)
			s.Frozen = &cluster.Freeze{}
		}, NotReady, "vm2", diag.CodeStandbyCheckFails},
		"a weighted check has not run yet": {
			func(s *scene) { s.Members[1].Checks = []cluster.Check{{Name: "web", Weight: 2}} },
			Unknown, "vm2", "",
		},
		"a weighted check is meant to fail": {func(s *scene) {
			s.Members[1].Checks = []cluster.Check{{Name: "primary", Weight: 2, Reason: "a replica"}}
			s.set("vm2", hostreport.Part{Exclusive: []string{"primary"}})
		}, Ready, "vm2", ""},
		"two replicas are preferred to the primary": {func(s *scene) {
			for i := range 3 {
				s.Members[i].Checks = []cluster.Check{{Name: "replica", Weight: 50, Healthy: i < 2}}
				s.set(s.Members[i].Name, hostreport.Part{Exclusive: []string{"replica"}})
			}
		}, Ready, "vm2", ""},
		"a weighted exclusive check passes on all hosts": {func(s *scene) {
			for i := range 3 {
				s.Members[i].Checks = []cluster.Check{{Name: "primary", Weight: 50, Healthy: true}}
				s.set(s.Members[i].Name, hostreport.Part{Exclusive: []string{"primary"}})
			}
		}, Ready, "vm2", diag.CodeExclusiveViolated},
		"two primaries": {func(s *scene) {
			for i := range 2 {
				s.Members[i].Checks = []cluster.Check{{Name: "primary", Healthy: true}}
				s.set(s.Members[i].Name, hostreport.Part{Exclusive: []string{"primary"}})
			}
		}, Ready, "vm2", diag.CodeExclusiveViolated},
	} {
		s := newScene()
		c.change(s)
		v := Assess(s.Status, "", s.Knowledge)
		warns := slices.ContainsFunc(v.Warnings, func(d diag.Diagnostic) bool { return d.Code == c.warning })
		if v.State != c.state || v.Successor != c.successor || (v.State == Ready) != (len(v.Reasons) == 0) || !warns && (c.warning != "" || len(v.Warnings) > 0) {
			t.Errorf("%s: got %+v, want %s, %q and the warning %q", name, v, c.state, c.successor, c.warning)
		}
	}
}

func TestAssessNamesTheFailingCheckOfASuccessorThatWouldBePreempted(t *testing.T) {
	s := newScene()
	s.demotePreferred(true)
	reasons := Assess(s.Status, "", s.Knowledge).Reasons
	if !slices.ContainsFunc(reasons, func(d diag.Diagnostic) bool { return d.Code == diag.CodeStandbyCheckFails }) {
		t.Errorf("the reasons lack the check's failure: %v", reasons)
	}
}

func TestNoServiceNamesEveryKnownReasonOfThisHost(t *testing.T) {
	const yes, no = hostreport.Yes, hostreport.No
	for want, change := range map[string]func(*scene){
		"":            func(s *scene) { s.problem("vm3", hostreport.NoService) },
		"descriptors": func(s *scene) { s.problem("vm2", hostreport.NoService) },
		"firewall":    func(s *scene) { s.passes(hostreport.PortOpen, hostreport.PortClosed) },
		"eth0": func(s *scene) {
			s.segments(hostreport.Segment{VIP: "v", InSubnet: true}, hostreport.Segment{VIP: "v", Interface: "eth0", Shared: no})
		},
	} {
		s := newScene()
		s.ID = "vm2"
		change(s)
		if got := NoService(s.Status, "", s.Knowledge); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
