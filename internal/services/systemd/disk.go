package systemd

import (
	"context"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/mount"
	"github.com/vipd/vipd/internal/wait"
)

// This file verifies that an unmount has released its disk. Until the kernel says so, this host may go on writing, and no
// other host must mount the disk.

// releaseTimeout is how long a disk may stay in use after its unmount. The kernel removes the mount namespace of a
// service that has just ended in the background.
const releaseTimeout = 3 * time.Second

// AwaitRelease returns an error if the block device of a file system that has just been unmounted stays in use.
func (Bus) AwaitRelease(ctx context.Context, s mount.Source) error {
	return retry(ctx, func(c *conn) error { return c.awaitRelease(ctx, s) })
}

func (c *conn) awaitRelease(ctx context.Context, s mount.Source) error {
	for began := time.Now(); ; {
		r := &reader{conn: c}
		device := r.unreleased(ctx, s)
		switch {
		case r.err != nil, device == "":
			return r.err
		case time.Since(began) >= releaseTimeout:
			return refusal{hint.New("it is unmounted, but "+device+" is still in use",
				"on that host, end what still has the file system: a process with an open file after a lazy unmount, "+
					"or another mount, as in a container; `grep -l "+hint.Quote(device)+" /proc/*/mountinfo` finds the latter")}
		case !wait.Sleep(ctx, reconnectDelay):
			return ctx.Err()
		}
	}
}

// unreleased returns the path of the block device of s if that is in use, or "". A device may stay in use for a mount
// that the host's own files ask for, such as another subvolume. If that is an item too, its own stop is verified.
func (r *reader) unreleased(ctx context.Context, s mount.Source) string {
	device, exists := s.Device()
	if !exists || !device.IsInUse() {
		return ""
	}
	for _, path := range device.MountPoints() {
		if path == "/" || read[string](ctx, r, unit.UnitNamePathEscape(path)+".mount", "Unit", "FragmentPath") != "" {
			return ""
		}
	}
	return device.Path
}

// diskOf returns what a unit mounts; the zero value unless it is a mount unit.
func (r *reader) diskOf(ctx context.Context, name string) mount.Source {
	if !strings.HasSuffix(name, ".mount") {
		return mount.Source{}
	}
	return r.mountSource(ctx, name)
}
