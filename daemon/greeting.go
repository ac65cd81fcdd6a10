package daemon

import (
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/agent"
)

// greetingKernel points the members' relays at this host before it binds the VIPs. From then on this host resets
// the previous holder's connections, and their clients reconnect at once through any member. One that still
// relayed to the previous holder would lose the SYN.
type greetingKernel struct {
	agent.Kernel
	group   *group
	greeted atomic.Uint64 // term
}

// Bind greets the members once per term, and binds the VIPs.
func (k *greetingKernel) Bind(validFor time.Duration) error {
	if l := k.group.node.Lease(); l.Held && k.greeted.Swap(l.Term) != l.Term {
		k.group.relay.Greet(l.Term)
	}
	return k.Kernel.Bind(validFor)
}
