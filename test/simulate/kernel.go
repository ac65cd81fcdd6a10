package simulate

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/vip"
)

// kernel is the state of a host's kernel: the gate and the address. The state outlives the daemon,
// but not a loss of power. world.mu guards all fields.
type kernel struct {
	deadline       lease.Instant // of the gate
	armed          bool
	boundUngreeted bool // the address was once bound before the relays of the members were told
	noCarrier      bool
	disarmed       lease.Instant // when the gate was disarmed, if armed is false
	bound          bool
	mustUnbind     bool                 // the address was bound since the last verdict on its removal
	validUntil     lease.Instant        // when the kernel removes the address
	stuck          bool                 // the last attempt to remove the address has failed
	noExpiry       bool                 // the kernel never removes the address, only the daemon does
	lastOpen       lease.Instant        // the last known instant at which the gate was open
	opened         time.Time            // when the gate was opened last
	announced      map[string]time.Time // when the neighbours last heard an announcement, by address
	reset          lease.Instant        // when clients last got a reset: a closed gate drops the resets
	leased         lease.Instant        // the end of a lease during which the gate was armed again, which closes the gate
	faults         kernelFaults
	relay          *relay // nil if none is configured

	gated    []string // the addresses behind the gate
	withheld []string // the addresses behind the second gate, which never opens
	routes   []string // of the configuration
	removed  []string // see [host.noteRemovals]
	armedBy  *vipd    // the session that has armed the gate

	drift chan struct{} // belongs to the living daemon; holds a token after a change
}

// kernelFaults says which calls the kernel refuses at present.
type kernelFaults struct{ arm, bind, unbind, route bool }

func (k *kernel) isOpen(now lease.Instant) bool { return now < k.deadline }
func (k *kernel) has(now lease.Instant) bool    { return k.bound && (k.noExpiry || now < k.validUntil) }

// closedFor returns how long the gate has been closed; 0 if the gate is open.
func (k *kernel) closedFor(now lease.Instant) time.Duration {
	if k.isOpen(now) {
		return 0
	}
	return now.Sub(max(k.lastOpen, k.deadline))
}

func (k *kernel) set(now, deadline lease.Instant) {
	if k.isOpen(now) {
		k.lastOpen = now
	} else {
		k.lastOpen = max(k.lastOpen, k.deadline)
	}
	k.deadline = deadline
}

// unarmedFor returns how long the gate has been missing; 0 if the gate is armed.
func (k *kernel) unarmedFor(now lease.Instant) time.Duration {
	if k.armed {
		return 0
	}
	return now.Sub(k.disarmed)
}

func (k *kernel) disarm(now lease.Instant) {
	if k.armed {
		k.armed, k.disarmed = false, now
	}
}

// changed tells the daemon of a change, as a netlink message does.
func (k *kernel) changed() {
	select {
	case k.drift <- struct{}{}:
	default:
	}
}

// calls are the system calls of one process of a daemon.
type calls struct {
	host    *host
	process *process
}

var (
	errDead   = errors.New("the process is dead")
	errKernel = errors.New("operation not permitted")
)

// do performs a system call, unless the process has died.
func (c calls) do(f func(k *kernel, now lease.Instant) error) error {
	c.process.pass()
	w := c.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if c.process.dead.Load() {
		return errDead
	}
	defer w.vips.gateChanged(c.host)
	return f(&c.host.kernel, c.host.clock.now())
}

// SetDeadline moves the deadline of the gate.
func (c calls) SetDeadline(boottime int64) {
	_ = c.do(func(k *kernel, now lease.Instant) error {
		was := k.isOpen(now)
		c.host.world.steadiness.stored(c.host, k.deadline.Sub(now), lease.Instant(boottime).Sub(now))
		k.set(now, lease.Instant(boottime))
		switch {
		case k.isOpen(now):
			c.host.world.checkGates(c.host, !was)
		case was:
			c.host.world.checkClose(c.host)
		}
		return nil
	})
}

// Arm attaches a closed gate.
func (c calls) Arm() error {
	return c.do(func(k *kernel, now lease.Instant) error {
		if k.faults.arm {
			k.disarm(now)
			return errKernel
		}
		k.leased = max(k.leased, k.deadline)
		k.set(now, 0)
		k.armed = true
		if d := c.host.daemon; d != nil && d.settings != nil && d != k.armedBy {
			k.armedBy, k.gated, k.withheld = d, ips(d.settings.Load().VIP.Addresses), nil
			k.routes = routed(d.settings.Load().VIP)
		}
		if s := &c.host.settings; s.VIP.Relay != nil && !s.Node.Witness {
			k.relay = &relay{answered: make(map[netip.Addr]lease.Instant)}
		}
		return nil
	})
}

// Check returns an error if the gate is not attached.
func (c calls) Check() error {
	return c.do(func(k *kernel, _ lease.Instant) error {
		if !k.armed {
			return errors.New("the filter is gone")
		}
		return nil
	})
}

// Broken returns the same as Check.
func (c calls) Broken() error { return c.Check() }

// Bind binds the address.
func (c calls) Bind(validFor time.Duration) error {
	return c.do(func(k *kernel, now lease.Instant) error {
		if k.faults.bind {
			return errKernel
		}
		c.host.world.checkBind(c.host, now)
		c.host.world.checkFenced(c.host, now)
		k.boundUngreeted = k.boundUngreeted || !k.bound && k.relay != nil && k.relay.greeted.Before(k.opened)
		k.stuck = false
		k.bound, k.validUntil = true, now.Add((validFor + time.Second - 1).Truncate(time.Second))
		if k.faults.route {
			return errRoute
		}
		return nil
	})
}

// Bindable returns the error that Bind would return.
func (c calls) Bindable() error {
	return c.do(func(k *kernel, _ lease.Instant) error {
		if k.faults.bind {
			return errKernel
		}
		if k.noCarrier {
			return noCarrier{}
		}
		if k.faults.route {
			return errRoute
		}
		return nil
	})
}

// Present lists the address if the address is bound.
func (c calls) Present() ([]string, error) {
	bound, err := c.Bound()
	if !bound {
		return nil, err
	}
	return []string{"the address"}, err
}

// ResetConnections resets connections, of which the simulation has none.
func (c calls) ResetConnections() error {
	return c.do(func(k *kernel, now lease.Instant) error {
		if k.isOpen(now) {
			k.reset = now
			c.host.world.checkResetAfterRestart(c.host)
			c.host.world.checkReset(c.host)
		}
		return nil
	})
}

// Connections finds none.
func (calls) Connections() ([]cluster.Connection, error) { return nil, nil }

// Tickle has nobody to tell.
func (calls) Tickle([]cluster.Connection) error { return nil }

// Unbind removes the address.
func (c calls) Unbind() error {
	return c.do(func(k *kernel, now lease.Instant) error {
		if k.has(now) && k.isOpen(now) {
			c.host.world.checkUnbind(c.host)
		}
		if k.stuck = k.faults.unbind; k.stuck {
			return errKernel
		}
		k.bound = false
		return nil
	})
}

// Bound reports whether the address is bound.
func (c calls) Bound() (bool, error) {
	var bound bool
	err := c.do(func(k *kernel, now lease.Instant) error {
		bound = k.has(now)
		return nil
	})
	return bound, err
}

// Deadline returns when the gate closes.
func (c calls) Deadline() (deadline lease.Instant) {
	_ = c.do(func(k *kernel, _ lease.Instant) error {
		deadline = k.deadline
		return nil
	})
	return deadline
}

// Watch only waits: the simulation itself tells the daemon of changes, see Changed.
func (calls) Watch(ctx context.Context, ready func()) error {
	ready()
	<-ctx.Done()
	return nil
}

// Changed returns a channel that holds a token after a change by others.
func (c calls) Changed() <-chan struct{} {
	c.host.world.mu.Lock()
	defer c.host.world.mu.Unlock()
	return c.host.kernel.drift
}

// Foreign finds nothing, because only the daemon binds the address.
func (calls) Foreign() ([]string, error) { return nil, nil }

// Close closes the gate and removes the address.
func (c calls) Close() error {
	c.SetDeadline(0)
	return c.Unbind()
}

// Clear closes the gate, removes the address, and removes the gate.
func (c calls) Clear() error {
	if err := c.Close(); err != nil {
		return err
	}
	return c.do(func(k *kernel, now lease.Instant) error {
		k.disarm(now)
		k.relay = nil
		return nil
	})
}

// Dropped counts nothing.
func (calls) Dropped() uint64 { return 0 }

// Announced counts nothing.
func (calls) Announced() uint64 { return 0 }

// Change records which addresses are behind the gate. The simulation binds them as one.
func (c calls) Change(next vip.Config, validFor time.Duration) error {
	addresses := ips(next.Addresses)
	if c.host.refusesChange.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	return c.do(func(k *kernel, _ lease.Instant) error {
		if c.host.refusesChange.Load() && !slices.Equal(k.gated, addresses) {
			return errKernel
		}
		c.host.noteRemovals(next)
		if _, kept := shared(k.gated, addresses); !kept && len(addresses) > 0 && validFor == 0 {
			k.bound = false // the old addresses are gone, and the new ones are not to be bound yet
		}
		k.gated, k.routes = addresses, routed(next)
		c.host.noteAddresses()
		return nil
	})
}

// Withhold records which addresses are behind the gate that never opens.
func (c calls) Withhold(addresses []vip.Address) error {
	if c.host.refusesChange.Load() && len(addresses) > 0 {
		return errKernel
	}
	return c.do(func(k *kernel, _ lease.Instant) error {
		k.withheld = ips(addresses)
		return nil
	})
}

func ips(addresses []vip.Address) (list []string) {
	for _, a := range addresses {
		list = append(list, a.Prefix.Addr().String())
	}
	return list
}
