package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// vipd runs with the resource settings of deploy/vipd.service.
type vipd struct{ binary string }

func (vipd) cpuWeight() int { return lab.UnitWeight }

func (v vipd) start(ctx context.Context, s *site) (err error) {
	for i, m := range s.machines {
		cfg := lab.VipdConfig{
			Binary: v.binary, Detect: s.detect, Node: priorityKey(lab.Priority(i)),
			LocksMemory: true, Pins: true, Launcher: m.unit.Launcher(),
			Installed: filepath.Join(m.drive.Dir, programs, "vipd"), DataDir: filepath.Join(m.drive.Dir, "data"),
		}
		if len(s.machines) == 2 {
			cfg.More = `witness: {url: "pair://available"}`
		}
		if s.Daemons[m.Host], err = m.StartVipd(cfg); err != nil {
			return err
		}
	}
	if err := s.FormCluster(ctx); err != nil {
		return err
	}
	return awaitReady(ctx, s)
}

func priorityKey(value int) string { return fmt.Sprintf("priority: %d", value) }

// awaitReady waits until the status says that a failover would work.
func awaitReady(ctx context.Context, s *site) error {
	const interval = time.Second
	lab.Pause(ctx, interval)
	return lab.Until(ctx, startTimeout, interval, "the next failover is ready", func() bool {
		status, err := s.Hosts[0].Status(ctx)
		return err == nil && lab.FailoverIsReady(status)
	})
}

// freezeAndThaw writes two entries to the log.
func freezeAndThaw(ctx context.Context, holder *machine) (string, error) {
	said, err := order(ctx, holder, "freeze")
	if said != "" || err != nil {
		return said, err
	}
	return order(ctx, holder, "thaw")
}

func (vipd) makeSnapshotDue(ctx context.Context, holder *machine) error {
	const commands = 70 // a snapshot is due after 128 entries
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for range commands {
		said, err := freezeAndThaw(ctx, holder)
		if err != nil {
			return err
		}
		if said != "" {
			return errors.New(said)
		}
	}
	return nil
}

func (vipd) prepare(ctx context.Context, s *site, _ event) error {
	if s.paused != nil {
		said, err := order(ctx, s.paused, "resume")
		if err != nil {
			return err
		}
		if said != "" {
			return errors.New(said)
		}
		s.paused = nil
	}
	return awaitReady(ctx, s)
}

func (vipd) perform(ctx context.Context, s *site, e event) (said string, err error) {
	switch e {
	case command:
		return freezeAndThaw(ctx, s.holder)
	case switchover:
		return order(ctx, s.holder, "transfer")
	case stop:
		return complaint(s.Daemons[s.holder.Host].Stop()), nil
	case preemption:
		return promote(ctx, s, s.standbys()[0])
	case pause:
		s.paused = s.holder
		return order(ctx, s.holder, "pause")
	default:
		return order(ctx, s.holder, string(e))
	}
}

// promote gives a standby the highest priority, and lets it preempt at once.
func promote(ctx context.Context, s *site, m *machine) (said string, err error) {
	const name = "vipd.yaml"
	file, err := os.ReadFile(filepath.Join(m.Dir, name))
	if err != nil {
		return "", err
	}
	old := lab.Priority(slices.Index(s.machines, m))
	text := strings.Replace(string(file), priorityKey(old), priorityKey(lab.Priority(0)+1), 1)
	if _, err := m.WriteFile(name, text+"preempt: true\npreempt_delay: 0s\n", 0o644); err != nil {
		return "", err
	}
	return order(ctx, m, "reload")
}

// order runs a command, and returns the first line of its refusal.
func order(ctx context.Context, m *machine, name string) (said string, err error) {
	r, err := m.Vipd(ctx, name)
	select {
	case <-ctx.Done():
		return "vipd " + name + " did not end", nil
	default:
	}
	if err != nil || r.Code == 0 {
		return "", err
	}
	line, _, _ := strings.Cut(r.Stderr, "\n")
	return fmt.Sprintf("vipd %s: exit status %d: %s", name, r.Code, line), nil
}
