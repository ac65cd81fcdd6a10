package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

const (
	faultTime     = 3 * time.Second // how long each fault of the table lasts
	fenceTimeout  = 2 * time.Second
	pairFaultRuns = 3
)

// The names of keepalived on two hosts.
const (
	keepPairDefault = "keepalived, 2 hosts, defaults"
	keepPairTuned   = "keepalived, 2 hosts, advert_int 0.14"
)

// The names of the faults that only two hosts meet.
const (
	killed         = "daemon is killed"
	unplugged      = "holder's cable is pulled"
	split          = "network splits"
	standbyCrashed = "standby crashes"
)

// The metrics of those faults.
const (
	unserved = "unserved" // 1 if nobody answered in the last detect of the fault
	healing  = "healing"  // how long two hosts answered after a split had ended
)

func pairName(mode pair.Mode) string { return fmt.Sprintf("%s, pair %s", plain, mode) }

// allowedOverlap returns the key of the only series in which two vipd hosts may answer.
func allowedOverlap() string { return key(pairName(pair.Available), split, anyOverlap) }

func pairVipd(mode pair.Mode) system {
	s := plainVipd()
	s.name, s.hosts, s.pair, s.fenced = pairName(mode), 2, mode, mode == pair.Fence
	return s
}

func twoKeepalived(name string, s system) system {
	s.name, s.hosts = name, 2
	return s
}

// takesOverAtOnce is false if a failover waits for an operator or a fence device.
func (s system) takesOverAtOnce() bool { return s.pair == "" || s.pair == pair.Available }

// pairSystems returns the columns of the table of faults.
func pairSystems() (all []system) {
	for _, mode := range pair.Modes() {
		all = append(all, pairVipd(mode))
	}
	return append(all, twoKeepalived(keepPairTuned, tunedKeepalived()))
}

// switchoverSystems returns the pairs, and the three hosts that they compare with.
func switchoverSystems() (all []system) {
	for _, mode := range pair.Modes() {
		all = append(all, pairVipd(mode))
	}
	unfenced, fenced := plainVipd(), plainVipd()
	unfenced.name, fenced.name, fenced.fenced = "vipd, 3 hosts", "vipd, 3 hosts with fencing", true
	return append(all, unfenced, fenced)
}

// measurePairCrashes gives each system the machine to itself.
func measurePairCrashes(ctx context.Context, b *bench, r *record) error {
	rested := pairVipd(pair.Available)
	rested.rest = connectTime
	return errors.Join(
		inRounds(cell{rested, crash(), headlineRuns, 1})(ctx, b, r),
		inRounds(cell{twoKeepalived(keepPairTuned, tunedKeepalived()), crash(), headlineRuns, 1})(ctx, b, r))
}

// measurePairs measures keepalived's defaults, and switchovers. Those have one lab at a time, since a command outlasts
// the stagger.
func measurePairs(ctx context.Context, b *bench, r *record) error {
	err := inRounds(cell{twoKeepalived(keepPairDefault, defaultKeepalived()), crash(), slowRuns, 4})(ctx, b, r)
	for _, s := range switchoverSystems() {
		err = errors.Join(err, inRounds(cell{s, switchover(), cellRuns, 1})(ctx, b, r))
	}
	return err
}

// measurePairFaults measures one system after the other, each with a lab for every fault.
func measurePairFaults(ctx context.Context, b *bench, r *record) (err error) {
	for _, s := range pairSystems() {
		var cells []cell
		for _, f := range pairFaults() {
			if f.name != crashed || !s.takesOverAtOnce() { // measurePairCrashes has the other crashes
				cells = append(cells, cell{s, f, pairFaultRuns, 1})
			}
		}
		err = errors.Join(err, inRounds(cells...)(ctx, b, r))
	}
	return err
}

// pairFaults returns the rows of the table of faults.
func pairFaults() []fault {
	onStandby := func(do action) action {
		return func(ctx context.Context, a *arena, holder *lab.Host) error { return do(ctx, a, a.Others(holder)[0]) }
	}
	onHost := func(do func(*lab.Host) error) action {
		return func(_ context.Context, _ *arena, h *lab.Host) error { return do(h) }
	}
	kill := func(_ context.Context, a *arena, h *lab.Host) error { a.Daemons[h].Kill(); return nil }
	all := []fault{
		crash(),
		{name: standbyCrashed, cause: onStandby(crash().cause), repair: onStandby(crash().repair)},
		stop(),
		{name: killed, cause: kill, repair: stop().repair},
		freeze(),
		{name: unplugged, cause: onHost((*lab.Host).PullCable), repair: onHost((*lab.Host).PlugCable)},
		partition(),
	}
	for i, f := range all {
		all[i].observe, all[i].repair = endure, unlessFenced(f.repair)
	}
	return append(all, fault{split, onHost((*lab.Host).Split), endureAndHeal, unlessFenced(nothing)})
}

// unlessFenced switches a fenced holder on in place of the repair.
func unlessFenced(repair action) action {
	return func(ctx context.Context, a *arena, holder *lab.Host) error {
		if a.power != nil && a.power.IsOff(holder) {
			return a.power.On(holder)
		}
		return repair(ctx, a, holder)
	}
}

// endure causes a fault at a random phase, and returns what the prober sees in [faultTime].
func endure(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	lab.Pause(ctx, rand.N(a.system.phase))
	p := a.Prober
	from := p.Now()
	if err := cause(ctx, a, holder); err != nil {
		return nil, err
	}
	lab.Pause(ctx, from+faultTime+aftermath-p.Now())
	t := p.Timeline(from).Between(from, from+faultTime)
	seen := observation{outage: ms(t.Longest()), overlap: ms(t.Overlap()), unserved: 0}
	if end := t.Between(from+faultTime-detect, from+faultTime); end.Longest() >= detect*9/10 {
		seen[unserved] = 1
	}
	return seen, ctx.Err()
}

// endureAndHeal is endure, and then measures the end of a split.
func endureAndHeal(ctx context.Context, a *arena, holder *lab.Host, cause action) (observation, error) {
	seen, err := endure(ctx, a, holder, cause)
	p := a.Prober
	from := p.Now()
	if err := errors.Join(err, holder.Heal()); err != nil {
		return nil, err
	}
	lab.Pause(ctx, faultTime)
	seen[healing] = ms(p.Timeline(from).Overlap())
	return seen, ctx.Err()
}

func pairTables(r *results) string {
	moves := versus.NewMarkdown("event", "system", "n", "median", "max")
	row := func(title, name string, s samples) {
		moves.Row(title, name, count(s), whole(s.median()), whole(s.max()))
	}
	for _, name := range []string{pairName(pair.Available), keepPairTuned, keepPairDefault} {
		row(crashed, name, r.of(name, crashed, outage))
	}
	for _, s := range switchoverSystems() {
		row(switchedOver, s.name, r.of(s.name, switchedOver, outage))
	}
	for _, name := range []string{pairName(pair.Available), keepPairTuned} {
		row("two holders after a split has ended", name, r.of(name, split, healing))
	}

	heads := []string{"fault (outage / overlap)"}
	for _, s := range pairSystems() {
		heads = append(heads, s.name)
	}
	faults := versus.NewMarkdown(heads...)
	for _, f := range pairFaults() {
		cells := []string{f.name}
		for _, s := range pairSystems() {
			cells = append(cells, outageAndOverlap(r, s.name, f.name))
		}
		faults.Row(cells...)
	}
	return moves.String() + "\n" + faults.String()
}

func outageAndOverlap(r *results, system, fault string) string {
	outages := r.of(system, fault, outage)
	text := whole(outages.median())
	if len(outages) == 0 {
		return text
	}
	if n := r.of(system, fault, unserved).positive(); n > 0 {
		text = fmt.Sprintf("no holder in %d of %d runs", n, len(outages))
	}
	return text + " / " + whole(r.of(system, fault, overlap).max())
}

func pairTargets(r *results) []target {
	available := pairName(pair.Available)
	all := []target{
		atMost("slowest failover, ms: "+available, r.of(available, crashed, outage), headlineRuns, samples.max, 1.5*ms(detect), 0),
		atMost("two holders after a split has ended, ms", r.of(available, split, healing), pairFaultRuns, samples.max, 2*ms(detect), 0),
	}
	for _, mode := range pair.Modes() {
		name := pairName(mode)
		all = append(all, atMost("median switchover, ms: "+name, r.of(name, switchedOver, outage), cellRuns, samples.median, 30, 0))
	}
	return all
}
