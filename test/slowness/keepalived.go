package main

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
)

// keepalived runs as with Debian's unit, which has no resource settings.
type keepalived struct{}

// An operator takes a host out of service by writing to a file that keepalived tracks.
const (
	trackFile    = "maintenance"
	inService    = "0\n"
	outOfService = "1\n"
)

func (keepalived) cpuWeight() int { return lab.DefaultWeight }

func (keepalived) start(ctx context.Context, s *site) error {
	// With priority 100, a backup waits for 3.6 intervals (RFC 9568 §6.1). VRRP counts in centiseconds.
	interval := (s.detect * 10 / 36).Round(10 * time.Millisecond)
	for i, m := range s.machines {
		own := filepath.Join(m.drive.Dir, programs)
		tracked, err := m.WriteFile(trackFile, inService, 0o644)
		if err != nil {
			return err
		}
		m.daemon, err = m.StartKeepalived(lab.KeepalivedConfig{
			Priority:  priority(i),
			TrackFile: tracked,
			AdvertInt: interval,
			Launcher:  append(m.unit.Launcher(), "env", "PATH="+own+":"+os.Getenv("PATH"), "LD_LIBRARY_PATH="+own),
		})
		if err != nil {
			return err
		}
	}
	lab.Pause(ctx, 2*time.Second+s.detect) // keepalived does not report that it has started
	return nil
}

// command reloads the configuration.
func (keepalived) command(_ context.Context, holder *machine) (string, error) {
	return "", unix.Kill(holder.daemon.PID(), unix.SIGHUP)
}

// switchover stops the daemon, which then tells the backups to take over. keepalived has no command for that.
func (keepalived) switchover(_ context.Context, holder *machine) (string, error) {
	return "", unix.Kill(holder.daemon.PID(), unix.SIGTERM)
}

func (keepalived) makeSnapshotDue(context.Context, *machine) error { return nil }

// prepare gives the VIP to the first host, or takes that host out of service so that it can preempt.
func (keepalived) prepare(ctx context.Context, s *site, next event) error {
	first := s.machines[0]
	holder := first
	state := inService
	if next == preemption {
		holder = s.machines[1]
		state = outOfService
	}
	if _, err := first.WriteFile(trackFile, state, 0o644); err != nil {
		return err
	}
	return s.awaitHolder(ctx, s.detect, func(h *lab.Host) bool { return h == holder.Host })
}

func (k keepalived) move(ctx context.Context, s *site, e event) (said string, err error) {
	switch e {
	case restart: // a reload is the only way to renew keepalived that keeps the VIP
		return k.command(ctx, s.holder)
	case stop:
		return k.switchover(ctx, s.holder)
	case preemption:
		_, err = s.machines[0].WriteFile(trackFile, inService, 0o644)
	default:
		_, err = s.holder.WriteFile(trackFile, outOfService, 0o644)
	}
	return "", err
}
