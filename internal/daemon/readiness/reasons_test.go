package readiness

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// inStore makes vm3 a witness in a store, to which vm2 has this link.
func (s *scene) inStore(link *hostreport.Link) {
	s.Members[2].Address, s.Members[2].Witness, s.Members[2].Contact = cluster.StoredAddress, true, time.Hour
	delete(s.Reports["vm2"].Links, "vm3")
	s.set("vm2", hostreport.Part{Store: link})
}

func (s *scene) asPair(mode pair.Mode) {
	s.Members[2].Member = cluster.Member{ID: mode.VoterID("1"), Name: "witness", Address: cluster.StoredAddress, Witness: true}
}

// fences gives a host a fence agent that has tested the devices of some members, and lacks the targets of others.
func (s *scene) fences(host, tested, missing string) {
	f := &hostreport.Fencing{Devices: map[string]hostreport.Link{}, Missing: strings.Fields(missing)}
	for name := range strings.FieldsSeq(tested) {
		f.Devices[name] = hostreport.Link{}
	}
	s.set(host, hostreport.Part{Fencing: f})
}

// describe puts a verdict into one line, with the codes of its warnings.
func describe(v Verdict) string {
	text := strings.TrimSpace(string(v.State) + " " + v.Successor)
	for _, d := range v.Reasons {
		text += "; " + d.Text
	}
	for _, d := range v.Warnings {
		text += fmt.Sprintf(" [%s]", d.Code)
	}
	return text
}

func TestAssessGivesTheReasonsOfItsVerdict(t *testing.T) {
	const (
		ready     = "ready vm2"
		noHolder  = "unknown; no holder is known"
		noQuorum  = "not_ready; without vm1, too few members would be left for an election (1 of 2), so start or add another"
		noStandby = "not_ready; no running member but vm1 has this group's VIPs"
		paused    = "not_ready; vm2: paused by an operator"
		noFiles   = "not_ready; vipd on %s has too few file descriptors left to take over [out_of_descriptors]"
	)
	blocked := hostreport.Link{Failure: "refused"}
	witness := func(s *scene) { s.Members[2].Witness = true }
	probed := func(holder, standby hostreport.Evidence) func(*scene) {
		return func(s *scene) {
			s.set("vm1", hostreport.Part{Probed: holder})
			s.set("vm2", hostreport.Part{Probed: standby})
		}
	}
	reach := func(failure string, term uint64) func(*scene) {
		return func(s *scene) { s.Members[1].Reach.Failure, s.Members[1].Reach.Term = failure, term }
	}
	for name, c := range map[string]struct {
		change func(*scene)
		want   string
	}{
		"the holder holds":        {func(s *scene) { s.Holding = &cluster.Holding{Held: true} }, ready},
		"the leader does not":     {func(s *scene) { s.Holding = new(cluster.Holding) }, noHolder},
		"the leader cannot":       {func(s *scene) { s.Members[0].Able = false }, noHolder},
		"the leader is not heard": {func(s *scene) { s.Members[0].Contact = time.Hour }, noHolder},
		"a copy runs without a holder": {func(s *scene) {
			s.Holding, s.Members[1].Paused = new(cluster.Holding), true
			s.set("vm2", hostreport.Part{ByHand: []string{"a"}})
		}, noHolder + " [service_runs_unmanaged]"},

		"a voter has stopped":         {func(s *scene) { s.Members[2].Stopped = true; s.problem("vm3", hostreport.NoHold) }, noQuorum},
		"the leader once stopped":     {func(s *scene) { s.Members[0].Stopped = true; s.problem("vm1", hostreport.NoHold) }, ready + " [out_of_descriptors]"},
		"a member has no vote":        {func(s *scene) { s.Members[2].Voter = false }, noQuorum},
		"a follower has no contacts":  {func(s *scene) { s.Members[2].Contact = -1 }, ready},
		"only the leader reaches one": {func(s *scene) { s.Down = []string{"vm3"} }, ready},
		"only witnesses are left":     {func(s *scene) { witness(s); s.Members[1].Witness = true }, noStandby},
		"a single host":               {func(s *scene) { s.Members, s.Needed = s.Members[:1], 0 }, noStandby},
		"the standby is paused":       {func(s *scene) { witness(s); s.Members[1].Paused = true }, paused},
		"it could not hold":           {func(s *scene) { witness(s); s.problem("vm2", hostreport.NoHold) }, fmt.Sprintf(noFiles, "vm2")},
		"the witness could not vote":  {func(s *scene) { witness(s); s.problem("vm3", hostreport.NoVote) }, fmt.Sprintf(noFiles, "vm3")},
		"a witness could not serve":   {func(s *scene) { witness(s); s.problem("vm3", hostreport.NoService) }, ready},
		"no host tests its own link":  {func(s *scene) { delete(s.Reports["vm2"].Links, "vm2") }, ready},
		"a voter's disk fails":        {func(s *scene) { s.set("vm3", hostreport.Part{DiskTrouble: true}) }, "unknown vm2; the disk of vm3 may not take its vote"},
		"this voter's disk fails": {
			func(s *scene) { s.ID = "vm3"; s.set("vm3", hostreport.Part{DiskTrouble: true}) }, "unknown vm2; the disk of vm3 may not take its vote",
		},
		"and another reason hides that": {func(s *scene) {
			witness(s)
			s.ID, s.Needed, s.Members[1].ServiceFailed = "vm3", 1, true
			s.set("vm3", hostreport.Part{DiskTrouble: true})
		}, "unknown; vm3 cannot store the state of the other members"},
		"two reasons of one kind": {
			func(s *scene) { witness(s); s.Members[1].ServiceFailed = true; delete(s.Reports["vm2"].Links, "vm3") },
			"unknown vm2; vm2 failed to run the service when it last held",
		},

		"the store works":   {func(s *scene) { s.inStore(new(hostreport.Link)) }, ready},
		"it is untested":    {func(s *scene) { s.inStore(nil) }, "unknown vm2; vm2 has not tested its connection to vm3 yet"},
		"it fails":          {func(s *scene) { s.inStore(&blocked) }, "not_ready; vm2: cannot use the witness: refused"},
		"it is not a voter": {func(s *scene) { s.set("vm2", hostreport.Part{Store: &blocked}) }, ready},
		"a host's link fails": {
			func(s *scene) { witness(s); s.Reports["vm2"].Links["vm3"] = blocked },
			"not_ready; " + diag.PeerLinkBlocked("vm2", []string{"vm3"}, "refused").Text + " [peer_link_blocked]",
		},

		"a pair's standby is down": {
			func(s *scene) { s.asPair(pair.Confirm); s.Members[1].Stopped = true },
			"not_ready; the other host of the pair is not in contact",
		},
		"it lacks the group":         {func(s *scene) { s.asPair(pair.Confirm); s.Members[1].Witness = true }, noStandby},
		"it needs no fence device":   {func(s *scene) { s.asPair(pair.Confirm); s.fences("vm2", "", "") }, ready},
		"a standby's device is new":  {func(s *scene) { s.fences("vm2", "vm1", "") }, ready},
		"a witness needs no target":  {func(s *scene) { witness(s); s.fences("vm2", "vm1", "vm3") }, ready},
		"a witness does not fence":   {func(s *scene) { witness(s); s.fences("vm3", "", "vm1") }, ready},
		"nor does a host that stops": {func(s *scene) { s.Members[2].Stopped = true; s.fences("vm3", "", "vm1") }, noQuorum},

		"no report of the group":  {func(s *scene) { clear(s.Reports["vm2"].Groups) }, "unknown vm2; vm2 has not reported yet"},
		"a slow hook":             {func(s *scene) { witness(s); s.Members[1].SlowHook = "BACKUP" }, "unknown vm2; vm2 still runs its BACKUP hook"},
		"the VIP is out of reach": {reach("refused", 2), "unknown vm2; vm2 cannot reach the VIP, and the fault may be its own"},
		"it was in a former term": {reach("refused", 1), ready},
		"it is in reach":          {reach("", 2), ready},
		"both hosts are probed":   {probed(hostreport.Yes, hostreport.Yes), ready},
		"neither host is probed":  {probed(hostreport.No, hostreport.No), ready},
	} {
		s := newScene()
		c.change(s)
		if got := describe(Assess(s.Status, "", s.Knowledge)); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestProblemOfANamedGroupIsABriefWarningThere(t *testing.T) {
	s := newScene()
	s.Reports["vm2"] = hostreport.Report{Problems: []hostreport.Problem{{
		Code: diag.Other, Severity: diag.Critical, Text: "two\nlines", Hint: "fix\nit",
		Effect: hostreport.NoService, Groups: []string{"web"},
	}}}
	want := diag.Diagnostic{Code: diag.Other, Severity: diag.Warning, Text: "two lines", Hint: "fix it"}
	if v := Assess(s.Status, "web", s.Knowledge); v.State != NotReady || len(v.Reasons) != 1 || v.Reasons[0] != want {
		t.Errorf("got %+v", v)
	}
}

func TestNoServiceNamesAHostOnlyOnceItIsAMember(t *testing.T) {
	s := newScene()
	s.ID = "vm2"
	s.passes(hostreport.PortOpen, hostreport.PortClosed)
	if got := NoService(s.Status, "", s.Knowledge); !strings.Contains(got, "vm2") {
		t.Errorf("a member: %q", got)
	}
	s.ID = "vm4"
	s.problem("vm4", hostreport.NoService)
	if got := NoService(s.Status, "", s.Knowledge); !strings.Contains(got, "descriptors") {
		t.Errorf("a host that joins: %q", got)
	}
}

func TestForeseeNamesOnlyWhatIsKnownToFail(t *testing.T) {
	s := newScene()
	s.Members[0].Contact = time.Hour
	delete(s.Reports["vm2"].Links, "vm3")
	if p, reasons := Foresee(s.Status, "", s.Knowledge); p.Winner.Name != "vm2" || reasons != nil {
		t.Errorf("with an untested link: %s wins, but %+v", p.Winner.Name, reasons)
	}
	s.problem("vm2", hostreport.NoService)
	if _, reasons := Foresee(s.Status, "", s.Knowledge); len(reasons) != 1 || reasons[0].Code != diag.CodeOutOfDescriptors {
		t.Errorf("with a successor that would fail: %+v", reasons)
	}
}

func TestAssessReadsTheReportsOfANamedGroup(t *testing.T) {
	s := newScene()
	for _, r := range s.Reports {
		clear(r.Groups)
		r.Groups["web"] = hostreport.Part{}
	}
	if v := Assess(s.Status, "web", s.Knowledge); v.State != Ready {
		t.Errorf("got %+v", v)
	}
}
