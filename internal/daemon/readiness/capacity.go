package readiness

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// This file warns before the host runs out of something that vipd or the VIP's clients need.

const (
	interval = 15 * time.Second

	// A file system is low if less than a tenth is free, and also less than these amounts.
	lowBytes  = 256 << 20
	lowInodes = 1000
)

// Capacity samples the resources in the background, since statfs may hang with the disk. Its zero value has no
// warnings.
type Capacity struct {
	warnings atomic.Pointer[[]diag.Diagnostic]
}

// Run samples until ctx ends. dataDir is the daemon's data directory.
func (m *Capacity) Run(ctx context.Context, dataDir string) {
	for ok := true; ok; ok = wait.Sleep(ctx, wait.Coalesced(interval)) {
		warnings := sample(dataDir).warnings(dataDir)
		m.warnings.Store(&warnings)
	}
}

// Diagnostics returns the result of the last sample.
func (m *Capacity) Diagnostics() []diag.Diagnostic {
	if w := m.warnings.Load(); w != nil {
		return *w
	}
	return nil
}

// pool is a limited resource. A total of 0 means unknown or unlimited.
type pool struct{ free, total uint64 }

func (p pool) low() bool { return p.free < p.total/10 }

func poolOf(used, total uint64) pool { return pool{total - min(used, total), total} }

type usage struct{ bytes, inodes, descriptors, conntrack pool }

func (u usage) warnings(dataDir string) []diag.Diagnostic {
	var w []diag.Diagnostic
	if u.bytes.low() && u.bytes.free < lowBytes {
		w = append(w, diag.DiskSpaceLow(dataDir))
	}
	if u.inodes.low() && u.inodes.free < lowInodes {
		w = append(w, diag.InodesLow(dataDir))
	}
	if u.descriptors.low() {
		w = append(w, diag.DescriptorsLow())
	}
	if u.conntrack.low() {
		w = append(w, diag.ConntrackLow())
	}
	return w
}

// sample measures what it can, and leaves the rest unknown.
func sample(dataDir string) usage {
	var u usage
	var fs unix.Statfs_t
	if unix.Statfs(dataDir, &fs) == nil {
		block := uint64(fs.Bsize) //nolint:gosec // never negative
		u.bytes = pool{fs.Bavail * block, fs.Blocks * block}
		u.inodes = pool{fs.Ffree, fs.Files}
	}
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) == nil {
		open, err := os.ReadDir("/proc/self/fd")
		u.descriptors = poolOf(uint64(len(open)), limit.Cur)
		if errors.Is(err, unix.EMFILE) {
			u.descriptors.free = 0
		}
	}
	u.conntrack = poolOf(sysctl("net/netfilter/nf_conntrack_count"), sysctl("net/netfilter/nf_conntrack_max"))
	return u
}

// sysctl returns 0 for a value that does not exist.
func sysctl(name string) uint64 {
	text, _ := os.ReadFile("/proc/sys/" + name)
	n, _ := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	return n
}
