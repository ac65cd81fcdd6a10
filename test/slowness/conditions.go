package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// diskState says what becomes of a host's writes.
type diskState int

const (
	working diskState = iota // however slowly
	stalled                  // they wait for the end of the condition
	full                     // those fail that need more space, for which vipd has a reserve
	failed                   // all fail, and only a reboot would end that
)

// condition is a way in which a host is slow, or its disk fails.
type condition struct {
	name string
	// step is how long the condition can delay one step of a failover: a flush, a round trip, or a turn on the CPU.
	step time.Duration
	disk diskState
	// detect is the detection time that a lease needs under the condition, see docs/limits.md; 0 is vipd's default.
	detect time.Duration
	begin  func(ctx context.Context, m *machine) (repair func() error, err error)
}

const (
	slowFlush = 600 * time.Millisecond

	// A small cloud disk, or an SD card.
	driveRate = 20 << 20
	// A backup syncs after each 4 MiB, so other requests wait behind that much.
	backupScript = `while :; do dd if=/dev/zero of="$0/backup" bs=1M count=4 conv=notrunc,fsync status=none; done`
	backupQueue  = 4 << 20 * time.Second / driveRate

	reclaimInterval = 2 * time.Second

	cpuQuota = 10                    // percent of a core
	cpuPause = 90 * time.Millisecond // the rest of each period

	// If both hosts have a queue, a round trip takes twice as long. A lease must cover two round trips.
	linkQueue    = 100 * time.Millisecond
	bloatedQueue = 400 * time.Millisecond
)

func conditions() []condition {
	return []condition{
		{name: "slow-disk", step: slowFlush, begin: driveSpeed(lab.DriveSpeed{Flush: slowFlush})},
		{name: "stalled-disk", disk: stalled, begin: driveSpeed(lab.DriveSpeed{Stalled: true})},
		{name: "busy-disk", step: backupQueue, begin: runBackup},
		{name: "memory", step: 100 * time.Millisecond, begin: evictPages},
		{name: "cpu-quota", step: cpuPause, begin: exhaustQuota},
		{name: "busy-link", step: 2 * linkQueue, detect: time.Second, begin: upload(linkQueue)},
		{name: "bloated-link", step: 2 * bloatedQueue, detect: 3 * time.Second, begin: upload(bloatedQueue)},
		{name: "full-disk", disk: full, begin: fillDrive},
		{name: "read-only-disk", disk: failed, begin: turnReadOnly},
		{name: "failing-disk", disk: failed, begin: driveSpeed(lab.DriveSpeed{Failing: true})},
	}
}

// flushConditions returns the disks on which the planned moves are made: the slowest first, since its moves take longest.
func flushConditions() (all []condition) {
	for _, flush := range []time.Duration{slowFlush, 50 * time.Millisecond, 5 * time.Millisecond} {
		all = append(all, condition{name: "flush-" + flush.String(), step: flush, begin: driveSpeed(lab.DriveSpeed{Flush: flush})})
	}
	return all
}

// hasErrors reports whether the disk answers writes with an error.
func (c condition) hasErrors() bool { return c.disk == full || c.disk == failed }

// cannotWrite reports whether the host stores nothing while the condition lasts.
func (c condition) cannotWrite() bool { return c.disk == stalled || c.disk == failed }

func fillDrive(_ context.Context, m *machine) (func() error, error) { return m.drive.Fill() }

func turnReadOnly(_ context.Context, m *machine) (func() error, error) {
	return m.restoreDrive, m.drive.TurnReadOnly()
}

func driveSpeed(speed lab.DriveSpeed) func(context.Context, *machine) (func() error, error) {
	return func(_ context.Context, m *machine) (func() error, error) {
		m.drive.SetSpeed(speed)
		return m.restoreDrive, nil
	}
}

func (m *machine) restoreDrive() error {
	m.drive.SetSpeed(lab.DriveSpeed{})
	return nil
}

// runBackup has another program write to the drive as fast as the drive allows.
func runBackup(_ context.Context, m *machine) (func() error, error) {
	m.drive.SetSpeed(lab.DriveSpeed{Rate: driveRate})
	script := []string{"/bin/sh", "-c", backupScript, m.drive.Dir}
	backup, err := m.StartService(lab.Service{Name: "backup", Start: slices.Concat(m.neighbour.Launcher(), script)})
	return func() error {
		backup.Kill()
		return m.restoreDrive()
	}, err
}

// evictPages has the kernel reclaim the host's memory again and again, as when another program needs all of it. The daemon
// must then read its code from the drive again.
func evictPages(ctx context.Context, m *machine) (func() error, error) {
	m.drive.SetSpeed(lab.DriveSpeed{Rate: driveRate})
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = m.resources.Reclaim()
			lab.Pause(ctx, reclaimInterval)
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return errors.Join(m.restoreDrive(), <-ended)
	}, nil
}

// exhaustQuota gives the whole host a CPU quota, as a container or a small VM has, and lets another program use it up.
func exhaustQuota(_ context.Context, m *machine) (func() error, error) {
	lift, err := m.resources.LimitCPU(cpuQuota)
	if err != nil {
		return nil, err
	}
	stop, err := m.lab.Starve(1, m.neighbour.Launcher()...)
	return func() error { return errors.Join(lift(), stop()) }, err
}

func upload(queue time.Duration) func(context.Context, *machine) (func() error, error) {
	return func(_ context.Context, m *machine) (func() error, error) { return m.SaturateUplink(queue) }
}
