package systemd

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// Upgrading reports whether apt, dpkg or rpm is changing packages. Some packages stop their unit while
// they are replaced.
func (Host) Upgrading() bool {
	return anyLocked("/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock", "/var/lib/rpm/.rpm.lock", "/usr/lib/sysimage/rpm/.rpm.lock")
}

// anyLocked reports whether a process has a write lock on one of the files. It reads proc_locks(5), since only
// root may open them. That names a file's device differently on btrfs and overlayfs, so only inodes are compared.
func anyLocked(files ...string) bool {
	locks, err := os.ReadFile("/proc/locks")
	if err != nil {
		return false
	}
	for _, file := range files {
		var stat syscall.Stat_t
		if syscall.Stat(file, &stat) != nil {
			continue
		}
		for line := range strings.Lines(string(locks)) {
			if f := strings.Fields(line); len(f) > 5 && f[3] == "WRITE" && strings.HasSuffix(f[5], ":"+strconv.FormatUint(stat.Ino, 10)) {
				return true
			}
		}
	}
	return false
}
