package diag

// DataRestored is about the member that reports it.
var DataRestored = declare("data_restored",
	"this host was [restored from a backup](restore.md#a-restored-host), or its Raft log contradicts that of "+
		"a restored leader; it neither votes nor holds until it has caught up")

// Restored says that a peer knows a later state of this host's data directory.
func Restored(member string) Diagnostic {
	return Diagnostic{
		DataRestored, Warning, member,
		"after a restore from a backup, this host's log is not the cluster's, so it neither votes nor holds until it has caught up",
		"start vipd on all other members; if one is lost for good and no leader is elected, see `vipd recover --help`",
	}
}
