package agent

import "time"

// slowHook is how long a notify hook may run before the cluster prefers other hosts.
const slowHook = time.Second

// Risks are reasons to doubt that this host would serve clients soon after taking over. Risks do not make the host
// unhealthy, and never move the VIPs away. The host only ranks lower as a successor, and does not preempt.
type Risks struct {
	ServiceFailed bool `json:"ServiceFailed"` // the service failed when this host last held; this outlasts the [Backoff]
	SlowHook      Role `json:"SlowHook"`      // of a slow notify hook that the next MASTER hook would wait for; empty if there is none
}

func (r *Risks) noteFailure() { r.ServiceFailed = true }

func (r *Risks) forgetFailure() { r.ServiceFailed = false }

// updateRisks follows the service and the notify hook. The prepare and fence hooks do not count: a change of the
// lease cancels them.
func (d *decision) updateRisks() {
	if d.Lease.Held && d.isUp() {
		d.Risks.forgetFailure()
	}
	h := d.Hook
	starting := h.Role == Master && d.Lease.Held && h.Term == d.Lease.Term
	d.Risks.SlowHook = ""
	if h.Running && !starting && d.now.Sub(h.Since) > slowHook {
		d.Risks.SlowHook = h.Role
	}
}
