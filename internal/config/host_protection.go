package config

import (
	"context"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/services/mount"
	"github.com/vipd/vipd/internal/services/systemd"
)

// mountsTimeout limits the wait for systemd's answers about the mount units of a group.
const mountsTimeout = 2 * time.Second

// hostFindings remembers what CheckHost has found for a group, so that [Config.Warnings] need not ask the host. A
// daemon may call both at once. It is nil in a Config that no file has filled in.
type hostFindings struct {
	mu sync.Mutex
	findings
}

type findings struct {
	mounts  map[string]mount.Source // by unit; replaced, never changed
	flaw    fence.Flaw              // of the agent, by its metadata and all its parameters
	secrets []diag.Diagnostic
}

func (f *hostFindings) get() findings {
	if f == nil {
		return findings{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.findings
}

func (f *hostFindings) update(change func(*findings)) {
	if f != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		change(&f.findings)
	}
}

// inspectMounts asks systemd about the mount units that fencing does not protect. It skips a unit without an answer,
// which the daemon reports as unusable.
//
//nolint:contextcheck,nolintlint // silences the callers: CheckHost has no context, so this has a timeout
func (c *Config) inspectMounts(h host) {
	if c.fencesFirst() || h.mountOf == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), mountsTimeout)
	defer cancel()
	mounts := make(map[string]mount.Source)
	for _, s := range c.Services {
		if s.IsUnit() && systemd.IsMountUnit(s.Unit) && !c.places.protection.unfenced[s.Unit] {
			if source, err := h.mountOf(ctx, s.Unit); err == nil {
				mounts[s.Unit] = source
			}
		}
	}
	c.places.protection.found.update(func(f *findings) { f.mounts = mounts })
}
