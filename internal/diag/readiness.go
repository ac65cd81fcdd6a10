package diag

import (
	"fmt"
	"strings"
)

// The codes of failover readiness that appear as warnings.
var (
	CodeVIPUnreachable = declare("vip_unreachable",
		"a standby cannot reach the held VIP or the service's port there; critical if none can")
	CodePeerLinkBlocked = declare("peer_link_blocked",
		"a member cannot open new connections to another")
	CodeMemberOffSegment = declare("member_off_segment",
		"a member is not in the VIP's subnet or VLAN, or reaches nobody there")
	CodeServicePortBlocked = declare("service_port_blocked",
		"a host's firewall blocks [the service's port](monitoring.md#the-test-of-the-services-port), unlike another's")
	CodeDataDirUnwritable = declare("data_dir_unwritable",
		"a test write to a member's `data_dir` fails")
	CodeOutOfDescriptors = declare("out_of_descriptors",
		"a member has too few file descriptors for a failover")
	CodeExclusiveViolated = declare("exclusive_violated",
		"an exclusive check passes on several hosts or, if it has a weight, on all")
	CodeStandbyCheckFails = declare("standby_check_fails",
		"a [check with a weight](checks.md#checks-with-a-weight) fails on a standby")
	CodeStandbysFailed = declare("standbys_failed",
		"the service failed on every standby when it last held, and nothing has shown a repair since")
)

// The codes among the reasons for a failover's state. They are warnings only if no other one has the cause.
var (
	CodeFailoverNoQuorum = declare("failover_no_quorum",
		"too few voters would remain without the holder")
	CodeFailoverNoStandby = declare("failover_no_standby",
		"a standby would not take over, or there is none")
	CodeFailoverUnverified = declare("failover_unverified",
		"vipd cannot tell whether a failover would work")
)

// VIPUnreachable says that the end-to-end check fails on a standby. It is critical if it fails on all.
func VIPUnreachable(holder, standby, failure, hint string) Diagnostic {
	return Diagnostic{
		Code: CodeVIPUnreachable, Severity: Warning, Subject: standby,
		Text: fmt.Sprintf("%s holds, but is unreachable from %s: %s", holder, standby, failure), Hint: hint,
	}
}

// PeerLinkBlocked says that a member cannot open new connections to others that are running.
func PeerLinkBlocked(member string, peers []string, why string) Diagnostic {
	return Diagnostic{
		Code: CodePeerLinkBlocked, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("%s cannot connect to %s, which an election needs: %s", member, strings.Join(peers, ", "), why),
		Hint: "open the peer port between all hosts, in both directions; `vipd doctor` tests it",
	}
}

// MemberOffSegment says that a member is not attached to the network of a VIP, while other is.
func MemberOffSegment(member, vip, link, other string) Diagnostic {
	return Diagnostic{
		Code: CodeMemberOffSegment, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("%s on %s is not in the subnet or VLAN of %s, as %s is, so clients would not reach the VIP there", link, member, vip, other),
		Hint: "connect that interface to the VIP's network or correct vip.interface; if the VIP is routed, set `announce: false` under vip",
	}
}

// ServicePortBlocked says that connections to the service's port reach another host, and not member.
func ServicePortBlocked(member, other string, port uint16) Diagnostic {
	return Diagnostic{
		Code: CodeServicePortBlocked, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("a firewall blocks the service's port %d on %s, and not on %s", port, member, other),
		Hint: "open the port there; `vipd doctor` on that host prints the command",
	}
}

// DataDirUnwritable says that a test write to a member's data directory fails.
func DataDirUnwritable(member, dir, why string) Diagnostic {
	return Diagnostic{
		Code: CodeDataDirUnwritable, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("%s cannot write to %s, which an election needs: %s", member, dir, why),
		Hint: fmt.Sprintf("see `df %s` and `dmesg` there", word(dir)),
	}
}

// OutOfDescriptors says that a member's daemon has too few file descriptors left for a failover.
func OutOfDescriptors(member string) Diagnostic {
	return Diagnostic{
		Code: CodeOutOfDescriptors, Severity: Warning, Subject: member,
		Text: "vipd on " + member + " has too few file descriptors left to take over",
		Hint: "raise LimitNOFILE in its unit, and restart it",
	}
}

// ExclusiveViolated says that a check which should pass on one host passes on several.
func ExclusiveViolated(check string, members []string) Diagnostic {
	return Diagnostic{
		Code: CodeExclusiveViolated, Severity: Warning, Subject: check,
		Text: fmt.Sprintf("the exclusive check %s passes on %s, so the service may have several primaries", check, strings.Join(members, " and ")),
		Hint: "demote all but one, or correct the check",
	}
}

// ExclusivePassesEverywhere says that a weighted check which should fail on some hosts fails on none.
func ExclusivePassesEverywhere(check string) Diagnostic {
	return Diagnostic{
		Code: CodeExclusiveViolated, Severity: Warning, Subject: check,
		Text: "the exclusive check " + check + " passes on all hosts, so the service may have several primaries, or none",
		Hint: "compare the roles that the service has on the hosts, or correct the check",
	}
}

// StandbyCheckFails says that a check fails on a standby without keeping it from taking over.
func StandbyCheckFails(member, check, why string) Diagnostic {
	return Diagnostic{
		Code: CodeStandbyCheckFails, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("check %s fails on the standby %s (%s), and its weight lets that host take over all the same",
			check, member, WithoutHints(why)),
		Hint: "fix the cause there; if the check is meant to fail on some hosts, add `exclusive: true` to it on all hosts",
	}
}

// StandbysFailed says that the service has failed on each of the hosts that could take over.
func StandbysFailed(hosts []string) Diagnostic {
	target := "--all"
	if len(hosts) == 1 {
		target = hosts[0]
	}
	return Diagnostic{
		Code: CodeStandbysFailed, Severity: Warning,
		Text: "no standby is known to be able to run the service: its last run failed on " + strings.Join(hosts, " and "),
		Hint: "fix the cause there, then run `vipd resume " + target + "`",
	}
}

// FailoverNotReady turns a reason why a failover would not work into a warning.
func FailoverNotReady(reason Diagnostic) Diagnostic {
	reason.Text = "a failover would not work now: " + reason.Text
	return reason
}

// FailoverNoQuorum says that too few voters would remain without the holder.
func FailoverNoQuorum(holder string, left, needed int) Diagnostic {
	return Diagnostic{
		Code: CodeFailoverNoQuorum, Severity: Warning,
		Text: fmt.Sprintf("without %s, too few members would be left for an election (%d of %d), so start or add another",
			holder, left, needed),
		Hint: "a witness counts as a member too; for two hosts, see `vipd pair`",
	}
}

// FailoverNoStandby says why a member would not take over. Without a member, it says that there is no standby.
func FailoverNoStandby(member, why, hint string) Diagnostic {
	d := Diagnostic{Code: CodeFailoverNoStandby, Severity: Warning, Subject: member, Text: member + ": " + why, Hint: hint}
	if member == "" {
		d.Text = why
	}
	return d
}

// FailoverUnverified says why vipd cannot tell whether a failover would work. member may be empty.
func FailoverUnverified(member, why string) Diagnostic {
	return Diagnostic{Code: CodeFailoverUnverified, Severity: Warning, Subject: member, Text: why}
}
