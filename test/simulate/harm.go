package simulate

import "github.com/vipd/vipd/internal/agent"

// The invariants in this file concern what a host takes from clients that it could serve.

// agentState returns the state on which the agent of the host acts; false if it has none yet. The caller holds world.mu.
func (h *host) agentState() (agent.State, bool) {
	if h.daemon == nil || !h.daemon.ready.Load() {
		return agent.State{}, false
	}
	return h.daemon.agent.State(), true
}

// checkReset is called when resets reach the clients of h. The caller holds w.mu.
func (w *world) checkReset(h *host) {
	s, known := h.agentState()
	if !known {
		return
	}
	hasSuccessor := s.Move.To != nil
	isOrdered := s.Orders.Stopping || s.Orders.Halted
	stopsService := s.Policy.Items != "" || s.Policy.Fence || (s.Policy.Service && s.Lease.Ending)
	isLastChance := s.Policy.Balanced // no successor gets the packets of these connections
	w.judgeLocked(invResetHasCause, hasSuccessor || isOrdered || stopsService || isLastChance).
		orFail("%s resets its connections, and neither has a successor nor stops the service", h.name)
}

// checkUnbind is called when h removes the address behind an open gate. The caller holds w.mu.
func (w *world) checkUnbind(h *host) {
	s, known := h.agentState()
	if !known || !s.Addresses.Complete {
		return
	}
	holds := s.Lease.Held && s.Gate.Armed
	isWell := s.Health.Healthy && s.Health.Excluded == "" && s.Backoff.Failure == ""
	isOrdered := s.Move.Stage != agent.Staying || s.Orders.Stopping || s.Orders.Halted
	awaitsOthers := s.Policy.Fence || s.Policy.VIPLater // the address follows the clearance, or its place among the units
	w.judgeLocked(invUnbindHasCause, !holds || !isWell || isOrdered || awaitsOthers).
		orFail("%s removes the address, although it holds, is healthy, and is to stay", h.name)
}
