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

func (keepalived) cpuWeight() int { return lab.DefaultWeight }

func (keepalived) start(ctx context.Context, s *site) (err error) {
	// With priority 100, a backup waits for 3.6 intervals (RFC 9568 §6.1). VRRP counts in centiseconds.
	interval := (s.detect * 10 / 36).Round(10 * time.Millisecond)
	for i, m := range s.machines {
		own := filepath.Join(m.drive.Dir, programs)
		m.daemon, err = m.StartKeepalived(lab.KeepalivedConfig{
			Priority:  150 - 50*i, // with adjacent priorities, both backups would take over at once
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
