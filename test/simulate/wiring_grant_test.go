package simulate

import (
	"testing"
	"time"
)

// The leader of the default group gets its first VIP just as it loses the quorum that could grant it.
func TestAgentStopsWaitingForAGrantWhenItsLeaseEnds(t *testing.T) {
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		d := r.vm1.session()
		r.vm2.retire()
		r.running.Go(func() { _ = r.vm1.deploy(layout{"": {outside}, "web": {inside}}, nil, nil) }) // see the next line
		r.within(r.detect/2, "the group has a VIP", func() bool { s := d.agent.State(); return s.Lease.Held && !s.Policy.Bare })
		r.within(r.detect, "the lease ends", func() bool { return !d.node.Lease().Held })
		r.within(r.detect/2, "the agent notices", func() bool { return !d.agent.State().Lease.Held })
		r.throughout(3*time.Second, "the host stays eligible", func() bool { return d.agent.State().Addresses.Obstacle == "" })
		r.vm2.reinstate()
	}, laidOut(layout{"web": {inside}}))
}
