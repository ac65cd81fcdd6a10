package agent

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// Move is the state of a switchover, from the decision until another host is
// leader.
type Move struct {
	Stage   Stage           `json:"Stage"`
	ID      int             `json:"ID"`               // ID of the awaited result; only increases, so stale results are ignored
	To      *cluster.Member `json:"To"`               // nil if there is no successor and this host just stops
	Target  string          `json:"Target,omitempty"` // as the request has named the successor; empty if any will do
	Reason  string          `json:"Reason"`
	Cause   cluster.Cause   `json:"Cause"`
	Request int             `json:"Request"` // ID of the request that started it; 0 if none
	Term    uint64          `json:"Term"`    // lease term under which the VIPs are bound here; 0 if they are not
	Warm    bool            `json:"Warm"`    // the successor runs its prepare hook
	Hasty   bool            `json:"Hasty"`
	Clean   bool            `json:"Clean"` // the service stopped cleanly
	Role    Role            `json:"Role"`  // the role for the hook that stops the service; set from Hooking on
	Until   time.Time       `json:"-"`     // the end of that hook's head start; zero until it begins
}

// Stage is the progress of a switchover.
type Stage int

// The stages of a switchover, in order. A switchover can be aborted before Moving.
const (
	Staying   Stage = iota // no switchover in progress
	Preparing              // the successor warms up the service; the holder keeps serving
	Timing                 // the holder waits for the load balancer's probes and keeps serving
	Draining               // the probe fails; the service keeps running
	Hooking                // the hook that stops the service is running
	Unbinding              // the VIPs are being removed
	Moving                 // the lease is given up and leadership is transferred
)

func (s Stage) String() string {
	return [...]string{"staying", "preparing", "timing", "draining", "hooking", "unbinding", "moving"}[s]
}

// keepsAddresses reports whether the VIPs stay bound at this stage.
func (m Move) keepsAddresses() bool { return m.Stage <= Hooking }

// canSendConnections reports whether the successor can be sent this host's connection
// list; see [Agent.sendConnections]. A successor that reports no addresses has no
// connections to reset.
func (m Move) canSendConnections() bool {
	return m.Stage == Unbinding && m.To != nil && len(m.To.Addresses) > 0
}

// nextID returns a new ID for the next result that the switchover waits for.
func (m *Move) nextID() int {
	m.ID++
	return m.ID
}

// awaits reports whether the switchover is waiting for result id. From Hooking
// on, all earlier results are stale.
func (m Move) awaits(id int) bool { return m.ID == id && m.Stage != Staying && m.Stage < Hooking }

// end resets the switchover but keeps its last ID.
func (m *Move) end() { *m = Move{ID: m.ID} }

// startMove starts a switchover. to is nil if this host stops without a successor.
func (d *decision) startMove(to *cluster.Member, asked *Request) {
	if asked == nil {
		d.refuseTransfer(errHandingOver)
	}
	_, problem := d.fitnessAndReason()
	m := Move{Stage: Preparing, ID: d.Move.ID, To: to, Reason: problem}
	switch {
	case asked != nil:
		m.Request = asked.ID
		m.Target = asked.Target
		m.Reason = asked.Reason
		m.Cause = asked.Cause
		m.Hasty = asked.Hasty
	case d.Orders.Stopping:
		m.Reason = "the holder was stopped"
		m.Cause = cluster.ByOperator
	case d.unhealthyReason() != "":
	case d.Orders.Paused:
		m.Reason = "the holder was paused"
		m.Cause = cluster.ByOperator
	case d.Orders.Halted:
		m.Cause = cluster.ByOperator
	}
	if d.mayBind() && d.Addresses.boundUnderLease() {
		m.Term = d.Lease.Term
	}
	d.Search.end()
	d.Move = m
	switch {
	case to == nil:
		d.drain()
	case d.skipsDelays(), !to.Healthy: // an unhealthy successor has no service to warm up
		d.prepare(false)
	default:
		d.prepare(true)
	}
}

// skipsDelays reports whether to skip the steps that only reduce client impact,
// because the switchover is forced (Hasty) or this host is not serving.
func (d *decision) skipsDelays() bool { return d.Orders.Hasty || d.Move.Hasty || !d.serves() }

func (d *decision) prepare(warm bool) {
	m := &d.Move
	recheck := m.Warm || warm || m.Stage != Preparing
	m.Warm = warm
	d.do(Prepare{ID: m.nextID(), To: *m.To, Warm: warm, Recheck: recheck, Arranged: m.Stage == Timing, Target: m.Target, Reason: m.Reason, Cause: m.Cause})
}

// notePrepared continues the switchover. If the successor fails to warm up, a
// requested switchover is refused, but a host that should not hold hands over
// anyway. If the successor is no longer eligible, the agent looks for another. Only a host that is stopping
// goes on although the election may not finish.
func (d *decision) notePrepared(e Prepared) {
	m := &d.Move
	if m.awaits(e.ID) && e.Instead != nil {
		m.To = e.Instead
	}
	if d.Orders.Stopping && m.Request == 0 && e.Unarranged {
		e.Err = nil
	}
	switch {
	case !m.awaits(e.ID):
	case e.Err != nil && m.Request != 0:
		d.do(Reply{Request: m.Request, Err: e.Err})
		m.end()
	case e.Err != nil && m.Warm && !e.Unarranged:
		d.prepare(false)
	case e.Err != nil:
		m.end()
		d.Search.postpone()
	case m.Stage != Preparing:
		d.stopService()
	default:
		d.drain()
	}
}

// mayWait reports whether the switchover can wait at no cost to clients,
// because they still reach a healthy service.
func (d *decision) mayWait() bool {
	return !d.skipsDelays() && d.Health.Healthy && d.Backoff.Failure == "" && d.Addresses.Obstacle == ""
}

// drain gives open connections time to finish or, without a drain time, waits
// for the load balancer's probes. Afterwards the successor is checked again,
// since it may have failed meanwhile.
func (d *decision) drain() {
	m := &d.Move
	switch {
	case !d.mayWait():
		d.stopService()
	case d.Policy.DrainTime > 0:
		m.Stage = Draining
		d.do(Wait{ID: m.nextID(), For: d.Policy.DrainTime})
	case d.Policy.AwaitProbes && m.To != nil:
		m.Stage = Timing
		d.do(AwaitProbes{ID: m.nextID(), To: *m.To})
	default:
		d.stopService()
	}
}

func (d *decision) noteWaited(e Waited) {
	switch {
	case !d.Move.awaits(e.ID):
	case d.Move.To == nil:
		d.stopService()
	default:
		d.prepare(false)
	}
}

// stopService runs the hook for this host's next role. With Policy.StopLast and
// a successor, the VIPs are removed first.
func (d *decision) stopService() {
	m := &d.Move
	m.Stage = Hooking
	m.Role = d.roleWithoutLease()
	if d.Policy.StopLast && m.To != nil {
		m.Stage = Unbinding
	}
}

// advanceMove advances a switchover as each stage completes: stop the service,
// remove the VIPs, give up the lease.
func (d *decision) advanceMove() {
	d.cutDelaysShort()
	// The stages follow as a series of ifs, so that one step passes every stage that has nothing to wait for.
	if !d.mayBind() {
		d.unbind() // no longer allowed to bind: remove the VIPs immediately
	}
	m := &d.Move
	switch {
	case m.Stage == Hooking:
		d.want(m.Role, 0)
	case m.Stage < Hooking && !d.mayBind():
		d.want(d.roleWithoutLease(), 0)
	}
	if m.Stage == Hooking {
		if !d.Hook.settled() && !d.Orders.Urgent {
			return
		}
		m.Stage = Unbinding
	}
	if m.Stage == Unbinding && d.mayBind() {
		d.unbind()
	}
	// The lease is given up only when no client can reach the VIPs here, since the successor binds them at once.
	if m.Stage == Unbinding && d.silenced() {
		d.want(m.Role, 0) // already done, unless Policy.StopLast is set
		if d.awaitsHeadStart() {
			return
		}
		m.Stage = Moving
		m.Clean = d.hasStopped()
		d.transferLease()
	}
}

// Under keepalived, the scripts of the old holder start before those of its successor: by a fraction of a second, and by
// three seconds if the old holder has lost its carrier. Detached scripts were written for that order.
const (
	shortHeadStart = 100 * time.Millisecond
	longHeadStart  = 3 * time.Second
)

// headStart returns how long the successor may have to wait for the hook that stops the service. Clients wait too, so it is
// only enough to start a script, unless a link has failed.
func (s State) headStart() time.Duration {
	if s.Network.Faulty || (!s.Health.Healthy && s.Health.OnlyLinks) {
		return longHeadStart
	}
	return shortHeadStart
}

// awaitsHeadStart reports whether a switchover that has removed the VIPs before the hook still waits for that.
func (d *decision) awaitsHeadStart() bool {
	m := &d.Move
	if !d.Policy.Detached || m.To == nil || d.Hook.settled() || d.Orders.Urgent {
		return false
	}
	if m.Until.IsZero() {
		m.Until = d.now.Add(d.headStart())
		d.do(Wait{For: d.headStart()}) // the result only wakes the agent
	}
	return d.now.Before(m.Until)
}

// cutDelaysShort cuts the warm-up or the wait short once it no longer benefits clients.
func (d *decision) cutDelaysShort() {
	switch m := d.Move; {
	case m.Stage == Preparing && m.Warm && d.skipsDelays():
		d.prepare(false)
	case (m.Stage == Timing || m.Stage == Draining) && !d.mayWait():
		d.stopService()
	}
}

// abortMoveIfStale aborts a switchover if the lease or leadership is lost, or if its
// reason has gone before draining began. From Moving on, only [HandedOver] ends
// it.
func (d *decision) abortMoveIfStale() {
	m := &d.Move
	if m.Stage == Staying || m.Stage == Moving {
		return
	}
	lost := !d.Lease.Leading || (m.Term != 0 && (!d.Lease.Held || d.Lease.Term != m.Term))
	idle := m.Stage < Draining && m.Request == 0 && !d.isUnfit()
	if !lost && !idle {
		return
	}
	if m.Request != 0 {
		d.do(Reply{Request: m.Request, Err: errLeaseLost})
	}
	m.end()
}

// transferLease transfers leadership and records a clean release. The record stops later
// holders from fencing this host, so it is written even if this host's own
// fence hook has since been removed.
func (d *decision) transferLease() {
	h := HandOver{To: d.Move.To, Term: d.Move.Term}
	if d.Move.Clean && d.owesRelease() {
		h.Released = d.Release.Term
		d.Release.handOver(h.Released)
	}
	if h.To == nil && h.Released == 0 {
		d.exit()
		return
	}
	d.do(h)
}

func (d *decision) noteHandedOver(e HandedOver) {
	m := &d.Move
	if m.To == nil {
		d.exit()
		return
	}
	if m.Request != 0 {
		moved := switchover.Moved{To: m.To.Name}
		if m.Term != 0 && d.Hook.settled() {
			moved.HookErr = d.Hook.Err
		}
		d.do(Reply{Request: m.Request, Moved: moved, Err: e.Err})
	}
	if e.Err == nil {
		d.Connections.settle()
	}
	m.end()
	d.Lease.markTransferred()
}
