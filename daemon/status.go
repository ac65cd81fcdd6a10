package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
)

// Status returns the group's status. The default group's includes those of all
// named groups, which are queried concurrently.
func (a api) Status(ctx context.Context) (control.Status, error) {
	if !a.reportsHost() {
		status := a.describe(a.node.StatusOfAll(ctx))
		status.Active = a.host.activeGroups()
		return status, nil
	}
	groups := a.host.all()
	all := make([]control.Status, len(groups))
	var wg sync.WaitGroup
	for i, g := range groups {
		wg.Go(func() { all[i] = g.api().describe(g.node.StatusOfAll(ctx)) })
	}
	wg.Wait()
	all[0].Groups, all[0].Active = all[1:], a.host.activeGroups()
	return all[0], nil
}

// reportsHost reports whether the group's status and metrics also carry those of the host.
func (g *group) reportsHost() bool { return g == g.host.main }

func (a api) describe(s cluster.Status) control.Status {
	status := a.describeNow(s)
	if status.History = history(s.History); len(status.History) > 0 {
		r := a.node.Holders.Review(status.Time.Add(-control.AvailabilityWindow))
		status.Availability = new(availability(s, r))
		status.Outages = a.outages(r, status.Availability)
	}
	a.redactor().changes(status.History)
	return status
}

// describeNow is describe without the history.
func (a api) describeNow(s cluster.Status) control.Status {
	now := a.cfg.Now()
	status := control.Status{
		Time: time.Now(), Instance: a.cfg.settings().Name, Group: a.cfg.settings().Group, Node: a.nodeStatus(s), Cluster: clusterStatus(s), Holder: holder(s),
		Lease: leaseStatus(s), Gate: a.gateStatus(now), VIP: a.vipStatus(), Probe: a.probeStatus(), Hooks: a.hooksStatus(), Trust: control.Trust(a.node.PKI.Trust()),
	}
	status.Cluster.Forming, status.Cluster.Claimant = a.node.Formation(), a.node.TakenForMember()
	if halt := a.node.Maintenance().Halt(); halt != nil {
		status.Cluster.ServiceStopped = &control.Frozen{By: halt.By, Time: halt.Time}
	}
	status.Cluster.DetectChanged = a.node.Timing().Number > 0
	showWitness(&status.Cluster, a.node.Witness.Status(), status.Time)
	for _, c := range a.cfg.Monitor.Verdict().Checks {
		if !a.isUnitCheck(c.Name) && c.Name != cloudCheck {
			status.Checks = append(status.Checks, checkStatus(c))
		}
	}
	status.Services = a.unitsStatus()
	status.Diagnostics = a.diagnostics(s)
	a.addReadiness(&status, s)
	a.redactor().status(&status)
	status.Warnings = diag.Lines(status.Diagnostics)
	return status
}

func (a api) nodeStatus(s cluster.Status) control.Node {
	state, own := a.agent.State(), a.cfg.settings().Node
	n := control.Node{
		Name: own.Name, ID: s.ID, Address: own.Address.String(), Version: a.cfg.Version,
		State: string(state.Hook.Role), Reason: state.Why(time.Now()), Since: correctForClockStep(state.Hook.Since), Uptime: control.Millis(time.Since(a.cfg.Started)),
		Priority: state.Told.Priority, Paused: state.Orders.Paused, Witness: own.Witness,
	}
	if b := state.Backoff; b.Failure != "" {
		n.Backoff = &control.Backoff{Reason: b.Failure, Until: time.Now().Add(time.Until(b.Until)), Failures: b.Failures}
	}
	if n.State == "" {
		n.State = control.StateFault // nothing is known yet
	}
	return n
}

func (a api) gateStatus(now lease.Instant) control.Gate {
	left := max(0, a.cfg.Kernel.Deadline().Sub(now))
	g := control.Gate{Open: left > 0, Remaining: control.Millis(left)}
	if err := a.cfg.Kernel.Broken(); err != nil {
		g.Error = err.Error()
	} else {
		g.Armed = true
	}
	return g
}

func (a api) vipStatus() control.VIP {
	here, cfg := a.agent.State().Addresses, a.cfg.settings().VIP
	v := control.VIP{Addresses: prefixStrings(cfg), Bound: here.Complete || here.UnbindErr != "", Answering: a.tenure().stage == answering}
	routing := a.routing()
	v.Routes, v.Rules, v.NoAddress = routeStates(routing.Routes), routeStates(routing.Rules), a.cfg.settings().NoAddress
	if holder, known := a.relay.Target(); known {
		v.RelaysTo = holder.String()
	}
	if len(cfg.Addresses) > 0 {
		v.Interface = cfg.Addresses[0].Interface
	}
	return v
}

func (a api) probeStatus() control.Probe {
	listen := a.cfg.settings().Probe.Listen
	if !listen.IsValid() {
		return control.Probe{}
	}
	p := control.Probe{Listen: listen.String(), Answer: a.roleNow(), Probers: a.cfg.Probers.Last()}
	for i := range p.Probers {
		p.Probers[i].Last = correctForClockStep(p.Probers[i].Last)
	}
	return p
}

func (a api) hooksStatus() control.Hooks {
	state := a.agent.State()
	h := control.Hooks{
		Configured: a.cfg.settings().Hooks.Notifies(), Last: correctForClockStep(state.Hook.Since), LastState: string(state.Hook.Role),
		LastTook: control.Millis(state.Hook.Took), LastError: state.Hook.Err,
	}
	if state.Hook.OfUnits {
		h.LastError = ""
	}
	if state.Hook.Running && !state.Hook.AtVIPs && !a.units.Busy() {
		h.Running = h.LastState
	}
	return h
}

// holding returns the VIP and service status that this host reports to members
// and operators.
func (g *group) holding() cluster.Holding {
	h := g.agent.State().Holding(time.Now())
	if rivals := g.rivals(); h.Held && h.Failure == "" && len(rivals) > 0 {
		h.Failure, h.FailureCode = rivals[0].String(), string(rivals[0].Code)
	}
	return g.withCloud(h)
}
