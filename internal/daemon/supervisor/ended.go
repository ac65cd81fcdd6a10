package supervisor

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
)

// This file looks for a sign that the service has ended although the hook that had to stop it has failed. Such a sign
// is no proof. It counts only in a group without fencing or storage, which needs no proof after a crash either.
//
// vipd does not know what a hook starts, so it compares the host's listening sockets around the hooks.

// port is an address on which a program listens.
type port struct {
	at  netip.AddrPort
	udp bool
}

// trace is what the hooks have shown of the service since its last start.
type trace struct {
	opened      []port // by the MASTER hook
	seen        []port // after that hook, or before one that had to stop the service
	startFailed bool
}

// noteStart begins the trace with the ports before and after a MASTER hook. The hook may have run before, and have left
// ports open.
func (t *trace) noteStart(before, after []port, failed bool) {
	t.opened = slices.DeleteFunc(slices.Clone(after), func(p port) bool {
		return slices.Contains(before, p) && !slices.Contains(t.opened, p)
	})
	t.seen = after
	t.startFailed = failed
}

// see adds the ports that are open before a stop.
func (t *trace) see(open []port) { t.seen = append(t.seen, except(open, t.seen)...) }

// notifyAndTrace is [Hooks.notify], except that a stop which fails counts as done if the service has ended all the same.
func (x *Hooks) notifyAndTrace(ctx context.Context, e hooks.Event) error {
	mayRun := x.g.Agent.State().Run.Service == dirty.MayRun
	if !mayRun || !x.g.Active().Hooks.Notifies() || x.g.Units.NeedsProof() {
		return x.notify(ctx, e)
	}
	before := x.openPorts()
	err := x.notify(ctx, e)
	failed := err != nil && !errors.Is(err, dirty.ErrNoHook)
	if e.State == string(agent.Master) {
		x.trace.noteStart(before, x.openPorts(), failed)
		return err
	}
	x.trace.see(before)
	if failed && ctx.Err() == nil && x.hasEnded(ctx) {
		x.g.Log.Warn("the hook has failed, but the service has ended, so another host may start it",
			zap.String("state", e.State), zap.String("error", hint.Text(err)))
		return nil
	}
	return err
}

// hasEnded reports whether the service seems to have ended, or ends with the host. It has not while a port is open that
// the MASTER hook has opened. Otherwise any of these is a sign:
//   - A port has closed.
//   - The start or a holder check has failed.
//   - The group has units. They stop after the hook, and their stop is verified.
func (x *Hooks) hasEnded(ctx context.Context) bool {
	if x.last == string(agent.Stop) && x.g.Systemd.ShuttingDown(ctx) {
		return true
	}
	listeners, err := x.g.Systemd.Sockets()
	if err != nil {
		return false
	}
	open := portsOf(listeners)
	units := x.g.Active().Services
	ofHook := x.trace.opened
	for _, s := range units {
		ofUnit, _, _ := x.g.Systemd.Listeners(ctx, s.Unit) // a port that is not attributed counts as the hook's
		ofHook = except(ofHook, portsOf(ofUnit))
	}
	if slices.ContainsFunc(ofHook, func(p port) bool { return slices.Contains(open, p) }) {
		return false
	}
	hasFailed := x.trace.startFailed || x.g.Agent.State().Service.Failed
	return len(except(x.trace.seen, open)) > 0 || hasFailed || len(units) > 0
}

// openPorts returns the ports of this host. If they cannot be read, no port is later seen to close.
func (x *Hooks) openPorts() []port {
	listeners, _ := x.g.Systemd.Sockets()
	return portsOf(listeners)
}

func portsOf(listeners []netstate.Listener) (all []port) {
	for _, l := range listeners {
		if !l.UDP || l.At.Port() < netstate.FirstEphemeralPort {
			all = append(all, port{l.At, l.UDP})
		}
	}
	return all
}

// except returns the ports of all that are not among others.
func except(all, others []port) []port {
	return slices.DeleteFunc(slices.Clone(all), func(p port) bool { return slices.Contains(others, p) })
}
