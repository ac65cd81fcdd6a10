//go:build integration

package oracle

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/test/tier"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first scenario")
	runs      = flag.Uint64("runs", 2, "how many scenarios to run")
)

const (
	reaction = 2400 * time.Millisecond // a check's interval and keepalived's takeover, with a margin
	steady   = 400 * time.Millisecond  // how long both sides must agree
	limit    = 20 * time.Second        // for them to agree
)

// The scripts log when they were started, their umask and their arguments. Only keepalived's inherit SIDE. The check
// names no VIPD_ variable, since vipd would then run it for each group.
const (
	record = `#!/bin/sh
read -r pid _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ _ started _ </proc/$$/stat
{ read -r _; read -r _ mask; } </proc/$$/status
IFS='|' side=${SIDE:-vipd}
printf '%012d%08d umask=%s|%s\n' "$started" "$pid" "$mask" "$*" >>"${0%/*}/$side.$1.$2"
`
	// saves writes the environment of a notify script to a file of its own.
	saves = `case $2 in *.*) export ARGUMENTS="$*"; export -p >"${0%/*}/environment.$side.$started.$pid";; esac
`
	// hangs spares the check that logs its role through this script. Its timeout would move a VIP in the middle of a step.
	hangs = `while [ "$2" != role ] && [ -e "${0%/*}/hanging.$1" ]; do sleep 0.3; done
`
	verdict = `[ ! -e "${0%/*}/failing.$1.$2" ]`
)

// On a busy machine either program may briefly pick the second best host, and with nopreempt it stays
// there. So a scenario that disagrees is played once more: a wrong conversion disagrees every time.
func TestTheImportedFilesBehaveLikeKeepalived(t *testing.T) {
	tier.Verify(t)
	for seed := *firstSeed; seed < *firstSeed+*runs; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			var err error
			t.Run("first", func(t *testing.T) { err = start(t, generate(seed)).play() })
			if err != nil {
				t.Logf("playing it again: %v", err)
				must(t, start(t, generate(seed)).play())
			}
		})
	}
}

func TestRepeatedFailuresMoveTheVIPAsUnderKeepalived(t *testing.T) {
	tier.Verify(t)
	for _, weight := range []string{"-20", "20"} {
		t.Run("weight="+weight, func(t *testing.T) {
			t.Parallel()
			must(t, start(t, repeatedFailures(weight)).play())
		})
	}
}

// No step is played again here, since the order must not depend on luck.
func TestAHolderWithoutCarrierRunsItsScriptsFirstAsUnderKeepalived(t *testing.T) {
	tier.Verify(t)
	for name, s := range map[string]scenario{"a pair": pulledCable(2, true), "a witness": pulledCable(2, false), "three hosts": pulledCable(3, false)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, s)
			must(t, r.compare("the start"))
			for range 3 {
				must(t, r.unplugAndReturn())
			}
		})
	}
}

// play takes the steps of the scenario, and returns the first disagreement.
func (r *run) play() error {
	if err := r.compare("the start"); err != nil {
		return err
	}
	checksBefore := r.countChecks()
	for i, f := range r.steps {
		r.toggle(f)
		if err := r.compare(fmt.Sprintf("step %d, %s on %s", i+1, f.check, hostName(f.host))); err != nil {
			return err
		}
	}
	if err := r.compareChecksSince(checksBefore); err != nil {
		return err
	}
	if err := r.crashAndReturn(); err != nil {
		return err
	}
	if err := r.unplugAndReturn(); err != nil {
		return err
	}
	if err := r.changeWhileScriptsHang(); err != nil {
		return err
	}
	r.allow(quorum, "only %s is stopped", hostName(r.stop))
	if r.legacy.stop != "" {
		return r.stopByScript()
	}
	must(r.t, errors.Join(r.keepalived.daemons[r.stop].Stop(), r.vipd.daemons[r.stop].Stop()))
	return r.compare("the shutdown of " + hostName(r.stop))
}

// run is a scenario on both sides.
type run struct {
	scenario
	t                *testing.T
	dir              string // the scripts, their logs, and the source files
	keepalived, vipd *side
	groups           map[string]string // vipd's group of each VIP
	started          bool
	expectsCalls     bool                  // in this step vipd may run a script although no VIP moves
	ignores          func(log string) bool // selects the scripts whose calls are not compared in this step; may be nil
	network          map[string]string     // before this step
	keepalivedCalls  map[string]int        // how often each script had run before this step
	vipdCalls        map[string]int
	compared         map[*side]string // the start of the last script before this step
	unplugged        string           // the name of the host without a cable, if any
}

func start(t *testing.T, s scenario) *run {
	r := &run{scenario: s, t: t, groups: make(map[string]string), compared: make(map[*side]string)}
	r.keepalived = newSide(t, "keepalived", s.hosts)
	t.Cleanup(func() { must(t, r.keepalived.Close()) })
	voters := 3
	if s.pair {
		voters = 2
	}
	r.vipd = newSide(t, "vipd", voters)
	t.Cleanup(func() { must(t, r.vipd.Close()) })
	shared := r.keepalived.Client
	r.dir = shared.Dir
	_, err1 := shared.WriteFile("notify", record+saves+hangs+map[bool]string{true: "exit 1"}[s.notifyFails], 0o755)
	_, err2 := shared.WriteFile("check", record+verdict, 0o755)
	must(t, errors.Join(err1, err2))
	for host := range s.hosts {
		for _, c := range s.checks {
			r.writeValue(result{host, c.name}, "0")
		}
		r.writeLegacy(host)
	}
	for _, f := range s.failing {
		r.toggle(f)
	}
	var sources []keepalived.Host
	for i, h := range r.keepalived.Hosts {
		for name, text := range s.files(i, r.dir) {
			_, err := h.WriteFile(name, text, 0o644)
			must(t, err)
		}
		in, err := keepalived.Open(filepath.Join(h.Dir, "keepalived.conf"))
		must(t, err)
		sources = append(sources, keepalived.Host{Config: in})
	}
	o := keepalived.Options{Read: keepalived.Files}
	if s.hosts < voters {
		o.Witness = hostAddress(2)
		r.allow(quorum, "vipd gets a witness")
	}
	imported, err := keepalived.Import(sources, o)
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s\n%s\n%s%s", s.files(0, r.dir), imported.Files[0].Text, r.keepalived.logs(), r.vipd.logs())
		}
	})
	cfg, err := config.Vet("-", strings.NewReader(imported.Files[0].Text))
	must(t, err)
	for _, group := range cfg.All() {
		for _, a := range group.VIP.Addresses {
			r.groups[a.Prefix.Addr().String()] = group.Group
		}
	}
	for i, source := range sources {
		r.keepalived.startKeepalived(t, i, source.Config.Name)
	}
	for i, f := range imported.Files {
		r.vipd.startVipd(t, i, r.followAdvice(i, f.Text, imported.Todo))
	}
	must(t, r.vipd.FormCluster(t.Context()))
	return r
}

// allow records the use of an intended difference.
func (r *run) allow(d difference, format string, args ...any) {
	r.t.Helper()
	r.t.Logf("intended difference %q: %s", d, fmt.Sprintf(format, args...))
}

func (r *run) toggle(f result) {
	file := filepath.Join(r.dir, "failing."+hostName(f.host)+"."+f.check)
	if os.Remove(file) == nil {
		r.writeValue(f, "0")
		return
	}
	must(r.t, os.WriteFile(file, nil, 0o644))
	r.writeValue(f, "1")
}

// writeValue replaces the file of a track_file.
func (r *run) writeValue(f result, value string) {
	file := filepath.Join(r.dir, "value."+hostName(f.host)+"."+f.check)
	must(r.t, errors.Join(os.WriteFile(file+".new", []byte(value+"\n"), 0o644), os.Rename(file+".new", file)))
}

// compare waits until both sides have reacted to a step and agree.
func (r *run) compare(step string) error {
	time.Sleep(reaction - steady)
	var agreed time.Time // since when both sides show the same state
	var previous map[string]string
	for deadline := time.Now().Add(limit); agreed.IsZero() || time.Since(agreed) < steady; time.Sleep(steady / 2) {
		want, got := r.observe(r.keepalived), r.observe(r.vipd)
		r.ignoreFirstState(want, got)
		switch diff := cmp.Diff(want, got); {
		case diff != "" && time.Now().After(deadline):
			return fmt.Errorf("after %s (-keepalived +vipd):\n%s", step, diff)
		case diff != "":
			if agreed = (time.Time{}); maps.Equal(want, previous) {
				r.catchUp(want, got)
			}
		case agreed.IsZero() || !maps.Equal(want, previous):
			agreed = time.Now()
		}
		previous = want
	}
	network := r.vipd.network(r.t)
	r.t.Logf("after %s: %v", step, network)
	err := r.checkForExtraCalls(step, r.started && r.ignores == nil && !r.expectsCalls && maps.Equal(network, r.network)) // passingStates
	err = errors.Join(err, r.compareOrder(step, network), r.compareEnvironments(step))
	r.started, r.network = true, network
	r.expectsCalls = false
	return errors.Join(err, r.checkForFailback(step))
}

// ignoreFirstState applies passingStates to the first state of a sync group. If that is FAULT, keepalived
// notifies only the instances whose own check has failed; if it is MASTER, only the instances.
func (r *run) ignoreFirstState(want, got map[string]string) {
	for log, last := range got {
		if _, notified := want[log]; notified || r.sync == nil {
			continue
		}
		member := strings.Contains(log, ".VI_0.") || strings.Contains(log, ".VI_1.")
		owner := strings.Contains(log, ".G.") && slices.Contains(r.instances[0].priorities, 255)
		if last = strings.ToUpper(last); member && strings.Contains(last, "FAULT") || owner && strings.Contains(last, "MASTER") {
			delete(got, log)
		}
	}
}

// observe returns who has each VIP, route and rule, and the last arguments of each script on each host.
func (r *run) observe(s *side) map[string]string {
	state := s.network(r.t)
	for log, calls := range s.calls(r.t, r.dir) {
		if r.ignores != nil && r.ignores(log) {
			continue
		}
		last := calls[len(calls)-1] // passingStates
		if name, isNotify := strings.CutSuffix(log[len("vm1."):], ".notify"); isNotify && r.priorityVaries(name) {
			last = last[:strings.LastIndexByte(last, '|')] // priorityValue
		}
		state[log] = last
	}
	return state
}

// checkForExtraCalls returns an error if vipd ran a notify script that keepalived did not run, in a
// step in which no VIP moved.
func (r *run) checkForExtraCalls(step string, unmoved bool) error {
	count := func(s *side) map[string]int {
		counts := make(map[string]int)
		for log, calls := range s.calls(r.t, r.dir) {
			if strings.HasSuffix(log, ".notify") || strings.HasSuffix(log, ".state") {
				counts[log] = len(calls)
			}
		}
		return counts
	}
	want, got := count(r.keepalived), count(r.vipd)
	for log := range got {
		if unmoved && got[log] > r.vipdCalls[log] && want[log] == r.keepalivedCalls[log] {
			return fmt.Errorf("after %s, only vipd ran %s: %q", step, log, r.vipd.calls(r.t, r.dir)[log][r.vipdCalls[log]:])
		}
	}
	r.keepalivedCalls, r.vipdCalls = want, got
	return nil
}

// catchUp transfers a VIP to keepalived's master where an intended difference, as vipd's status shows it,
// is all that keeps the VIP elsewhere.
func (r *run) catchUp(want, got map[string]string) {
	for _, in := range r.instances {
		target, holder := r.vipd.Host(want[in.vip()]), r.vipd.Host(got[in.vip()])
		if target == nil || holder == nil || target == holder {
			continue
		}
		status, known := r.status(holder, in)
		if !known {
			continue // the next round asks again
		}
		member := func(name string) control.Member { return memberOf(status, name) }
		switch m := member(target.Name); {
		case !m.Healthy:
			continue
		case !r.started && in.keepsFirstHolder():
			r.allow(firstHolder, "%s goes to %s", in.vip(), m.Name)
		case m.Preempt && m.Priority > member(holder.Name).Priority && m.HoldDown.After(time.Now()) && !failsOnlyOn(member(holder.Name), m):
			r.allow(failback, "%s goes to %s", in.vip(), m.Name)
		default:
			continue
		}
		if _, err := holder.Vipd(r.t.Context(), append([]string{"transfer", target.Name}, r.groupFlags(in)...)...); err != nil {
			r.t.Log(err) // the next round tries again
		}
	}
}

// failsOnlyOn reports whether a check fails on holder and passes on other. A move is then a failover, not a failback.
func failsOnlyOn(holder, other control.Member) bool {
	return slices.ContainsFunc(holder.Checks, func(c control.MemberCheck) bool {
		return !c.Healthy && slices.ContainsFunc(other.Checks, func(o control.MemberCheck) bool { return o.Name == c.Name && o.Healthy })
	})
}
