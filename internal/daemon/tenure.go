package daemon

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
)

// tenureReport tells the election whether clients are served here. The agent does not know on which addresses the service
// listens.
type tenureReport struct {
	mu          lease.Mutex
	ofAgent     cluster.Tenure
	unserved    string         // why clients do not reach the service that runs; else ""
	interrupted services.Cause // why the items refuse their clients without having failed
	unplugged   string         // why outside clients do not reach the bridge that has the VIP; else ""
	unreachable bool           // the test of the port shows that clients do not get through to the service
	attached    time.Time      // when a host that has lost the clients' network last had it for certain; else zero

	isUp atomic.Bool // as last reported; it may be read without mu
}

func (g *group) setTenure(t cluster.Tenure) {
	g.tenure.mu.Lock()
	g.tenure.ofAgent = t
	if !t.Started {
		g.tenure.unserved = ""
	}
	g.reportTenure()
	g.tenure.mu.Unlock()
	g.vips.NoteTenure()
}

// setUnserved says why clients do not reach a service that runs; "" if they do.
func (g *group) setUnserved(why string) {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	if why != g.tenure.unserved && g.tenure.ofAgent.Started {
		g.tenure.unserved = why
		g.reportTenure()
	}
}

// setInterrupted says that the items refuse their clients without having failed, or that this has ended.
func (g *group) setInterrupted(i services.Interruption) {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	g.tenure.interrupted = i.Cause
	g.reportTenure()
}

// serves reports whether this host holds, and the service is up and does not start or restart.
func (g *group) serves() bool {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	return g.tenure.ofAgent.Held && g.tenure.ofAgent.Up && g.tenure.interrupted == services.Uninterrupted
}

// setUnreachable says whether the test of the service's port shows that clients do not get through.
func (g *group) setUnreachable(unreachable bool) {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	if unreachable != g.tenure.unreachable {
		g.tenure.unreachable = unreachable
		g.reportTenure()
	}
}

// setCutOff tells the agent that this host has lost the clients' network, or has it back. The agent's next tenure
// then says since when.
func (g *group) setCutOff(err error, attached time.Time) {
	g.tenure.mu.Lock()
	g.tenure.attached = attached
	g.tenure.mu.Unlock()
	g.vips.SetCutOff(err)
}

// setUnplugged says why and since when only this host's guests reach the VIPs; "" if all clients do.
func (g *group) setUnplugged(why string, attached time.Time) {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	g.tenure.unplugged = why
	g.tenure.attached = attached
	g.reportTenure()
}

// reviewTenure reports the tenure again, since the claim of a cloud provider's address may have changed.
func (g *group) reviewTenure() {
	g.tenure.mu.Lock()
	defer g.tenure.mu.Unlock()
	if g.tenure.ofAgent.Up {
		g.reportTenure()
	}
}

// reportTenure is called with g.tenure.mu held.
func (g *group) reportTenure() {
	t := g.tenure.ofAgent
	t.Attached = g.tenure.attached
	if g.tenure.unserved != "" {
		t.Up = false
		t.Failure = cmp.Or(t.Failure, g.tenure.unserved)
	}
	if g.tenure.unplugged != "" && t.Up {
		t.Up = false
		t.Why = g.tenure.unplugged
	}
	if g.tenure.interrupted != services.Uninterrupted && t.Up {
		t.Up = false
		t.Why, t.Planned = describeInterruption(g.tenure.interrupted)
	}
	if g.tenure.unreachable && t.Up {
		t.Up = false
		t.Why = "the VIP did not answer"
	}
	if t.Up && g.cloud.IsPending(t.Term) {
		t.Up = false
		t.Why = "the cloud provider had not confirmed the holder"
	}
	g.tenure.isUp.Store(t.Up)
	g.node.Tenures.SetTenure(t)
}

// describeInterruption returns the reason for the history, and whether vipd has interrupted the service on request.
func describeInterruption(cause services.Cause) (why string, planned bool) {
	switch cause {
	case services.ByReload:
		return diag.ReloadRestartReason, true
	case services.ByRestart:
		return "a unit of the service was restarted", false
	default:
		return diag.StartReason, false
	}
}
