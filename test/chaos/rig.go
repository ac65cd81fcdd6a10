package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/lab"
)

// restartDelay is how long the supervisor waits before a restart, as in deploy/vipd.service.
const restartDelay = time.Second

// diskSize is the size of the disk for each data_dir, in MiB.
const diskSize = 8

// rig is a lab in which vipd runs on every host, each with its own disk.
type rig struct {
	*lab.Stage
	detect time.Duration
	grace  time.Duration
	disks  map[*lab.Host]*lab.Disk
	store  *lab.Store // of the witness; nil unless there are two hosts

	services  services
	rebooting sync.RWMutex // locked while a host has no network namespace
	audits    []audit      // of the client, once it has stopped

	mu     sync.Mutex
	active map[*happening]bool
	faults []fault
}

func newRig(ctx context.Context, vipd string, hosts int, detect, grace time.Duration) (*rig, error) {
	r := &rig{detect: detect, grace: grace, disks: map[*lab.Host]*lab.Disk{}, active: map[*happening]bool{}}
	r.services.listeners = map[*lab.Host]net.Listener{}
	onSegment := netip.MustParseAddr("10.11.12.200")
	return r, lab.OpenStage(lab.Config{Hosts: hosts, Floating: onSegment}, func(empty *lab.Stage) error {
		r.Stage = empty
		if err := errors.Join(r.Client.IP("route del "+onSegment.String()+"/32"), r.services.start(r.Hosts...)); err != nil { // ARP instead of the balancer
			return err
		}
		if hosts == 2 {
			var err error
			if r.store, err = r.StartStore(storeDelay); err != nil {
				return err
			}
		}
		if err := r.StartAll(func(h *lab.Host) (*lab.Daemon, error) { return r.start(h, vipd) }); err != nil {
			return err
		}
		if err := r.FormCluster(ctx); err != nil || r.store == nil {
			return err
		}
		return r.AddWitness(ctx, r.store)
	})
}

// Close stops the services and the lab.
func (r *rig) Close() error {
	r.services.stop(r.Hosts...)
	return r.Stage.Close()
}

// storeDelay is how long a request to the store of the witness takes, without a fault.
const storeDelay = 20 * time.Millisecond

func (r *rig) start(h *lab.Host, vipd string) (d *lab.Daemon, err error) {
	if r.disks[h], err = h.InstallDisk("vipd", diskSize); err != nil {
		return nil, err
	}
	program, err := os.ReadFile(vipd)
	if err != nil {
		return nil, err
	}
	cfg := lab.VipdConfig{Detect: r.detect, RestartDelay: restartDelay}
	if cfg.Binary, err = h.WriteFile("program", string(program), 0o755); err != nil { // its own, for [lab.Daemon.EvictCode]
		return nil, err
	}
	cfg.More = fmt.Sprintf("grace: %s\nrelay: true\nprobe: {listen: %q}", r.grace, netip.AddrPortFrom(h.Address, lab.ProbePort))
	cfg.More += fmt.Sprintf("\nchecks: [{name: service, tcp: %[1]d, interval: 250ms, timeout: 2s, fall: 2, rise: 1}]\ndrill: {probe: %[1]d}", servicePort)
	if r.store != nil {
		lines, err := h.UseStore()
		if err != nil {
			return nil, err
		}
		cfg.More += "\n" + lines
	}
	if cfg.Notify, err = h.InstallNotify(); err != nil {
		return nil, err
	}
	return h.StartVipd(cfg)
}

// kinds returns the kinds of faults for that many hosts. A bridge needs three hosts, and only two have a
// store.
func (r *rig) kinds() []kind {
	return slices.DeleteFunc(kinds(), func(k kind) bool {
		return k.group == stored && r.store == nil || k.name == "bridge" && len(r.Hosts) < 3
	})
}

// possible returns the kinds of faults that this machine can have, and prints which are left out.
func (r *rig) possible(progress io.Writer) ([]kind, error) {
	all := r.kinds()
	repair, err := r.Daemons[r.Hosts[0]].EvictCode(time.Hour)
	if err == nil {
		return all, repair()
	}
	fmt.Fprintf(progress, "left out: %s: %s\n", memoryPressure, hint.Text(err))
	return slices.DeleteFunc(all, func(k kind) bool { return k.name == memoryPressure }), nil
}

// repairDisk returns a function that repairs the disk of h.
func (r *rig) repairDisk(h *lab.Host) func() error {
	return func() error { r.disks[h].Stop(); return nil }
}

// startedAgain waits until the supervisor has started the daemon more than times times.
func startedAgain(d *lab.Daemon, times int) error {
	err := lab.WaitFor(waitLimit, func() (bool, error) { return len(d.Starts()) > times, nil })
	if err != nil {
		return fmt.Errorf("start a killed daemon again: %w", err)
	}
	return nil
}

// allRun waits until every daemon runs, and returns when the last daemon was started, or since if
// that is later. If a daemon does not come back, recover notices.
func (r *rig) allRun(since time.Duration) time.Duration {
	_ = lab.WaitFor(waitLimit, func() (bool, error) {
		return !slices.ContainsFunc(r.Hosts, func(h *lab.Host) bool { return r.Daemons[h].PID() == 0 }), nil
	})
	return r.lastStart(since)
}

// lastStart returns when the last daemon was started, or since if that is later.
func (r *rig) lastStart(since time.Duration) time.Duration {
	for _, d := range r.Daemons {
		starts := d.Starts()
		since = max(since, r.Prober.At(starts[len(starts)-1]))
	}
	return since
}

// record collects the results of the run.
func (r *rig) record(seed uint64, rounds []round) (record, error) {
	all := r.Prober.Timeline(0)
	rec := record{
		Seed: seed, Began: time.Now().Add(-r.Prober.Now()), Hosts: all.Hosts, Detect: r.detect, Restart: restartDelay,
		Length: time.Duration(len(all.Ticks)) * all.Interval, Rounds: rounds, Overlap: all.Overlaps(),
		Missed: all.Missed(), Unclear: all.Unclear(), Audits: r.audits,
	}
	// Before the first round the cluster is only being built.
	if len(rounds) > 0 {
		rec.Answers = all.Between(rounds[0].From, rec.Length).Spans()
	}
	r.mu.Lock()
	rec.Faults = slices.Clone(r.faults)
	r.mu.Unlock()
	slices.SortFunc(rec.Faults, func(a, b fault) int { return int(a.From - b.From) })
	var failed error
	for _, h := range r.Hosts {
		wrong, err := h.HooksOutOfOrder()
		failed = errors.Join(failed, err)
		rec.Hooks = append(rec.Hooks, wrong...)
		rec.Events = append(rec.Events, r.starts(h)...)
	}
	rec.Events = append(rec.Events, r.changes()...)
	slices.SortFunc(rec.Events, func(a, b event) int { return int(a.At - b.At) })
	return rec, failed
}

// starts lists the restarts of the daemon.
func (r *rig) starts(h *lab.Host) []event {
	var events []event
	for _, at := range r.Daemons[h].Starts()[1:] {
		events = append(events, event{At: r.Prober.At(at), Host: h.Name, Kind: "start", Text: "vipd started again"})
	}
	return events
}

// keepLogs copies the logs of daemons and hooks into a directory.
func (r *rig) keepLogs(dir string) error {
	var failed error
	for _, h := range r.Hosts {
		for _, name := range []string{"vipd.log", "notify.log"} {
			text, err := os.ReadFile(filepath.Join(h.Dir, name))
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, h.Name+"-"+name), text, 0o644)
			}
			failed = errors.Join(failed, err)
		}
	}
	return failed
}
