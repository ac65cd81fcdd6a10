package successor

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hostreport"
)

// threeHosts returns a cluster in which vm1 leads, vm2 has the next priority, and all links work. Names are IDs too.
func threeHosts() *Facts {
	f := &Facts{ID: "vm1", Detect: time.Second, Needed: 2}
	f.Reports = make(map[string]hostreport.Report)
	for i, name := range []string{"vm1", "vm2", "vm3"} {
		m := cluster.Member{ID: name, Name: name, Version: "1", Able: true, Healthy: true, Priority: 150 - i}
		f.Members = append(f.Members, cluster.MemberStatus{Member: m, Voter: true})
		f.Reports[name] = hostreport.Report{
			Links:  map[string]hostreport.Link{"vm1": {}, "vm2": {}, "vm3": {}},
			Groups: map[string]hostreport.Part{"": {}},
		}
	}
	f.Leader = f.Members[0].Member
	return f
}

func (f *Facts) addProblem(name string, effect hostreport.Effect, groups ...string) {
	r := f.Reports[name]
	r.Problems = []hostreport.Problem{{Diagnostic: diag.OutOfDescriptors(name), Effect: effect, Groups: groups}}
	f.Reports[name] = r
}

func codes(all []diag.Diagnostic) (list []diag.Code) {
	for _, d := range all {
		list = append(list, d.Code)
	}
	return slices.Compact(list)
}

func TestPredictionNamesTheWinnerOrWhyThereIsNone(t *testing.T) {
	for name, c := range map[string]struct {
		change             func(*Facts)
		winner, lastResort string
		doubts, reasons    []diag.Code
	}{
		"the higher priority":  {change: func(*Facts) {}, winner: "vm2"},
		"a paused standby":     {change: func(f *Facts) { f.Members[1].Paused = true }, winner: "vm3"},
		"a witness only votes": {change: func(f *Facts) { f.Members[1].Witness = true }, winner: "vm3"},
		"an unhealthy standby": {change: func(f *Facts) { f.Members[1].Healthy = false }, winner: "vm3"},
		"no healthy standby": {
			change: func(f *Facts) {
				f.Members[1].Healthy = false
				f.Members[2].Healthy = false
			},
			lastResort: "vm2", reasons: []diag.Code{diag.CodeFailoverNoStandby},
		},
		"a silent voter": {
			change:  func(f *Facts) { f.Members[2].Contact = time.Hour },
			reasons: []diag.Code{diag.CodeFailoverNoQuorum},
		},
		"a voter that only this host knows to be down": {
			change: func(f *Facts) {
				f.Members[2].Contact = -1
				f.Down = []string{"vm3"}
			},
			reasons: []diag.Code{diag.CodeFailoverNoQuorum},
		},
		"a link that is blocked one way": {
			change: func(f *Facts) { f.Reports["vm2"].Links["vm3"] = hostreport.Link{Failure: "refused"} },
			winner: "vm3",
		},
		"an untested link": {
			change: func(f *Facts) { delete(f.Reports["vm2"].Links, "vm3") },
			winner: "vm2", doubts: []diag.Code{diag.CodeFailoverUnverified},
		},
		"a voter's disk in trouble": {
			change: func(f *Facts) { f.Reports["vm3"].Groups[""] = hostreport.Part{DiskTrouble: true} },
			winner: "vm2", doubts: []diag.Code{diag.CodeFailoverUnverified},
		},
		"it cannot hold":   {change: func(f *Facts) { f.addProblem("vm2", hostreport.NoHold) }, winner: "vm3"},
		"in another group": {change: func(f *Facts) { f.addProblem("vm2", hostreport.NoHold, "web") }, winner: "vm2"},
		"a voter that cannot vote": {
			change:  func(f *Facts) { f.addProblem("vm3", hostreport.NoVote) },
			reasons: []diag.Code{diag.CodeOutOfDescriptors},
		},
	} {
		f := threeHosts()
		c.change(f)
		p := f.Predict()
		sameHosts := p.Winner.Name == c.winner && p.LastResort.Name == c.lastResort
		if !sameHosts || !slices.Equal(codes(p.Doubts), c.doubts) || !slices.Equal(codes(p.Reasons), c.reasons) {
			t.Errorf("%s: %q, else %q, doubts %v, reasons %v", name, p.Winner.Name, p.LastResort.Name, p.Doubts, p.Reasons)
		}
	}
}

func TestLastRunIsNeverOnlyIfTheRecordReachesBack(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 12, 1, hour, 0, 0, 0, time.UTC) }
	whole := cluster.History{{To: "vm1", Term: 2}, {From: "vm1", To: "vm2", Term: 3}, {From: "vm2", To: "vm1", Term: 4}}
	first := Run{"vm1", 2, at(1), at(2)}
	last := Run{Host: "vm1", Term: 4, Began: at(5)}
	for name, c := range map[string]struct {
		member  string
		runs    []Run
		history cluster.History
		want    LastRun
	}{
		"it has run":              {"vm2", []Run{first, {"vm2", 3, at(3), at(4)}, last}, whole, LastRun{Ended: at(4)}},
		"its end is not recorded": {"vm1", []Run{first, last}, whole, LastRun{Ended: at(5)}},
		"it has never held":       {"vm3", []Run{first, last}, whole, LastRun{Never: true}},
		"its only start failed":   {"vm2", []Run{first, last}, whole, LastRun{Never: true}},
		"its run has dropped out": {"vm2", []Run{last}, whole, LastRun{NotSince: at(5)}},
		"others' runs are gone":   {"vm3", []Run{last}, whole, LastRun{Never: true}},
		"the history is cut":      {"vm3", []Run{last}, whole[1:], LastRun{NotSince: at(5)}},
	} {
		if got := LastRunOf(c.member, c.runs, c.history); got == nil || *got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
	if got := LastRunOf("vm2", nil, whole); got != nil {
		t.Errorf("without a run: %+v", got)
	}
}

func TestWaitsAreThoseThatTheSuccessorWouldHave(t *testing.T) {
	withAgent := hostreport.Part{Settings: []string{hostreport.FenceKey}}
	guarded := func(id, group string) []dirty.Record {
		return []dirty.Record{{ID: id, Runs: []dirty.Run{{Group: group, Watchdog: 10 * time.Second}}}}
	}
	for name, c := range map[string]struct {
		part    hostreport.Part // of the successor
		records []dirty.Record
		stops   []time.Duration // oldest first
		want    Waits
	}{
		"none":                     {},
		"a turn":                   {part: hostreport.Part{FenceTurn: time.Minute}, want: Waits{FenceTurn: time.Minute}},
		"a watchdog":               {records: guarded("vm1", ""), want: Waits{Watchdog: watchdog.Wait(10 * time.Second)}},
		"a watchdog and an agent":  {part: withAgent, records: guarded("vm1", "")},
		"another group's watchdog": {records: guarded("vm1", "web")},
		"another host's watchdog":  {records: guarded("vm3", "")},
		"a slow stop, and a crash": {stops: []time.Duration{time.Minute, 0}, want: Waits{Stop: time.Minute}},
		"a stop that is fast now":  {stops: []time.Duration{time.Minute, time.Second}},
	} {
		f := threeHosts()
		f.Reports["vm2"].Groups[""] = c.part
		for _, took := range c.stops {
			f.History = append(f.History, cluster.Change{Stopping: took})
		}
		if got := f.Waits("vm2", c.records); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
