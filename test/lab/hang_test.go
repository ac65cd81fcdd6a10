//go:build integration

package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The disk of the holder hangs at the next write, which a failing check on another host causes.
// Another host takes the address. The daemon that waits for its disk ends when it is told to stop.
// When the disk works again, the daemon is a member again.
func TestTheHolderMakesWayWhenItsDiskHangs(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	prober := startProber(t, l)
	disks, daemons := map[*Host]*Disk{}, map[*Host]*Daemon{}
	for _, h := range l.Hosts {
		var err error
		if disks[h], err = h.InstallDisk("vipd", 8); err != nil {
			t.Fatal(err)
		}
		check, err := h.WriteFile("check.sh", fmt.Sprintf("#!/bin/sh\ntest ! -e %s/sick\n", h.Dir), 0o755)
		if err != nil {
			t.Fatal(err)
		}
		daemons[h] = started(t, h, func() (*Daemon, error) {
			return h.StartVipd(VipdConfig{Binary: binary, Detect: detect, Check: check, RestartDelay: 100 * time.Millisecond})
		})
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l) // a host without a vote can't take over
	ctx, cancel := context.WithTimeout(t.Context(), 2*long)
	defer cancel()
	holder, err := l.Agreed(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := prober.Settled(ctx, detect, func(h *Host) bool { return h == holder }); err != nil {
		t.Fatal(err)
	}

	from := prober.Now()
	disks[holder].Hang()
	if err := os.WriteFile(filepath.Join(l.Others(holder)[0].Dir, "sick"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	heir, err := prober.Settled(ctx, detect, func(h *Host) bool { return h != holder })
	if err != nil {
		t.Fatal(err)
	}
	t.Log(prober.Timeline(from).Summary())
	if status, err := holder.Vipd(ctx, "status"); err != nil ||
		!strings.Contains(status.Stdout, "data directory: a write hangs since") ||
		strings.Contains(status.Stdout, holder.Name+" (this host) holds") {
		t.Errorf("%v\n%s", err, status.Stdout)
	}

	if err := daemons[holder].Signal(unix.SIGTERM); err != nil {
		t.Fatal(err)
	}
	err = WaitFor(long, func() (bool, error) {
		return strings.Contains(daemons[holder].Log(), "vipd: stopped without closing the files: data directory: a write hangs"), nil
	})
	if err != nil {
		t.Error(err)
	}
	disks[holder].Stop()
	if again, err := l.Agreed(ctx); err != nil || again != heir {
		t.Errorf("all name %v, want %v: %v", again, heir, err)
	}
	if overlap := prober.Timeline(from).Overlap(); overlap != 0 {
		t.Errorf("two answered for %v", overlap)
	}
}
