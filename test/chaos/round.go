package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// waitLimit is how long a round waits for the return of one holder. The limit is generous: vipd
// promises a part of that, see record.limit.
const waitLimit = time.Minute

// happening is an active fault.
type happening struct {
	group group
	kind  string
	hosts []*lab.Host // empty: all
	blow  blow
}

func (h *happening) excludes(o *happening) bool {
	apart := len(h.hosts) > 0 && len(o.hosts) > 0 &&
		!slices.ContainsFunc(h.hosts, func(host *lab.Host) bool { return slices.Contains(o.hosts, host) })
	return !apart && (h.kind == o.kind && h.group != network || excludes(h.group, o.group))
}

// round runs the planned faults at the same time, repairs them, and waits until one holder is back.
// Errors are errors of the lab, not of vipd.
func (r *rig) round(ctx context.Context, number int, faults []planned) (round, error) {
	result := round{Number: number, From: r.Prober.Now()}
	var all sync.WaitGroup
	failures := make([]error, len(faults))
	for i, p := range faults {
		all.Go(func() { failures[i] = r.happen(ctx, number, p) })
	}
	all.Wait()
	result.Repaired = r.allRun(r.Prober.Now())
	r.recover(ctx, &result)
	result.To = r.Prober.Now()
	return result, errors.Join(failures...)
}

// happen runs one fault, and repairs the fault even if ctx ends meanwhile.
func (r *rig) happen(ctx context.Context, number int, p planned) error {
	lab.Pause(ctx, p.after)
	h := r.aim(p)
	if h == nil || ctx.Err() != nil {
		return nil
	}
	defer r.dismiss(h)
	f := fault{Round: number, Kind: p.kind.name, From: r.Prober.Now()}
	if !p.kind.wide {
		f.Hosts = []string{h.blow.host.Name}
	}
	repair, detail, err := p.kind.begin(r, h.blow)
	if repair != nil {
		lab.Pause(ctx, p.lasts)
		err = errors.Join(err, repair())
	}
	f.Detail, f.To = detail, r.Prober.Now()
	r.mu.Lock()
	r.faults = append(r.faults, f)
	r.mu.Unlock()
	if err != nil {
		return fmt.Errorf("%s: %w", f.label(), err)
	}
	return nil
}

// aim chooses the host for a fault, and notes the fault as active. If the planned host has a fault
// that excludes the new fault, aim chooses another host. If no host is left, aim returns nil.
func (r *rig) aim(p planned) *happening {
	victim := r.Hosts[p.host]
	if holder := r.Prober.Answering(); p.holder && holder != nil {
		victim = holder
	}
	for _, host := range append([]*lab.Host{victim}, r.Others(victim)...) {
		h := &happening{kind: p.kind.name, group: p.kind.group}
		h.blow = blow{host: host, other: r.Others(host)[p.other], random: rand.New(rand.NewPCG(p.seed, 0))}
		if !p.kind.wide {
			h.hosts = []*lab.Host{host}
		}
		if p.kind.group == input {
			h.hosts = append(h.hosts, h.blow.other) // the host whose network the fault uses
		}
		if r.admit(h) {
			return h
		}
	}
	return nil
}

// admit notes a fault as active, unless an active fault excludes the new fault.
func (r *rig) admit(h *happening) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for other := range r.active {
		if h.excludes(other) {
			return false
		}
	}
	r.active[h] = true
	return true
}

func (r *rig) dismiss(h *happening) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.active, h)
}

// recover waits until one host answers alone and steadily and every host names that host as the
// leader. It notes since when the host answers.
func (r *rig) recover(ctx context.Context, result *round) {
	ctx, cancel := context.WithTimeoutCause(ctx, waitLimit, fmt.Errorf("not within %v", waitLimit))
	defer cancel()
	result.Back = -1
	holder, err := r.whole(ctx)
	if err != nil {
		result.Failure = err.Error()
		return
	}
	since := r.steadySince(holder)
	result.Holder, result.Back = holder.Name, max(0, since-result.Repaired)
}

// whole waits until all hosts name one leader, and this leader alone has answered for 2 × detect.
// After that time restarted daemons may vote again.
func (r *rig) whole(ctx context.Context) (*lab.Host, error) {
	return r.Prober.Whole(ctx, 2*r.detect, r.Agreed)
}

// steadySince returns since when the holder has answered alone and without a gap. Ticks that the
// prober left out are no gaps.
func (r *rig) steadySince(holder *lab.Host) time.Duration {
	now := r.Prober.Now() - 2*time.Millisecond // answers to the newest rounds are still under way
	line := r.Prober.Timeline(now - 2*waitLimit)
	line = line.Between(line.Start, now)
	own := lab.Answers(1) << slices.Index(r.Hosts, holder)
	since := line.Start + time.Duration(len(line.Ticks))*line.Interval
	for i, tick := range slices.Backward(line.Ticks) {
		switch {
		case tick.Sent < 0:
		case tick.Answered != own:
			return since
		default:
			since = line.Start + time.Duration(i)*line.Interval
		}
	}
	return since
}
