package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

const (
	restartSection = "restart"
	restarted      = "vipd restart"

	broken = "broken" // connections that were lost
	moved  = "moved"  // 1 if another host has answered, or the command has failed
)

// restartCells lists what is restarted, and how often. Only the first has a target.
func restartCells() []cell {
	serving := func(s system, runs int) cell {
		if s.groups == 0 {
			s.service = onHolder
		}
		return cell{system: s, runs: runs}
	}
	return []cell{
		serving(plainVipd(), variantRuns), serving(relayVipd(), cellRuns), serving(witnessVipd(), cellRuns), serving(groupedVipd(tenGroups, 10), cellRuns),
	}
}

// measureRestarts restarts the holder's daemon again and again, in one lab at a time.
func measureRestarts(ctx context.Context, b *bench, r *record) error {
	for _, c := range restartCells() {
		a, err := openArena(ctx, c.system, b.vipd)
		if err != nil {
			return err
		}
		if err = restartRepeatedly(ctx, a, b.runs(c.runs), r); err != nil {
			err = fmt.Errorf("%s: %w", c.system.name, err)
		}
		err = errors.Join(err, os.WriteFile(filepath.Join(b.out, "restart "+c.system.name+".log"), a.logs(), 0o644), a.Close())
		if err != nil {
			return err
		}
	}
	return nil
}

func restartRepeatedly(ctx context.Context, a *arena, runs int, r *record) error {
	interval := time.Millisecond
	if a.system.groups > 0 {
		interval = sparseProbes
	}
	for _, vip := range a.vips() {
		p, err := a.StartProberFor(vip, interval)
		if err != nil {
			return err
		}
		a.probers = append(a.probers, p)
	}
	holder, err := a.settle(ctx)
	if err != nil {
		return err
	}
	breaks := func() int { return 0 }
	if a.system.service != noService {
		route := " dev eth0"
		if a.system.relay {
			route = " via " + a.Others(holder)[0].Address.String()
		}
		if err := a.Client.IP("route replace " + a.Floating.String() + route); err != nil {
			return err
		}
		if err := poll(ctx, "the service answers", func() bool {
			page, err := a.Client.Exec(ctx, "curl", "-sf", "-m", "1", "http://"+a.Floating.String()+"/")
			return err == nil && page.Code == 0
		}); err != nil {
			return err
		}
		clients := a.StartPersistentLoad(persistentClients)
		defer clients.Stop()
		breaks = func() int { return len(clients.Breaks()) }
	}
	for range runs {
		began, lost := time.Now(), breaks()
		failure := command(ctx, holder, "restart")
		if lab.Pause(ctx, detect); ctx.Err() != nil { // for the gate's programs to be replaced, and the first renewals
			return ctx.Err()
		}
		seen := observation{broken: float64(breaks() - lost), outage: 0, overlap: 0, moved: 0}
		for _, p := range a.probers {
			t := p.Timeline(p.At(began)).Between(p.At(began), p.Now()-2*interval)
			seen[outage], seen[overlap] = max(seen[outage], ms(t.Longest())), max(seen[overlap], ms(t.Overlap()))
			if failure != nil || slices.ContainsFunc(a.Others(holder), func(h *lab.Host) bool { return t.First(h.Name) >= 0 }) {
				seen[moved] = 1
			}
		}
		for metric, value := range seen {
			r.add(key(a.system.name, restarted, metric), value)
		}
		if failure != nil {
			r.fail(failure)
			if holder, err = a.settle(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// restartBlock has its own origin, because the section can be measured alone.
func restartBlock(r *results) block {
	t := newTable("system", "n", "without a lost probe", "longest pause, ms", "broken connections", "moves")
	for _, c := range restartCells() {
		of := func(metric string) samples { return r.of(c.system.name, restarted, metric) }
		pauses, connections := of(outage), whole(of(broken).sum())
		if c.system.service == noService {
			connections = "–"
		}
		t.row(c.system.name, count(pauses), fmt.Sprint(len(pauses)-pauses.positive()), whole(pauses.max()), connections, whole(of(moved).sum()))
	}
	command := "sudo go run ./internal/test/bench -only restart"
	if r.Scale != 1 {
		command += fmt.Sprintf(" -scale %v", r.Scale)
	}
	return block{restartSection, fmt.Sprintf("%s\nCommit %s, %s, `%s`.\n", t, cmp.Or(r.Commit, "unknown"), r.Date, command)}
}
