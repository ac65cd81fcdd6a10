package program

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// termGrace is the time between SIGTERM and SIGKILL. su and sudo need it to pass the signal on to their
// command, which is in another process group.
const termGrace = 50 * time.Millisecond

// killGroup kills a process group, and returns when none of its processes is left.
func killGroup(pgid int) {
	_ = syscall.Kill(-pgid, syscall.SIGTERM)
	for began := time.Now(); time.Since(began) < termGrace; time.Sleep(termGrace / 10) {
		if errors.Is(syscall.Kill(-pgid, 0), syscall.ESRCH) {
			return
		}
	}
	_ = syscall.Kill(-pgid, syscall.SIGKILL)
	for n := 0; groupRuns(pgid); n++ {
		time.Sleep(wait.Backoff(n, time.Millisecond, time.Second))
	}
}

// groupRuns reports whether a process group has a process other than zombies, which nobody may ever reap in a container.
func groupRuns(pgid int) bool {
	if errors.Is(syscall.Kill(-pgid, 0), syscall.ESRCH) {
		return false
	}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if group, err := syscall.Getpgid(pid); err != nil || group != pgid {
			continue
		}
		stat, err := os.ReadFile(filepath.Join("/proc", entry.Name(), "stat")) // "PID (NAME) STATE …", proc_pid_stat(5)
		if err == nil && !bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" Z")) {
			return true
		}
	}
	return false
}
