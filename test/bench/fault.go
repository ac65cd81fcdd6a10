package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

const (
	takeOverTimeout = 15 * time.Second       // an outage that has not ended by then is recorded with this length
	aftermath       = 100 * time.Millisecond // how long a fault lasts after another host has answered
)

// The names of the faults, in samples and on the page.
const (
	crashed       = "holder crashes"
	switchedOver  = "switchover"
	stopped       = "daemon is stopped"
	frozen        = "daemon freezes"
	partitioned   = "holder is cut off from its peers"
	underClients  = "switchover behind the load balancer"
	crashBalanced = "crash behind the load balancer"
)

// The metrics of a run. Times are in milliseconds.
const (
	outage     = "outage"
	overlap    = "overlap"     // two hosts answered during the fault
	anyOverlap = "any overlap" // the same, including the repair
)

// observation is the value of each metric in one run.
type observation map[string]float64

// action does something to the holder.
type action func(ctx context.Context, a *arena, holder *lab.Host) error

// fault is an event with its measurement and its repair.
type fault struct {
	name    string
	cause   action
	observe func(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error)
	repair  action
}

// crash cuts the host off, and reboots it after the failover. Its peers' connections to it go stale.
func crash() fault {
	halt := func(_ context.Context, a *arena, h *lab.Host) error { return a.Halt(h) }
	return fault{crashed, halt, probe, func(_ context.Context, _ *arena, h *lab.Host) error { return errors.Join(h.Reboot(), h.Heal()) }}
}

func switchover() fault { return fault{switchedOver, transfer, probe, nothing} }

func stop() fault {
	return fault{
		stopped, func(_ context.Context, a *arena, h *lab.Host) error { return a.Daemons[h].Stop() },
		probe, func(_ context.Context, a *arena, h *lab.Host) error { return a.Daemons[h].Restart() },
	}
}

func freeze() fault { return fault{frozen, signal(unix.SIGSTOP), probe, signal(unix.SIGCONT)} }

func partition() fault {
	return fault{partitioned, func(_ context.Context, _ *arena, h *lab.Host) error { return h.CutPeers(lab.Both) }, probe, heal}
}

func nothing(context.Context, *arena, *lab.Host) error          { return nil }
func cutPower(_ context.Context, _ *arena, h *lab.Host) error   { return h.Crash() }
func heal(_ context.Context, _ *arena, h *lab.Host) error       { return h.Heal() }
func transfer(ctx context.Context, _ *arena, h *lab.Host) error { return command(ctx, h, "transfer") }

func signal(sig unix.Signal) action {
	return func(_ context.Context, a *arena, h *lab.Host) error { return a.Daemons[h].Signal(sig) }
}

// probe causes a fault at a random phase, and returns what the probers see until another host
// answers. With several groups it returns the worst.
func probe(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	lab.Pause(ctx, rand.N(a.system.phase))
	began := time.Now()
	if err := cause(ctx, a, holder); err != nil {
		return nil, err
	}
	for _, p := range a.probers {
		for !takenOver(p.Timeline(p.At(began)), holder) && time.Since(began) < takeOverTimeout && ctx.Err() == nil {
			lab.Pause(ctx, aftermath/2)
		}
	}
	lab.Pause(ctx, aftermath)
	seen := observation{}
	for _, p := range a.probers {
		t := p.Timeline(p.At(began)).Between(0, p.Now()-aftermath/4) // the newest probes may still be answered
		seen[outage], seen[overlap] = max(seen[outage], ms(t.Longest())), max(seen[overlap], ms(t.Overlap()))
	}
	return seen, ctx.Err()
}

func takenOver(t lab.Timeline, from *lab.Host) bool { return len(t.Successors(from.Name)) > 0 }

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
