//go:build upgrade

package lab

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/control"
)

var (
	operationsSeed = flag.Uint64("operations-seed", 1, "the seed of the random operator")
	operationsTime = flag.Duration("operations-time", 45*time.Second, "how long the random operator works")
)

// operator does random administration on real daemons of this version and of the previous release.
type operator struct {
	*mixed
	*testing.T
	random   *rand.Rand
	editions []edition
	detect   time.Duration           // the value that the cluster has accepted last
	terms    map[string]uint64       // the highest term in which each group had a holder
	backups  map[*Host]time.Duration // the detect in each host's backup
}

// TestRandomOperations gives bursts of commands, restarts, restores, upgrades, downgrades and faults. A command may be
// refused. Two hosts must never answer, no daemon may exit unasked, and after each burst all hosts must
// agree on detect and on a holder that serves, in a term that has not fallen.
func TestRandomOperations(t *testing.T) {
	t.Parallel()
	editions := []edition{buildCurrent(t), buildPrevious(t)}
	o := &operator{
		mixed: newMixed(t, features{groups: true}, editions[0]), T: t, editions: editions,
		random: rand.New(rand.NewPCG(*operationsSeed, 0)), detect: detect, terms: map[string]uint64{}, backups: map[*Host]time.Duration{},
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(operations)) {
		kinds = append(kinds, slices.Repeat([]string{kind}, operations[kind].weight)...)
	}
	done := map[string]int{}
	for end := time.Now().Add(*operationsTime); time.Now().Before(end) && !t.Failed(); {
		began := time.Now()
		for range 1 + o.random.IntN(6) {
			kind, h := pickOne(o.random, kinds), pickOne(o.random, o.Hosts)
			t.Logf("%s, version %s: %s", h, o.runs[h].version, kind)
			operations[kind].do(o, h)
			done[kind]++
		}
		o.recovers()
		for group, p := range o.probers {
			if seen := p.Timeline(p.At(began)); seen.Overlap() != 0 {
				t.Errorf("two hosts answered for group %q for %v: %v", group, seen.Overlap(), seen.Overlaps())
			}
		}
	}
	t.Logf("seed %d: %v", *operationsSeed, done)
}

func pickOne[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

var operations = map[string]struct {
	weight int
	do     func(*operator, *Host)
}{
	"transfer":                         {6, func(o *operator, h *Host) { o.try(h, o.inSomeGroup("transfer", pickOne(o.random, o.Hosts).Name)...) }},
	"pause":                            {2, func(o *operator, h *Host) { o.try(h, o.inSomeGroup("pause")...) }},
	"resume":                           {2, func(o *operator, h *Host) { o.try(h, "resume") }},
	"freeze":                           {1, func(o *operator, h *Host) { o.try(h, o.inSomeGroup("freeze")...) }},
	"thaw":                             {1, func(o *operator, h *Host) { o.try(h, "thaw") }},
	"reload":                           {1, func(o *operator, h *Host) { o.try(h, "reload") }},
	"detect":                           {2, (*operator).changeDetect},
	"restart":                          {2, func(o *operator, h *Host) { o.install(h, o.runs[h]) }},
	"vipd restart":                     {4, func(o *operator, h *Host) { o.restartIntoSomeEdition(h) }},
	"vipd restart of a healthy holder": {2, (*operator).restartHolder},
	"upgrade":                          {6, func(o *operator, h *Host) { o.install(h, o.editions[0]) }},
	"downgrade":                        {2, func(o *operator, h *Host) { o.install(h, o.editions[1]) }},
	"restore":                          {3, (*operator).restore},
	"kill": {2, func(o *operator, h *Host) {
		o.stillRuns(h)
		o.daemons[h].Kill()
		o.wait()
		o.start(o.T, h, o.runs[h])
	}},
	"stall": {1, func(o *operator, h *Host) {
		o.must(o.daemons[h].Signal(unix.SIGSTOP))
		o.wait()
		o.must(o.daemons[h].Signal(unix.SIGCONT))
	}},
	"partition": {2, func(o *operator, h *Host) {
		o.must(h.CutPeers(Direction(o.random.IntN(3))))
		o.wait()
		o.must(h.Heal())
	}},
}

func (o *operator) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// wait lets a fault last for up to twice detect.
func (o *operator) wait() {
	Pause(o.T.Context(), time.Duration(2*o.random.Float64()*float64(o.detect)))
}

func (o *operator) inSomeGroup(args ...string) []string {
	return o.in(pickOne(o.random, o.names()), args...)
}

// try runs a command, and reports whether it was accepted.
func (o *operator) try(h *Host, args ...string) bool {
	ctx, cancel := context.WithTimeout(o.T.Context(), 2*long)
	defer cancel()
	r, err := h.Vipd(ctx, args...)
	if err != nil || ctx.Err() != nil {
		o.Fatalf("%s# vipd %s does not end: %v", h, strings.Join(args, " "), err)
	}
	o.Logf("  vipd %s: %d %s", strings.Join(args, " "), r.Code, strings.SplitN(r.Stderr, "\n", 2)[0])
	return r.Code == 0
}

// stillRuns checks that the daemon of h has not exited by itself.
func (o *operator) stillRuns(h *Host) {
	if o.daemons[h].PID() == 0 {
		o.Fatalf("vipd %s on %s has exited unasked:\n%s", o.runs[h].version, h, o.daemons[h].Log())
	}
}

// install replaces the program of a host as docs/upgrade.md says.
func (o *operator) install(h *Host, e edition) {
	o.stillRuns(h)
	o.must(o.daemons[h].Stop())
	if slices.Index(o.editions, e) > slices.Index(o.editions, o.runs[h]) {
		o.try(h, "release")
	}
	e.put(o.T, h)
	o.start(o.T, h, e)
}

// restore puts back the data directory of h from its backup, or makes one. The cluster is whole meanwhile, since
// a peer of an earlier release does not notice the restore.
func (o *operator) restore(h *Host) {
	o.recovers()
	o.must(o.daemons[h].Stop())
	data, backup := filepath.Join(h.Dir, "vipd"), filepath.Join(h.Dir, "backup")
	from, to := data, backup
	if o.backups[h] == o.detect && o.random.IntN(4) > 0 {
		from, to = backup, data
	}
	o.Logf("  copies %s", filepath.Base(from))
	o.backups[h] = o.detect
	o.must(copyDataDir(o.T, to, from))
	o.start(o.T, h, o.runs[h])
	o.recovers()
}

// restartIntoSomeEdition upgrades or downgrades h with `vipd restart`, and reports whether that has succeeded. After
// a refusal the edition takes effect at the next start.
func (o *operator) restartIntoSomeEdition(h *Host) bool {
	o.runs[h] = pickOne(o.random, o.editions)
	o.Logf("  installs %s", o.runs[h].version)
	o.runs[h].put(o.T, h)
	return o.try(h, "restart")
}

// restartHolder checks that `vipd restart` on a healthy holder runs no hook and moves nothing.
func (o *operator) restartHolder(*Host) {
	o.recovers()
	h := o.holder()
	calls := len(notified(o.T, h))
	if !o.restartIntoSomeEdition(h) || o.holder() != h || len(notified(o.T, h)) != calls {
		o.Errorf("the restart of %s has failed, moved a VIP or run a hook:\n%s", h, o.daemons[h].Log())
	}
}

// changeDetect changes detect, and the files with it. A change that was interrupted is repeated until it ends.
func (o *operator) changeDetect(h *Host) {
	if slices.ContainsFunc(o.Hosts, func(h *Host) bool { return o.runs[h] != o.editions[0] }) {
		for _, h := range o.Hosts {
			o.install(h, o.editions[0])
		}
	}
	value := pickOne(o.random, []time.Duration{time.Second, 1500 * time.Millisecond, 2 * time.Second, detect})
	o.must(WaitFor(4*long, func() (bool, error) {
		accepted := o.try(h, "detect", value.String())
		if !accepted {
			Pause(o.T.Context(), time.Second)
		}
		return accepted, nil
	}))
	o.detect = value
	for h, cfg := range o.configs {
		cfg.Detect = value
		o.configs[h] = cfg
	}
}

// recovers undoes the pauses and freezes, and waits until each group is served.
func (o *operator) recovers() {
	var last error
	err := WaitFor(long, func() (bool, error) {
		if last = o.survey(); last != nil {
			Pause(o.T.Context(), 300*time.Millisecond)
		}
		return last == nil, nil
	})
	if err != nil {
		o.Fatalf("the cluster does not recover: %v", last)
	}
	o.served(o.T, o.holder())
}

// holder returns the holder of the default group, once it stays.
func (o *operator) holder() *Host {
	ctx, cancel := context.WithTimeout(o.T.Context(), long)
	defer cancel()
	h, err := o.prober.Settled(ctx, 100*time.Millisecond, nil)
	o.must(err)
	return h
}

// survey returns what is still wrong with the cluster.
func (o *operator) survey() error {
	for _, h := range o.Hosts {
		o.stillRuns(h)
		all, err := o.status(o.T.Context(), h)
		if err != nil {
			return err
		}
		if len(all.Groups)+1 != len(o.probers) || all.Cluster.Detect.Duration() != o.detect {
			return fmt.Errorf("%s has %d named groups, and detect is %v instead of %v", h, len(all.Groups), all.Cluster.Detect.Duration(), o.detect)
		}
		for _, s := range append(all.Groups, all) {
			if err := o.surveyGroup(h, s); err != nil {
				return fmt.Errorf("%s, group %q: %w; warnings: %q", h, s.Group, err, s.Warnings)
			}
		}
	}
	return nil
}

func (o *operator) surveyGroup(h *Host, s control.Status) error {
	answering := o.probers[s.Group].Answering()
	switch {
	case s.Node.Paused:
		return fmt.Errorf("resumed: %t", o.try(h, o.in(s.Group, "resume")...))
	case s.Cluster.Frozen != nil:
		return fmt.Errorf("thawed: %t", o.try(h, o.in(s.Group, "thaw")...))
	case s.Holder == nil || answering == nil || s.Holder.Name != answering.Name:
		return fmt.Errorf("the holder is %+v, and %v answers", s.Holder, answering)
	case s.Holder.Term < o.terms[s.Group]:
		return fmt.Errorf("the holder's term has fallen from %d to %d", o.terms[s.Group], s.Holder.Term)
	}
	o.terms[s.Group] = s.Holder.Term
	return nil
}
