package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

const (
	restarted   = "vipd restart"
	restartRuns = 40

	broken = "broken" // connections that were lost
	moved  = "moved"  // 1 if another host has answered, or the command has failed
)

// restartCells lists what is restarted, and how often. The first has a target.
func restartCells() []cell {
	serving := func(s system, runs int) cell {
		if s.groups == 0 {
			s.service = onHolder
		}
		return cell{system: s, runs: runs}
	}
	linked := groupedVipd(withLinks, 10)
	linked.interfaces = 100
	return []cell{serving(plainVipd(), restartRuns), serving(relayVipd(), slowRuns), serving(witnessVipd(), slowRuns), serving(linked, slowRuns)}
}

// measureRestarts restarts the holder's daemon again and again, in one lab at a time.
func measureRestarts(ctx context.Context, b *bench, r *record) error {
	installed := filepath.Join(b.out, "vipd")
	if err := install(ctx, b.vipd, installed); err != nil {
		return err
	}
	defer os.Remove(installed)
	upgrade := func() error { return install(ctx, b.vipd, installed) }
	for _, c := range restartCells() {
		a, err := openArena(ctx, c.system, installed)
		if err != nil {
			r.fail(err)
			continue
		}
		if err = restartRepeatedly(ctx, a, b.runs(c.runs), upgrade, r); err != nil {
			err = fmt.Errorf("%s: %w", c.system.name, err)
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(b.out, "restart "+c.system.name+".log"), []byte(a.logs()), 0o644), a.Close())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			r.fail(err)
		}
	}
	return nil
}

// install replaces a file with a new copy, as a package does.
func install(ctx context.Context, from, to string) error {
	return exec.CommandContext(ctx, "install", "-m", "0755", from, to).Run()
}

// restartRepeatedly calls upgrade before every second restart.
func restartRepeatedly(ctx context.Context, a *arena, runs int, upgrade func() error, r *record) error {
	if err := a.startProbers(); err != nil {
		return err
	}
	holder, err := a.settleService(ctx)
	if err != nil {
		return err
	}
	breaks := func() int { return 0 }
	if a.system.service != noService {
		clients := a.StartPersistentLoad(persistentClients)
		defer clients.Stop()
		breaks = func() int { return len(clients.Breaks()) }
	}
	for i := range runs {
		if i%2 == 1 {
			if err := upgrade(); err != nil {
				return err
			}
		}
		lost := breaks()
		seen, failure := restartOnce(ctx, a, holder)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if failure != nil {
			r.fail(failure)
		}
		if seen[moved] > 0 || !a.answers(holder) { // or the next runs would restart a standby, and count this move again
			holder, err = a.settleService(ctx)
		}
		seen[broken] = float64(breaks() - lost)
		if r.observed(seen, a.system.name, restarted); err != nil {
			return err
		}
	}
	return nil
}

// settleService is [arena.settle], and then routes the client to the service.
func (a *arena) settleService(ctx context.Context) (*lab.Host, error) {
	holder, err := a.settle(ctx)
	if err != nil || a.system.service == noService {
		return holder, err
	}
	route := " dev eth0"
	if a.system.relay {
		route = " via " + a.Others(holder)[0].Address.String()
	}
	if err := a.Client.IP("route replace " + a.Floating.String() + route); err != nil {
		return nil, err
	}
	return holder, poll(ctx, "the service answers", func() bool {
		page, err := a.Client.Exec(ctx, "curl", "-sf", "-m", "1", "http://"+a.Floating.String()+"/")
		return err == nil && page.Code == 0
	})
}

// restartOnce returns what the probers see, also if the command fails.
func restartOnce(ctx context.Context, a *arena, holder *lab.Host) (observation, error) {
	began := time.Now()
	err := command(ctx, holder, "restart")
	lab.Pause(ctx, detect) // for the gate's programs to be replaced, and the first renewals
	seen := observation{outage: 0, anyOverlap: 0, moved: 0}
	for _, p := range a.probers {
		t := p.Timeline(p.At(began))
		t = t.Between(0, p.Now()-2*t.Interval)
		seen[outage], seen[anyOverlap] = max(seen[outage], ms(t.Longest())), max(seen[anyOverlap], ms(t.Overlap()))
		if err != nil || takenOver(t, holder) {
			seen[moved] = 1
		}
	}
	return seen, err
}

func restartTable(r *results) string {
	t := versus.NewMarkdown("system", "n", "without a lost probe", "longest pause, ms", "broken connections", "moves")
	for _, c := range restartCells() {
		of := func(metric string) samples { return r.of(c.system.name, restarted, metric) }
		pauses, connections := of(outage), whole(of(broken).sum())
		if c.system.service == noService {
			connections = "–"
		}
		t.Row(c.system.name, count(pauses), fmt.Sprint(len(pauses)-pauses.positive()), whole(pauses.max()), connections, whole(of(moved).sum()))
	}
	return t.String()
}
