package diag

import "cmp"

// The codes for named groups. Their subject is the group.
var (
	GroupFailed = declare("group_failed",
		"a named group does not run on this host, and vipd retries")
	GroupRenamed = declare("group_renamed",
		"a reload would replace a group without VIPs by another")
)

// GroupDown says that a group does not run on this host. The hint may be empty.
func GroupDown(group, why, hint string) Diagnostic {
	return Diagnostic{
		GroupFailed, Warning, group, "group " + group + " does not run on this host, which neither votes in it nor holds it: " + why,
		cmp.Or(hint, "fix the cause; vipd keeps trying"),
	}
}

// RenamedWithoutAddress says that a reload replaces a group by another, and no VIP links the two.
func RenamedWithoutAddress(old, group string) Diagnostic {
	return Diagnostic{
		GroupRenamed, Warning, group,
		"the file removes group " + old + " and adds group " + group + ", and no VIP links them: if that is a new name, the service would run twice",
		"first take " + old + " out of the files of all hosts and reload them, then add " + group + "; do not restart vipd instead",
	}
}
