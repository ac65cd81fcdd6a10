package hostreport

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/diag"
)

// writeInterval is the time between two test writes to a disk that shows no sign of trouble.
const writeInterval = time.Minute

// DataDir returns the probe of the data directory, to which an idle member does not write. member is this host's name.
func DataDir(member, dir string) Probe {
	var wrote time.Time
	timer := new(WriteTimer)
	return Probe{
		Timer:   timer,
		Overdue: []Problem{{Diagnostic: diag.DataDirUnwritable(member, dir, "a write hangs"), Effect: NoVote}},
		Run: func(context.Context) []Problem {
			if time.Since(wrote) < writeInterval && !timer.isDue() && seemsWritable(dir) {
				return nil
			}
			effect := NoVote
			err := timer.Measure(func() error { return writeTo(dir) })
			switch {
			case err == nil:
				wrote = time.Now()
				return nil
			case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EMFILE), errors.Is(err, unix.ENFILE): // no test was possible
				return nil
			case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT): // a vote still fits
				effect = NoHold
			}
			wrote = time.Time{}
			return []Problem{{Diagnostic: diag.DataDirUnwritable(member, dir, err.Error()), Effect: effect}}
		},
	}
}

// seemsWritable tests a directory without writing. A file system that has failed may stay mounted for writing, and only
// refuse to open a file so.
func seemsWritable(dir string) bool {
	var fs unix.Statfs_t
	if unix.Access(dir, unix.W_OK) != nil || unix.Statfs(dir, &fs) != nil || fs.Bavail == 0 {
		return false
	}
	fd, err := unix.Open(filepath.Join(dir, "raft.db"), unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		_ = unix.Close(fd) // nothing was written
	}
	return err == nil || errors.Is(err, unix.ENOENT)
}

// writeTo syncs a page to a file without a name, which not even a crash leaves behind.
func writeTo(dir string) error {
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if _, err := unix.Write(fd, make([]byte, os.Getpagesize())); err != nil {
		return err
	}
	return unix.Fdatasync(fd)
}

// spareDescriptors is roughly what an election, binding the VIPs and a hook have open at once.
const spareDescriptors = 16

// Descriptors returns the probe of this process's file descriptors. member is this host's name.
func Descriptors(member string) Probe {
	return Probe{Run: func(context.Context) []Problem {
		var limit unix.Rlimit
		open, err := os.ReadDir("/proc/self/fd")
		low := err == nil && unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) == nil && uint64(len(open))+spareDescriptors > limit.Cur
		if low || errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) {
			return []Problem{{Diagnostic: diag.OutOfDescriptors(member), Effect: NoService}}
		}
		return nil
	}}
}

const (
	// Interval is the time between two verifications. A long detect stretches it for the links.
	Interval = 10 * time.Second
	// Timeout limits one attempt to connect. It allows for a lost SYN.
	Timeout = 3 * time.Second
)

// Probe verifies one thing that this host needs in a failover. It runs on its own goroutine, and never twice at once.
// What it finds is reported once a second run has found something too.
type Probe struct {
	// Run returns the problems. Their texts name this host, since all hosts show them, and do not change while they last.
	Run func(context.Context) []Problem
	// Every is the time between two runs that find nothing; 0 means [Interval].
	Every time.Duration
	// Overdue is reported while a run takes longer than [Interval].
	Overdue []Problem
	// Timer has the speed of the disk, if the probe measures that; else nil.
	Timer *WriteTimer
}
