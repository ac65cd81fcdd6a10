//go:build integration

package oracle

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/keepalived"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// slowScript gets a host, a keyword and its duration, and as notify also keepalived's arguments. It logs its start and its
// end to a file that is named after the side, the host and the call.
const slowScript = `#!/bin/sh
side=${VIPD_STATE:+vipd}
log=${0%/*}/${side:-keepalived}.$1.$2$6
date +%s%3N >>"$log.start"
sleep $3
echo >>"$log.end"
`

const slowConf = `global_defs {
 script_user root
 vrrp_version 3
}
vrrp_script c {
 script "/usr/bin/test ! -e DIR/failing.HOST"
 interval 1
 timeout 5
}
vrrp_instance VI {
 interface eth0
 virtual_router_id 50
 advert_int 0.3
 state BACKUP
 nopreempt
 priority PRIORITY
 virtual_ipaddress { 10.11.12.200 }
 track_script { c }
 notify_master "DIR/slow HOST master SECONDS"
 notify_backup "DIR/slow HOST backup SECONDS"
 notify_fault "DIR/slow HOST fault SECONDS"
 notify_stop "DIR/slow HOST stop SECONDS"
 notify "DIR/slow HOST notify SECONDS"
}
`

// startTolerance is how much later a script may start under vipd: a check's interval, a switchover, and a second for each
// script before it.
const startTolerance = 6 * time.Second

// Each step comes while the scripts of the one before still run.
func TestSlowScriptsStartAndEndAsUnderKeepalived(t *testing.T) {
	tier.Verify(t)
	for _, seconds := range []int{5, 40, 100} {
		t.Run(fmt.Sprint(seconds, "s"), func(t *testing.T) {
			t.Parallel()
			r := startSlow(t, seconds)
			failing := filepath.Join(r.dir, "failing.vm1")
			r.step("vm1 fails", func() error { return os.WriteFile(failing, nil, 0o644) }, "vm1.fault", "vm2.master")
			r.step("vm1 recovers", func() error { return os.Remove(failing) }, "vm1.backup")
			r.step("vm2 stops", func() error { return r.stop(1) }, "vm2.stop", "vm1.master")
			time.Sleep(2 * time.Duration(seconds) * time.Second) // after a late script, vipd runs that of the present state again
			r.compareEnds()
		})
	}
}

// slowRun is a pair with slow scripts on both sides.
type slowRun struct {
	t                *testing.T
	dir              string
	keepalived, vipd *side
}

// startSlow returns once vm1 is the master and vm2 the backup on both sides.
func startSlow(t *testing.T, seconds int) slowRun {
	r := slowRun{t: t, keepalived: newSide(t, "keepalived", 2)}
	t.Cleanup(func() { must(t, r.keepalived.Close()) })
	r.vipd = newSide(t, "vipd", 3)
	t.Cleanup(func() { must(t, r.vipd.Close()) })
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s%s", r.keepalived.logs(), r.vipd.logs())
		}
	})
	r.dir = r.keepalived.Client.Dir
	_, err := r.keepalived.Client.WriteFile("slow", slowScript, 0o755)
	must(t, err)
	var sources []keepalived.Host
	for i, h := range r.keepalived.Hosts {
		values := strings.NewReplacer("DIR", r.dir, "HOST", h.Name, "PRIORITY", strconv.Itoa(200-100*i), "SECONDS", strconv.Itoa(seconds))
		file, err := h.WriteFile(h.Name+".conf", values.Replace(slowConf), 0o644)
		must(t, err)
		in, err := keepalived.Open(file)
		must(t, err)
		sources = append(sources, keepalived.Host{Config: in, Address: hostAddress(i)})
	}
	imported, err := keepalived.Import(sources, keepalived.Options{Witness: hostAddress(2)})
	must(t, err)
	for i, f := range imported.Files {
		r.vipd.startVipd(t, i, f.Text)
	}
	must(t, r.vipd.FormCluster(t.Context()))
	for i, call := range []string{"vm1.notifyMASTER", "vm2.notifyBACKUP"} {
		r.keepalived.startKeepalived(t, i, sources[i].Config.Name)
		testkit.Eventually(t, call, func() bool { return len(r.starts(r.keepalived, call)) > 0 && len(r.starts(r.vipd, call)) > 0 })
	}
	return r
}

// step does something on both sides, and compares when the scripts start that it leads to. A call such as vm1.fault stands
// for notify_fault, and for notify with that state.
func (r slowRun) step(name string, do func() error, calls ...string) {
	for _, call := range calls {
		host, state, _ := strings.Cut(call, ".")
		calls = append(calls, host+".notify"+strings.ToUpper(state))
	}
	began := time.Now()
	must(r.t, do())
	for _, call := range calls {
		want := r.awaitStart(r.keepalived, call, began)
		got := r.awaitStart(r.vipd, call, began)
		r.t.Logf("%s: %s starts after %v under keepalived, and after %v under vipd", name, call, want, got)
		if got > want+startTolerance {
			r.t.Errorf("%s: %s starts %v later under vipd", name, call, got-want)
		}
	}
}

// stop stops a host's daemon on both sides at once. After it has handed over, vipd waits up to 30 s for a late script.
func (r slowRun) stop(host int) error {
	stopped := make(chan error)
	go func() { stopped <- r.keepalived.daemons[host].Stop() }()
	return errors.Join(r.vipd.daemons[host].StopWithin(40*time.Second), <-stopped)
}

// awaitStart returns how long after a time the next such call starts. vipd may repeat it after a late script.
func (r slowRun) awaitStart(s *side, call string, since time.Time) (delay time.Duration) {
	testkit.Eventually(r.t, call+" starts under "+s.name, func() bool {
		starts := r.starts(s, call)
		i := slices.IndexFunc(starts, func(at time.Time) bool { return at.Sub(since) >= -time.Millisecond }) // the log has milliseconds
		if i >= 0 {
			delay = starts[i].Sub(since).Round(time.Millisecond)
		}
		return i >= 0
	})
	return delay
}

func (r slowRun) starts(s *side, call string) (all []time.Time) {
	for _, line := range r.lines(s.name + "." + call + ".start") {
		if milliseconds, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64); err == nil {
			all = append(all, time.UnixMilli(milliseconds))
		}
	}
	return all
}

// lines returns those of a log, which need not exist.
func (r slowRun) lines(log string) (all []string) {
	text, _ := os.ReadFile(filepath.Join(r.dir, log))
	for line := range strings.Lines(string(text)) {
		all = append(all, line)
	}
	return all
}

// compareEnds expects every script to end by itself on both sides. keepalived ends its scripts when it stops, and vipd
// does not.
func (r slowRun) compareEnds() {
	for _, s := range []*side{r.keepalived, r.vipd} {
		logs, err := filepath.Glob(filepath.Join(r.dir, s.name+".*.start"))
		must(r.t, err)
		for _, log := range logs {
			call := strings.TrimSuffix(filepath.Base(log), ".start")
			hasEnded := func() bool { return len(r.lines(call+".end")) == len(r.lines(call+".start")) }
			if strings.HasPrefix(call, "keepalived.vm2.") && !hasEnded() {
				r.t.Logf("intended difference %q: %s has not reached its end", scripts, call)
				continue
			}
			testkit.Eventually(r.t, call+" reaches its end", hasEnded)
		}
	}
}
