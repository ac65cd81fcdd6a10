package diag

import (
	"fmt"
	"strings"
	"time"
)

// The codes about this host's disk and other resources.
var (
	CodeDiskTrouble = declare("disk_trouble",
		"writes to the data directory [fail, hang or were late](troubleshooting.md#a-slow-or-failing-disk); check the disk and `dmesg`",
		hidesSubject(CodeMemberUnhealthy))
	CodeDiskSlow = declare("disk_slow",
		"a member's disk is [so slow](troubleshooting.md#a-slow-or-failing-disk) that a failover takes at least three times `detect`; the text says how long")
	CodeLogStalled = declare("log_stalled",
		"writes to the Raft log hang or fail on the leader, or on too many members; the holder keeps the VIP, but commands and failovers wait")
	CodeDiskSpaceLow = declare("disk_space_low",
		"the data directory's file system is almost full")
	CodeInodesLow = declare("inodes_low",
		"the data directory's file system is almost out of inodes")
	CodeDescriptorsLow = declare("descriptors_low",
		"vipd is almost out of file descriptors")
	CodeConntrackLow = declare("conntrack_low",
		"the conntrack table is almost full")
)

// DiskTrouble says what is wrong with the writes of this host, self.
func DiskTrouble(self, trouble string) Diagnostic {
	return Diagnostic{CodeDiskTrouble, Warning, self, trouble, ""}
}

// DiskSlow says that a write of a member's log takes long, and how long a failover would take because of that.
func DiskSlow(member string, write, failover time.Duration) Diagnostic {
	return Diagnostic{
		CodeDiskSlow, Warning, member,
		fmt.Sprintf("the disk of %s is slow: a write takes %s, so a failover that needs this host takes about %s", member, write, failover),
		"`iostat -x 1` there shows which disk is busy; put data_dir on a faster one",
	}
}

// LogStalled says that no entry can be committed, because the disks of those members hang or fail.
func LogStalled(members []string) Diagnostic {
	return Diagnostic{
		CodeLogStalled, Warning, "",
		"the log cannot advance, because writes hang or fail on " + strings.Join(members, ", ") + ": commands and failovers wait, and the holder keeps the VIP",
		"see `vipd status`, `dmesg` and `iostat -x 1` there",
	}
}

// DiskSpaceLow says that the file system of the data directory is almost full.
func DiskSpaceLow(dir string) Diagnostic {
	return Diagnostic{
		CodeDiskSpaceLow, Warning, dir, "the file system of " + dir + " is almost full, and a host that cannot write there cannot take over",
		"free some space; see `df -h " + word(dir) + "`",
	}
}

// InodesLow says that the file system of the data directory is almost out of inodes.
func InodesLow(dir string) Diagnostic {
	return Diagnostic{CodeInodesLow, Warning, dir, "the file system of " + dir + " is almost out of inodes", "delete some files; see `df -i " + word(dir) + "`"}
}

// DescriptorsLow says that the daemon is near its limit of open files.
func DescriptorsLow() Diagnostic {
	return Diagnostic{
		CodeDescriptorsLow, Warning, "",
		"vipd is almost out of file descriptors, which checks, hooks and peer connections need",
		"raise LimitNOFILE in its unit",
	}
}

// ConntrackLow says that the conntrack table is almost full.
func ConntrackLow() Diagnostic {
	return Diagnostic{
		CodeConntrackLow, Warning, "", "the conntrack table is almost full, and the kernel then drops new connections",
		"raise the sysctl net.netfilter.nf_conntrack_max",
	}
}
