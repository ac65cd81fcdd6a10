package systemd

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// This file detects a running package upgrade, from the locks of the package managers. An upgrade may stop a unit and
// start it again a few seconds later, which should not cause a failover.

// Upgrading reports whether dpkg or rpm is changing packages. Some packages stop their unit while they are replaced.
func (Bus) Upgrading() bool {
	locks, _ := os.ReadFile("/proc/locks") // without it, nothing is locked
	holder := func(file string) string { return lockHolder(string(locks), file) }
	rpmRuns := holder("/var/lib/rpm/.rpm.lock") != "" || holder("/usr/lib/sysimage/rpm/.rpm.lock") != ""
	return rpmRuns || isInstalling(holder("/var/lib/dpkg/lock-frontend"), holder("/var/lib/dpkg/lock"))
}

// isInstalling judges by the processes that have dpkg's two locks. apt has both while it downloads or waits for an
// answer, and only the first while it calls dpkg, which may be several times.
func isInstalling(frontEnd, database string) bool {
	name, _ := os.ReadFile("/proc/" + database + "/comm") // the process may have ended
	return frontEnd != database || (database != "" && string(name) == "dpkg\n")
}

// lockHolder returns the ID of the process that has a write lock on a file, or "". locks is proc_locks(5), since only
// root may open these files. That names a file's device differently on btrfs and overlayfs, so only inodes are compared.
func lockHolder(locks, file string) string {
	var stat syscall.Stat_t
	if syscall.Stat(file, &stat) != nil {
		return ""
	}
	for line := range strings.Lines(locks) {
		if f := strings.Fields(line); len(f) > 5 && f[3] == "WRITE" && strings.HasSuffix(f[5], ":"+strconv.FormatUint(stat.Ino, 10)) {
			return f[4]
		}
	}
	return ""
}
