package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
)

// The public formats have no place for the host. Its features and the list of groups are folded into the default
// group's status and metrics, which this file encodes.

func (g *GroupServer) isDefault() bool { return g.Name == "" }

// reporting returns the features that the group's status and metrics cover.
func (g *GroupServer) reporting() feature.List {
	if g.isDefault() {
		return slices.Concat(g.Features(), g.Shared())
	}
	return g.Features()
}

// groupsTimeout limits the wait for the leaders of several groups. An overloaded host needs the rest of the client's
// patience to describe them all, and is then the host whose status is needed most.
const groupsTimeout = 2 * time.Second

// Status returns the group's status. The default group's includes those of all
// named groups, which are queried concurrently.
func (g *GroupServer) Status(ctx context.Context) (control.Status, error) {
	_, end := control.BeginProgress(ctx, "the witness's store")
	g.Node.Witness.Probe(ctx) // all groups use the same store
	end()
	if !g.isDefault() {
		status := g.describe(g.awaitAnswers(ctx))
		status.Active = g.Active()
		return status, nil
	}
	groups := g.Groups()
	if len(groups) > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, groupsTimeout)
		defer cancel()
	}
	all := make([]control.Status, len(groups))
	var wg sync.WaitGroup
	for i, part := range groups {
		wg.Go(func() { all[i] = part.describe(part.awaitAnswers(ctx)) })
	}
	wg.Wait()
	all[0].Groups = all[1:]
	all[0].Active = g.Active()
	return all[0], nil
}

// Scrape returns the group's metrics. It contacts no other host and does not block.
func (g *GroupServer) Scrape() control.Scrape {
	s := g.Node.Status()
	state := g.Agent.State()
	measured := g.Node.Figures()
	scrape := control.Scrape{
		Status: g.describe(s), Term: s.Term, Disk: g.Node.DiskFails(), Changes: control.Changes(g.Node.Holders.Changes()), Unheld: g.Node.Holders.Unheld(),
		Figures: control.Figures{
			Renewals: measured.Renewals, Lowest: measured.Lowest, Late: measured.Late, RoundTrips: measured.RoundTrips,
			Mended: state.Interference.Ever + state.Gate.Breaks, Writes: control.Writes(measured.Writes),
		},
	}
	scrape.TotalDowntime = g.totalDowntime()
	for _, t := range g.Node.PKI.Tokens() {
		scrape.Tokens = append(scrape.Tokens, publicToken(t))
	}
	g.reporting().Measure(s, &scrape)
	return scrape
}

func (g *GroupServer) describe(s cluster.Status) control.Status {
	status := g.describeNow(s)
	status.History = publicHistory(s.History)
	if len(status.History) > 0 {
		h := g.review(s, g.Node.Holders.Review(status.Time.Add(-control.AvailabilityWindow)), status.Time)
		status.Availability = &h.Availability
		status.Outages = h.Outages
		status.Downtime = h.Downtime
	}
	g.redactor().Changes(status.History)
	return status
}

// describeNow is describe without the history.
func (g *GroupServer) describeNow(s cluster.Status) control.Status {
	s = g.Node.WithSilentMembers(s)
	status := control.Status{
		Time: time.Now(), Instance: g.Settings().Name, Group: g.Settings().Group, Node: g.nodeStatus(s), Cluster: publicCluster(s), Holder: publicHolder(s),
		Lease: publicLease(s), Trust: control.Trust(g.Node.PKI.Trust()),
	}
	status.Cluster.Forming = g.Node.Formation()
	status.Cluster.Claimant = g.Node.Joiner.TakenForMember()
	if halt := g.Node.Orders.Halt(); halt != nil {
		status.Cluster.ServiceStopped = &control.Frozen{By: halt.By, Time: halt.Time}
	}
	status.Cluster.DetectChanged = g.Node.Timing().Number > 0
	showWitness(&status.Cluster, g.Node.Witness.Status(), status.Time)
	showPair(&status.Cluster, s, s.PairMode() != "" && g.Node.Pair().Status().Active)
	features := g.reporting()
	own := features.Checks(g.Settings())
	for _, c := range g.Monitor.Verdict().Checks {
		if !slices.ContainsFunc(own, func(o health.Check) bool { return o.Name == c.Name }) {
			status.Checks = append(status.Checks, publicCheck(c))
		}
	}
	status.Diagnostics = append(features.Diagnose(s), undone(s.History, status.Time)...)
	features.Describe(s, &status)
	g.redactor().Status(&status)
	status.Warnings = diag.Lines(status.Diagnostics)
	return status
}

func (g *GroupServer) nodeStatus(s cluster.Status) control.Node {
	state := g.Agent.State()
	own := g.Settings().Node
	n := control.Node{
		Name: own.Name, ID: s.ID, Address: own.Address.String(), Version: g.Version,
		State: string(state.Hook.Role), Reason: state.Why(time.Now()), Since: feature.CorrectForClockStep(state.Hook.Since),
		Uptime:   control.Millis(time.Since(g.Started)),
		Priority: state.Told.Priority, Paused: state.Orders.Paused, Witness: own.Witness,
	}
	if b := state.Backoff; b.Failure != "" {
		n.Backoff = &control.Backoff{Reason: b.Failure, Until: time.Now().Add(time.Until(state.BackoffEnd())), Failures: b.Failures}
	}
	if n.State == "" {
		n.State = control.StateFault // nothing is known yet
	}
	return n
}
