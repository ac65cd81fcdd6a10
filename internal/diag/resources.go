package diag

// The codes about this host's disk and other resources.
var (
	CodeDiskTrouble = declare("disk_trouble",
		"writes to the data directory [fail, hang or were late](design.md#disk-failures); check the disk and `dmesg`",
		hidesSubject(CodeMemberUnhealthy))
	CodeDiskSpaceLow = declare("disk_space_low",
		"the data directory's file system is almost full")
	CodeInodesLow = declare("inodes_low",
		"that file system is almost out of inodes")
	CodeDescriptorsLow = declare("descriptors_low",
		"vipd is almost out of file descriptors")
	CodeConntrackLow = declare("conntrack_low",
		"the conntrack table is almost full")
)

// DiskTrouble says what is wrong with the writes of this host, self.
func DiskTrouble(self, trouble string) Diagnostic {
	return Diagnostic{CodeDiskTrouble, Warning, self, trouble, ""}
}

// DiskSpaceLow says that the file system of the data directory is almost full.
func DiskSpaceLow(dir string) Diagnostic {
	return Diagnostic{
		CodeDiskSpaceLow, Warning, dir, "the file system of " + dir + " is almost full, and a host that cannot write there cannot hold the VIP",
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
