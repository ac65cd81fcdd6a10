package api

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/store"
)

// This file converts the types of the election and the agent to those of package control, field by field. A test
// fails if a field is forgotten.

// publicCluster converts the cluster status, except for Forming and Claimant,
// which apply to a host without a cluster.
func publicCluster(s cluster.Status) control.Cluster {
	c := control.Cluster{ID: s.Cluster, Detect: control.Millis(s.Detect), Quorum: control.Quorum{Needed: s.Needed}}
	if s.Reachable >= 0 {
		c.Quorum.Reachable = &s.Reachable
	}
	c.Removed = s.Removed
	if s.Removed {
		return c // a removed member has no current data on the others
	}
	if s.Frozen != nil {
		c.Frozen = &control.Frozen{By: s.Frozen.By, Time: s.Frozen.Time}
	}
	if a := s.Appointment; !a.At.IsZero() {
		c.Appointment = &control.Appointment{At: a.At, Node: a.Node, By: a.By}
	}
	for _, m := range s.Members {
		c.Members = append(c.Members, memberStatus(m, s))
	}
	return c
}

// memberStatus converts the status of the member m. s is the status of this host.
func memberStatus(m cluster.MemberStatus, s cluster.Status) control.Member {
	member := control.Member{
		Name: m.Name, ID: m.ID, Address: m.Address, Voter: m.Voter, Leader: m.ID == s.Leader.ID, Self: m.ID == s.ID,
		Able: m.Able, Healthy: m.Healthy, Reason: m.Reason, Version: m.Version,
		Priority: m.EffectivePriority(), Base: m.Base, Preempt: m.Preempt, HoldDown: m.HoldDown, Why: m.Why,
		Witness: m.Witness, Paused: m.Paused, Stopped: m.Stopped && m.Contact > s.Detect, Addresses: m.Addresses,
		StopFailure: m.StopFailure, NoAddress: m.NoAddress, Excluded: m.Excluded, ServiceFailed: m.ServiceFailed, SlowHook: m.SlowHook,
		NoService: m.NoService,
	}
	if m.RetryAt != 0 {
		member.RetryAt = time.Unix(m.RetryAt, 0)
	}
	for _, check := range m.Checks {
		member.Checks = append(member.Checks, control.MemberCheck{
			Name: check.Name, Healthy: check.Healthy, Weight: check.Weight, Reason: check.Reason, When: when(check.Holder),
		})
	}
	if m.Contact >= 0 {
		contact := control.Millis(m.Contact)
		member.Contact = &contact
	}
	return member
}

// publicHolder returns the holder; nil if no member holds or the holder is not known.
func publicHolder(s cluster.Status) *control.Holder {
	m, ok := s.Holder()
	if !ok {
		return nil
	}
	return &control.Holder{
		Name: m.Name, Addresses: m.Addresses, Term: s.Term, Since: time.Now().Add(-s.Holding.For),
		Starting: control.Millis(s.Holding.Starting), Failure: s.Holding.Failure, FailureCode: s.Holding.FailureCode, Service: string(s.Holding.Service),
		Waiting: s.Holding.Waiting,
		Cloud:   s.Holding.Cloud,
	}
}

// publicLease converts the lease.
func publicLease(s cluster.Status) control.Lease {
	return control.Lease{
		Held: s.Lease.Held, Term: s.Lease.Term, Remaining: control.Millis(s.Lease.Left), Length: control.Millis(s.Length),
	}
}

// publicCheck converts the state of a check.
func publicCheck(r health.Result) control.Check {
	state := control.CheckRunning
	switch {
	case r.Standby:
		state = control.CheckStandby
	case r.Starting:
		state = control.CheckStarting
	}
	return control.Check{
		When: when(r.Holder), State: state,
		Name: r.Name, Healthy: r.Healthy, Known: r.Known, Since: feature.CorrectForClockStep(r.Since), LastRun: feature.CorrectForClockStep(r.Last),
		Took: control.Millis(r.Took), Failures: r.Failures, Timeouts: r.Timeouts, Reason: r.Reason, Output: r.Output, Weight: r.Weight, Exclusive: r.Exclusive,
	}
}

func when(holder bool) string {
	if holder {
		return control.WhenHolder
	}
	return control.WhenAlways
}

func change(c cluster.Change) control.Change {
	if c.Measured == cluster.Exact && events.LostCode(c.LostCode, c.Lost) == diag.LostClockStopped { // measured by that very clock
		c.Measured = cluster.AtLeast
	}
	return control.Change{
		Time: c.Time, From: c.From, To: c.To, Term: c.Term, Reason: c.Why(), Planned: c.Planned, Asked: c.Asked, Again: c.Again, Drill: c.Drill,
		Unheld: control.Millis(c.Unheld), Measured: string(c.Measured), Stopping: control.Millis(c.Stopping), Started: control.Millis(c.Started), Lost: c.Lost,
		ReasonCode: c.ReasonCode, LostCode: c.LostCode, Detail: c.Reason,
	}
}

// publicHistory converts changes of holder, and puts the newest first.
func publicHistory(h cluster.History) (converted []control.Change) {
	for _, c := range slices.Backward(h) {
		converted = append(converted, change(c))
	}
	return converted
}

// publicDay converts the totals of a day.
func publicDay(d cluster.Day) control.Day { return control.Day{Date: d.Date, Sum: publicSum(d.Sum)} }

// publicSum converts totals.
func publicSum(s cluster.Sum) control.Sum {
	return control.Sum{
		Changes: control.Changes(s.Changes), Unheld: control.Millis(s.Unheld), Longest: control.Millis(s.Longest), Asked: control.Millis(s.Asked), Unknown: s.Unknown,
	}
}

// publicDrill converts a drill. The downtime comes from the history h.
func publicDrill(d cluster.Drill, h cluster.History) control.Drill {
	c := control.Drill{
		Term: d.Term, Kind: d.Kind, Time: d.Time, By: d.By, From: d.From, Foretold: d.Foretold, Why: d.Why,
		Over: d.Over, To: d.To, Failure: d.Failure, Back: d.Back, Whole: control.Millis(d.Whole),
	}
	if outage, known := d.Outage(); known {
		c.Outage = new(control.Millis(outage))
	}
	next := slices.IndexFunc(h, func(c cluster.Change) bool { return c.Term > d.Term })
	if next >= 0 && h[next].Drill != "" && h[next].Measured != "" {
		c.Unheld = new(control.Millis(h[next].Unheld))
	}
	for _, x := range d.Steps {
		c.Steps = append(c.Steps, control.DrillStep{Host: x.Host, What: x.What, Took: control.Millis(x.Took), Err: x.Err})
	}
	for _, v := range d.Views {
		c.Views = append(c.Views, control.DrillView{
			Host: v.Host, Target: v.Target, Failure: v.Failure, Asked: v.Asked, Lost: v.Lost, Outage: control.Millis(v.Outage), Two: v.Two,
		})
	}
	return c
}

// publicToken converts a join token.
func publicToken(t cluster.Token) control.Token {
	return control.Token{ID: t.ID, By: t.By, Created: t.Created, Expires: t.Expires, Uses: t.Uses, Left: t.Left, Revoked: t.Revoked}
}

// publicForecast converts a prediction.
func publicForecast(f agent.Forecast) control.Forecast {
	c := control.Forecast{Before: f.Before, After: f.After, Why: f.Why, Planned: f.Planned}
	for _, m := range f.Members {
		c.Members = append(c.Members, control.ForecastMember(m))
	}
	return c
}

// publicWitness converts what a host knows of the witness in a store; nil if there is none.
func publicWitness(w cluster.WitnessStatus, now time.Time) *control.Witness {
	if w.ID == "" || pair.IsVoter(w.ID) {
		return nil
	}
	status := control.Witness{
		Voter: w.Voter, State: control.WitnessCalm, Since: now.Add(-w.For), Write: control.Millis(max(0, w.Write)),
		Promised: w.Promised, Counter: w.Counter, Behind: w.Behind, Size: w.Size, Trouble: w.Trouble, Lost: w.Lost,
	}
	status.URL, status.Object = store.CutObject(w.URL)
	if w.Degraded {
		status.State = control.WitnessDegraded
	}
	if w.Contact >= 0 {
		status.Contact = new(control.Millis(w.Contact))
	}
	return &status
}

// showWitness adds the witness in a store to the status of the cluster. Among the members it has its
// URL in place of an address.
func showWitness(c *control.Cluster, of cluster.WitnessStatus, now time.Time) {
	w := publicWitness(of, now)
	c.Witness = w
	for i := range c.Members {
		if m := &c.Members[i]; w != nil && m.ID == of.ID {
			m.Store = w.URL
			m.Address = w.URL
			m.Version = ""
			m.Contact = w.Contact
			m.Why = "a witness, which votes and never holds"
		}
	}
}

// showPair replaces the casting vote among the members of c by the mode, and counts only hosts in the quorum. s is
// what c was converted from, and met says that this host may use its votes.
func showPair(c *control.Cluster, s cluster.Status, met bool) {
	vote, found := s.CastingVote()
	if !found || s.Removed {
		return
	}
	c.Members = slices.DeleteFunc(c.Members, func(m control.Member) bool { return pair.IsVoter(m.ID) })
	voters := 0
	reachable := 0
	for _, m := range s.Hosts() {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Contact >= 0 && m.Contact < s.Detect {
			reachable++
		}
	}
	c.Pair = &control.Pair{Mode: string(pair.ModeOf(vote.ID)), Complete: vote.Voter && voters == 2, Met: met}
	if !c.Paired() {
		return
	}
	c.Quorum.Needed = 1
	if c.Quorum.Reachable != nil {
		c.Quorum.Reachable = new(max(1, reachable)) // the leader has answered
	}
}
