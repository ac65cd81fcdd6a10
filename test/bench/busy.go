package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

const (
	busyRuns     = 4 // a start takes long at full size
	idleSeconds  = 8
	resetRuns    = 2
	vipClients   = 10_000
	resetTimeout = 8 * time.Second
)

// The sizes of the busy host.
const (
	idleHost = "idle"
	fullHost = "full size"
)

// The figures of the busy host.
const (
	startTime    = "start"
	reloadTime   = "reload"
	movedFrom    = "switchover from it"
	movedTo      = "switchover to it"
	failedOverTo = "failover to it"
	clientsReset = "clients reset"
	lastReset    = "last reset"
)

func busyTimes() []string { return []string{startTime, reloadTime, movedFrom, movedTo, failedOverTo} }

// busyLab has a host with ballast, an idle host and a witness. So the busy host is part of every move.
type busyLab struct {
	*arena
	bench      *bench
	record     *record
	busy, peer *lab.Host
	size       string
}

// measureBusyHost measures one host as it grows. The sizes can't run side by side, since all
// namespaces share the kernel's hash tables of sockets and conntrack entries.
func measureBusyHost(ctx context.Context, b *bench, r *record) (err error) {
	s := plainVipd()
	s.name, s.votesOnly = "vipd, busy host", true
	a, err := openArena(ctx, s, b.vipd)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, os.WriteFile(filepath.Join(b.out, "busy.log"), []byte(a.logs()), 0o644), a.Close())
		lab.Pause(ctx, 3*time.Second) // the kernel removes the ballast in the background
	}()
	if err := errors.Join(a.startProbers(), a.Client.IP("route replace "+a.Floating.String()+" dev eth0")); err != nil {
		return err
	}
	l, extra := &busyLab{arena: a, bench: b, record: r, busy: a.Hosts[0], peer: a.Hosts[1]}, &ballast{host: a.Hosts[0]}
	for _, size := range []struct {
		name  string
		share float64
	}{{idleHost, 0}, {fullHost, 1}} {
		l.size = size.name
		if err := extra.grow(ctx, size.share*min(1, b.scale)); err != nil {
			return err
		}
		b.note("%s: built", l.size)
		if err := l.measure(ctx, extra); err != nil {
			return err
		}
	}
	return nil
}

func (l *busyLab) add(figure string, value float64) { l.record.add(key(l.size, figure), value) }

func (l *busyLab) measure(ctx context.Context, extra *ballast) error {
	counts, err := extra.count(ctx)
	if err != nil {
		return err
	}
	l.record.observed(counts, l.size)
	stop, began := extra.changeLinks(ctx), l.Prober.Now()
	l.repeat(ctx, 1, l.idle)
	l.repeat(ctx, resetRuns, l.resetClients)
	l.repeat(ctx, busyRuns, l.operate)
	l.record.add(key(l.system.name, l.size, anyOverlap), ms(l.Prober.Timeline(began).Overlap()))
	return errors.Join(stop(), ctx.Err())
}

// repeat begins each run with the VIP on the busy host. After a failed run it restarts the daemons.
func (l *busyLab) repeat(ctx context.Context, runs int, run func(context.Context) error) {
	for left, failures := l.bench.runs(runs), 0; left > 0 && failures < maxFailures; {
		err := l.moveTo(ctx, l.busy)
		if err == nil {
			err = run(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			left--
			continue
		}
		failures++
		l.record.fail(fmt.Errorf("%s: %w", l.size, errors.Join(err, crash().repair(ctx, l.arena, l.peer), l.Daemons[l.busy].Restart())))
	}
}

// moveTo waits for the normal state with the given holder.
func (l *busyLab) moveTo(ctx context.Context, h *lab.Host) error {
	return poll(ctx, h.Name+" holds the VIP", func() bool {
		holder, err := l.settle(ctx)
		if err == nil && holder != h {
			_ = command(ctx, holder, "transfer") // the next poll repeats it
		}
		return err == nil && holder == h
	})
}

// operate takes the busy host through each timed operation, and leaves the VIP there.
func (l *busyLab) operate(ctx context.Context) error {
	for range 3 {
		began := time.Now()
		if err := command(ctx, l.busy, "reload"); err != nil {
			return err
		}
		l.add(reloadTime, ms(time.Since(began)))
	}
	for _, figure := range []string{movedFrom, movedTo, movedFrom, movedTo, movedFrom} {
		from := l.busy
		if figure == movedTo {
			from = l.peer
		}
		if err := l.move(ctx, figure, from, switchover()); err != nil {
			return err
		}
	}
	if err := l.start(ctx); err != nil {
		return err
	}
	if err := l.moveTo(ctx, l.peer); err != nil {
		return err
	}
	return l.move(ctx, failedOverTo, l.peer, crash())
}

func (l *busyLab) move(ctx context.Context, figure string, from *lab.Host, f fault) error {
	if !l.answers(from) {
		if err := l.moveTo(ctx, from); err != nil {
			return err
		}
	}
	seen, err := f.observe(ctx, l.arena, from, f.cause)
	if err != nil {
		return err
	}
	l.add(figure, seen[outage])
	return f.repair(ctx, l.arena, from)
}

// start measures the time until the daemon reports that it is ready.
func (l *busyLab) start(ctx context.Context) error {
	d := l.Daemons[l.busy]
	if err := d.Stop(); err != nil {
		return err
	}
	began := time.Now()
	if err := d.Restart(); err != nil {
		return err
	}
	l.add(startTime, ms(time.Since(began)))
	return ctx.Err()
}

func (l *busyLab) idle(ctx context.Context) error {
	last, err := usageOf(l.Daemons[l.busy])
	if err != nil {
		return err
	}
	for range l.bench.runs(idleSeconds) {
		lab.Pause(ctx, time.Second)
		now, err := usageOf(l.Daemons[l.busy])
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		l.add(idleCPU, now.percentSince(last))
		last = now
	}
	return nil
}

// resetClients counts the clients that a switchover from the busy host resets.
func (l *busyLab) resetClients(ctx context.Context) error {
	n := min(vipClients, l.bench.runs(vipClients))
	for _, h := range []*lab.Host{l.busy, l.peer} {
		server, err := startRole(ctx, h, serverRole, n)
		if err != nil {
			return err
		}
		defer server.Stop() // a reboot would start a killed one again
	}
	var clients silentClients
	defer clients.close()
	if err := clients.connect(ctx, l.Client, l.Floating, n); err != nil {
		return err
	}
	if holder, err := l.settle(ctx); err != nil { // the burst of connections may have delayed some probes
		return err
	} else if lost := clients.closeReset(); holder != l.busy || lost > 0 {
		return fmt.Errorf("before the switchover, %s holds and %d clients have been reset", holder, lost)
	}
	began, reset, last := time.Now(), 0, time.Duration(0)
	if err := transfer(ctx, l.arena, l.busy); err != nil {
		return err
	}
	for ; reset < n && time.Since(began) < resetTimeout && ctx.Err() == nil; lab.Pause(ctx, 20*time.Millisecond) {
		if more := clients.closeReset(); more > 0 {
			reset, last = reset+more, time.Since(began)
		}
	}
	if ctx.Err() == nil {
		l.add(clientsReset, float64(reset))
		l.add(lastReset, ms(last))
	}
	return ctx.Err()
}

func busyTable(r *results) string {
	t := versus.NewMarkdown("busy host", "n", idleHost, fullHost)
	row := func(title, figure string, text func(samples) string) {
		t.Row(title, count(r.of(fullHost, figure)), text(r.of(idleHost, figure)), text(r.of(fullHost, figure)))
	}
	largest := func(s samples) string { return whole(s.max()) }
	for _, figure := range []string{socketCount, conntrackCount, routeCount, interfaceCount} {
		row(figure, figure, largest)
	}
	for _, figure := range busyTimes() {
		row(figure+", ms (median / max)", figure, medianAndMax)
	}
	row("mean idle CPU, % of a core", idleCPU, func(s samples) string { return number(s.mean(), 2) })
	row("clients reset, worst run", clientsReset, func(s samples) string { return whole(s.min()) })
	row("last reset after the command, ms", lastReset, largest)
	return t.String()
}
