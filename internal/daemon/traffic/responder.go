package traffic

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/ports"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
)

// ProbeResponder answers the load balancers' probes for one group. All exported fields are required.
type ProbeResponder struct {
	*Timer
	Relay    *RelayKeeper
	Stops    func() int32 // how often the daemon was asked to stop
	Imminent func() bool  // the cloud is about to interrupt this host
	Started  time.Time    // when the daemon started

	drain Drain
}

// Feature returns the reports about the probes.
func (r *ProbeResponder) Feature() feature.Feature {
	return feature.Feature{Name: "load balancer", Describe: r.describe, Verify: func(p *hostreport.Part) { p.Probed = r.probed() }}
}

func (r *ProbeResponder) describe(_ cluster.Status, status *control.Status) {
	listen := r.Settings().Probe.Listen
	if !listen.IsValid() {
		return
	}
	status.Probe = control.Probe{Listen: listen.String(), Answer: r.roleNow(), Probers: r.Probers.Last()}
	for i, p := range status.Probe.Probers {
		status.Probe.Probers[i].Last = feature.CorrectForClockStep(p.Last)
	}
}

const holderWait = time.Second // how long a probe response is delayed while no holder is known

// Role returns the response to a load balancer probe. If all hosts relay, the
// load balancer need not notice a failover, so while no holder is known the
// response waits up to holderWait for the next one. So it does on a holder that is restarting.
func (r *ProbeResponder) Role(ctx context.Context) control.Role {
	r.DelayAnswer(ctx)
	began := time.Now()
	for {
		now := r.roleNow()
		awaited := r.relaysAsStandby() || r.State().Restart.InProgress()
		if now != control.RoleStandby || !awaited || time.Since(began) >= holderWait || !wait.Sleep(ctx, holderWait/100) {
			r.drain.Note(r.Probers.Last(), now.Passes())
			return now
		}
	}
}

func (r *ProbeResponder) roleNow() control.Role {
	_, relays := r.Relay.Target()
	switch entrance := r.relaysAsStandby(); {
	case entrance && r.Node.Lease().Held, !entrance && r.Answering():
		return control.RoleHolder
	case entrance && relays && r.drains():
		return control.RoleDraining
	case entrance && relays:
		return control.RoleRelay
	case r.Invited():
		return control.RoleSuccessor
	}
	return control.RoleStandby
}

// relaysAsStandby reports whether this host accepts load balancer traffic as a
// standby, and relays it.
func (r *ProbeResponder) relaysAsStandby() bool {
	return r.Settings().VIP.Relay != nil && !r.Settings().Probe.OnlyHolder
}

// drains reports whether a relaying host fails the probe, so that it can go
// away without loss. The holder never drains, and a host that relays knows a
// holder. So the load balancer always keeps one backend, unless it cannot probe
// the holder.
func (r *ProbeResponder) drains() bool {
	if !r.Node.Paused() && r.Stops() == 0 && !r.Imminent() {
		return false
	}
	return !slices.ContainsFunc(r.Node.Status().Leader.Checks, func(c cluster.Check) bool { return c.Name == ports.ProbeCheck && !c.Healthy })
}

// Drained reports whether this host can be interrupted without losing new
// relayed connections.
func (r *ProbeResponder) Drained() bool { return !r.relaysAsStandby() || r.drain.Done() }

// AwaitDrain delays shutdown until the load balancers have taken this host out
// of rotation. A further signal ends the wait. A system shutdown does not,
// since the network is about to go down.
func (r *ProbeResponder) AwaitDrain(ctx context.Context) {
	if r.Stops() == 0 || r.Drained() {
		return
	}
	r.Log.Info("waiting until the load balancer has taken this host out")
	shuttingDown := sync.OnceValue(func() bool { return health.IsShuttingDown(ctx) })
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.drain.Await(ctx, func() bool {
		if stops := r.Stops(); stops > 2 || (stops == 2 && !shuttingDown()) {
			cancel()
		}
		return r.roleNow() == control.RoleDraining
	})
}

// probed says whether a load balancer probes this host.
func (r *ProbeResponder) probed() hostreport.Evidence {
	if _, interval, _ := r.Probers.Rhythm(); interval > 0 {
		return hostreport.Yes
	}
	if control.ProbesAreMissing(r.Probers.Last(), time.Now(), time.Since(r.Started)) {
		return hostreport.No
	}
	return ""
}
