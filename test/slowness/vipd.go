package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// vipd runs with the resource settings of deploy/vipd.service.
type vipd struct{ binary string }

func (vipd) cpuWeight() int { return lab.UnitWeight }

func (v vipd) start(ctx context.Context, s *site) (err error) {
	for _, m := range s.machines {
		cfg := lab.VipdConfig{
			Binary: v.binary, Detect: s.detect, LocksMemory: true, Launcher: m.unit.Launcher(),
			Installed: filepath.Join(m.drive.Dir, programs, "vipd"), DataDir: filepath.Join(m.drive.Dir, "data"),
		}
		if len(s.machines) == 2 {
			cfg.More = `witness: {url: "pair://available"}`
		}
		if m.daemon, err = m.StartVipd(cfg); err != nil {
			return err
		}
	}
	if err := s.FormCluster(ctx); err != nil {
		return err
	}
	for {
		lab.Pause(ctx, time.Second)
		r, err := s.Hosts[0].Vipd(ctx, "status", "-o", "json")
		if err != nil {
			return fmt.Errorf("wait until the next failover is ready: %w", err)
		}
		var status control.Status
		if json.Unmarshal([]byte(r.Stdout), &status) == nil && status.Failover != nil && status.Failover.State == control.FailoverReady {
			return nil
		}
	}
}

// command writes two entries to the log.
func (vipd) command(ctx context.Context, holder *machine) (string, error) {
	said, err := order(ctx, holder, "freeze")
	if said != "" || err != nil {
		return said, err
	}
	return order(ctx, holder, "thaw")
}

func (vipd) switchover(ctx context.Context, holder *machine) (string, error) {
	return order(ctx, holder, "transfer")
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
