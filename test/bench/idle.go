package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

const (
	idleWindow   = time.Second
	idleSamples  = 30
	twentyGroups = "vipd, 20 groups"
	keepTwenty   = keepTuned + ", 20 instances"

	idleCPU    = "idle CPU"    // percent of a core
	idleMemory = "idle memory" // resident MiB
)

// idleSystems all have the same detection time.
func idleSystems() []system {
	return []system{plainVipd(), tunedKeepalived(), groupedVipd(twentyGroups, 20), groupedKeepalived(keepTwenty, 20)}
}

// measureIdle samples the holders' daemons while nothing happens. No prober runs.
func measureIdle(ctx context.Context, b *bench, r *record) (err error) {
	daemons := make(map[string]*lab.Daemon)
	for _, s := range idleSystems() {
		a, failure := openArena(ctx, s, b.vipd)
		if failure != nil {
			return failure
		}
		defer func() { err = errors.Join(err, a.Close()) }()
		holder, failure := a.holder(ctx)
		if failure != nil {
			return failure
		}
		daemons[s.name] = a.Daemons[holder]
	}
	lab.Pause(ctx, 15*time.Second) // until the hosts have opened the connections that they keep
	before := make(map[string]usage)
	for range b.runs(idleSamples) + 1 {
		for name, d := range daemons {
			now, err := usageOf(d)
			if err != nil {
				return err
			}
			if last, ok := before[name]; ok {
				r.add(key(name, idleCPU), now.percentSince(last))
				r.add(key(name, idleMemory), float64(now.memory)/(1<<20))
			}
			before[name] = now
		}
		if lab.Pause(ctx, idleWindow); ctx.Err() != nil {
			break
		}
	}
	return ctx.Err()
}

// usage is what a daemon's processes have used up to an instant.
type usage struct {
	at     time.Time
	cpu    time.Duration
	memory int // resident bytes
}

// percentSince returns the share of a core that was used since an earlier sample.
func (u usage) percentSince(last usage) float64 {
	return 100 * (u.cpu - last.cpu).Seconds() / u.at.Sub(last.at).Seconds()
}

// usageOf adds up the processes in the daemon's process group.
func usageOf(d *lab.Daemon) (usage, error) {
	const groupField, residentField = 2, 21 // of proc_pid_stat(5), counted from the state
	sum := usage{at: time.Now()}
	processes, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return sum, err
	}
	for _, dir := range processes {
		pid, err := strconv.ParseInt(filepath.Base(dir), 10, 32)
		fields := lab.StatFields(filepath.Base(dir))
		if err != nil || len(fields) <= residentField || fields[groupField] != strconv.Itoa(d.PID()) {
			continue
		}
		var used unix.Timespec
		pages, err := strconv.Atoi(fields[residentField])
		if err := errors.Join(err, unix.ClockGettime(cpuClock(int32(pid)), &used)); err != nil {
			return sum, fmt.Errorf("read the usage of process %d: %w", pid, err)
		}
		sum.cpu += time.Duration(used.Nano())
		sum.memory += pages * os.Getpagesize()
	}
	if sum.memory == 0 {
		return sum, errors.New("the daemon is not running")
	}
	return sum, nil
}

// cpuClock is clock_getcpuclockid(3).
func cpuClock(pid int32) int32 { return ^pid<<3 | 2 }

func idleTargets(r *results) []target {
	limit := 2 * r.of(plain, idleMemory).max()
	return []target{atMost("resident memory, MiB: "+twentyGroups, r.of(twentyGroups, idleMemory), idleSamples, samples.max, limit, 0)}
}
