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
	for i, m := range s.machines {
		own := filepath.Join(m.drive.Dir, programs)
		tracked, err := m.WriteFile(trackFile, inService, 0o644)
		if err != nil {
			return err
		}
		s.Daemons[m.Host], err = m.StartKeepalived(lab.KeepalivedConfig{
			Priority:  lab.Priority(i),
			TrackFile: tracked,
			AdvertInt: lab.KeepalivedAdvertInt(s.detect),
			Launcher:  append(m.unit.Launcher(), "env", "PATH="+own+":"+os.Getenv("PATH"), "LD_LIBRARY_PATH="+own),
		})
		if err != nil {
			return err
		}
	}
	lab.Pause(ctx, 2*time.Second+s.detect) // keepalived does not report that it has started
	return nil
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

func (keepalived) perform(_ context.Context, s *site, e event) (said string, err error) {
	pid := s.Daemons[s.holder.Host].PID()
	switch e {
	case command, restart: // a reload is the only way to renew keepalived that keeps the VIP
		err = unix.Kill(pid, unix.SIGHUP)
	case switchover, stop: // keepalived has no command for a switchover, but tells the backups to take over when it stops
		err = unix.Kill(pid, unix.SIGTERM)
	case preemption:
		_, err = s.machines[0].WriteFile(trackFile, inService, 0o644)
	default:
		_, err = s.holder.WriteFile(trackFile, outOfService, 0o644)
	}
	return "", err
}
