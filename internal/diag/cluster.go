package diag

import (
	"fmt"
	"strings"
	"time"
)

// The codes about the membership and the members. Their subject is the member, if there is one.
var (
	CodeNoCluster = declare("no_cluster",
		"this host is in no cluster")
	CodeBootstrapping = declare("bootstrapping",
		"this host waits for others of `cluster.expect`")
	CodeDataLost = declare("data_lost",
		"a member came back with an [empty disk](hosts.md#replace-a-host)")
	CodeRemoved = declare("removed",
		"this host was removed from its cluster")
	CodeNotMember = declare("not_member",
		"this host's join was interrupted, it was removed, or it waits for the Raft log")
	CodeRefused = declare("refused",
		"another host rejects this one: a second `vipd init`, an old member after `vipd recover`, or a wrong clock")
	CodeNameTaken = declare("name_taken",
		"two members have one name")
	CodeForeignCluster = declare("foreign_cluster",
		"another cluster answers at a member's address: there may be two holders")
	CodeMemberUnreachable = declare("member_unreachable",
		"a member has not answered for `detect`")
	CodeMemberStopped = declare("member_stopped",
		"vipd was stopped on a member")
	CodeMemberUnhealthy = declare("member_unhealthy",
		"a member is unhealthy")
	CodeMemberPaused = declare("member_paused",
		"a member is paused")
	CodeVersionsDiffer = declare("versions_differ",
		"the members run different versions")
	CodeMemberTooOld = declare("member_too_old",
		"a member runs a release [before 0.9.0](upgrade.md#from-080-or-earlier)")
	CodeTooFewVoters = declare("too_few_voters",
		"fewer than three members vote, and they are no [pair](two-hosts.md)")
	CodeFrozen = declare("frozen",
		"`vipd freeze` keeps the VIP on its holder")
	CodeRotationWaiting = declare("rotation_waiting",
		"a rotation of the CA waits for a member")
)

// NoCluster says that this host is in no cluster.
func NoCluster() Diagnostic {
	return Diagnostic{
		CodeNoCluster, Critical, "", "this host is in no cluster",
		"to join one, `vipd token create` on a member prints the command to run here; only if there is none yet, `vipd init` bootstraps one",
	}
}

// Bootstrapping says what keeps this host from bootstrapping or joining by itself.
func Bootstrapping(obstacle string) Diagnostic {
	return Diagnostic{CodeBootstrapping, Warning, "", "this host is bootstrapping a cluster with the hosts in cluster.expect: " + obstacle, ""}
}

// OwnDataLost says that this host, self, is in no cluster although the host at claimant knows it as a member.
func OwnDataLost(self, claimant string) Diagnostic {
	return Diagnostic{
		CodeDataLost, Critical, self, "THIS HOST HAS LOST ITS DATA: " + claimant + " knows it as a member of a cluster",
		"to let it join again, `vipd token create` on a member prints the command to run here",
	}
}

// DataLost says that another member has an empty data directory. The hint says how it can rejoin.
func DataLost(member, address, hint string) Diagnostic {
	return Diagnostic{CodeDataLost, Warning, member, member + " has lost its data: the host at " + address + " belongs to no cluster", hint}
}

// Removed says that this host was removed from its cluster.
func Removed(hint string) Diagnostic {
	return Diagnostic{CodeRemoved, Critical, "", "this host was removed from its cluster", hint}
}

// LogDiscarded says that this host knows no members, because it has discarded its log after a restore or a takeover.
func LogDiscarded() Diagnostic {
	return Diagnostic{
		CodeNotMember, Critical, "", "this host has discarded its log, and has not got the cluster's yet",
		"start vipd on the other members, and let them reach this host; do not reset it",
	}
}

// NotMember says that this host has a cluster's identity, but is not among its members.
func NotMember() Diagnostic {
	return Diagnostic{
		CodeNotMember, Critical, "", "this host is not yet, or no longer, a member of its cluster",
		"run the join command that `vipd token create` prints on a member, or reset this host with `vipd leave`",
	}
}

// Refused says why another host has rejected this one.
func Refused(why string) Diagnostic {
	return withHint(Diagnostic{Code: CodeRefused, Severity: Warning}, why)
}

// NameTaken says that the member at address has this host's name.
func NameTaken(name, address string) Diagnostic {
	return Diagnostic{
		CodeNameTaken, Warning, name, "the name " + name + " is that of the member at " + address + " as well",
		"set another node.name on this host, and restart vipd",
	}
}

// ForeignCluster says that a host of another cluster answers at a member's address.
func ForeignCluster(member, address string) Diagnostic {
	return Diagnostic{
		CodeForeignCluster, Warning, member,
		"ANOTHER CLUSTER answers at " + address + ", the address of " + member + ". If it has the same VIPs, there may be two holders",
		fmt.Sprintf("stop vipd there at once, empty its data directory, start vipd, and run the join command that "+
			"`vipd token create` prints on a member; if it is an unrelated host, `vipd remove %s`", member),
	}
}

// MemberUnreachable says that a member has not answered for detect.
func MemberUnreachable(member string) Diagnostic {
	return Diagnostic{CodeMemberUnreachable, Warning, member, member + " is unreachable", "check that host, vipd on it, and the network"}
}

// MemberStopped says that vipd was stopped gracefully on a member.
func MemberStopped(member string) Diagnostic {
	return Diagnostic{CodeMemberStopped, Warning, member, "vipd was stopped on " + member, "`systemctl start vipd` there after the maintenance"}
}

// MemberUnhealthy says that a member reports itself unhealthy.
func MemberUnhealthy(member, why string) Diagnostic {
	return caused(CodeMemberUnhealthy, member, member+" is not healthy", why)
}

// MemberPaused says that an operator has paused another member.
func MemberPaused(member string) Diagnostic {
	return Diagnostic{CodeMemberPaused, Warning, member, member + " is paused", "`vipd resume " + member + "` after the maintenance"}
}

// HostPaused says that an operator has paused this host, self.
func HostPaused(self string) Diagnostic {
	return Diagnostic{CodeMemberPaused, Warning, self, "THIS HOST IS PAUSED and does not take over the VIPs", "`vipd resume` after the maintenance"}
}

// MemberTooOld says that a host runs a release with which this one cannot share a cluster.
func MemberTooOld(name string) Diagnostic {
	return Diagnostic{
		CodeMemberTooOld, Critical, name, name + " runs a release before 0.9.0",
		"upgrade all hosts to 0.9.0 first, or stop vipd on all hosts, install this version, and start it again",
	}
}

// VersionsDiffer lists the versions that the members run, each with its members.
func VersionsDiffer(versions []string) Diagnostic {
	return Diagnostic{CodeVersionsDiffer, Warning, "", "the members run different versions: " + strings.Join(versions, ", "), ""}
}

const thirdVoter = "a host, any small machine with `vipd join --witness`, or a store with `vipd witness add`; or make the two a pair with `vipd pair`"

// TooFewVoters says that a cluster of one or two voters, among them that many witnesses, tolerates no failure.
func TooFewVoters(members, voters, witnesses int) Diagnostic {
	d := Diagnostic{Code: CodeTooFewVoters, Severity: Warning}
	switch {
	case members == 1:
		d.Text = "one voter: losing this host causes an outage"
		d.Hint = "join two more, or one for a pair or with a witness"
	case voters == 1 && members == 2:
		d.Text = "only one of the two members has a vote, and losing it causes an outage"
		d.Hint = "add a third voter, and all have one: " + thirdVoter
	case voters == 1:
		d.Text = "only one member has a vote, and losing it causes an outage until the others have caught up and have theirs"
	case members > 2:
		d.Text = "two members have a vote, and the loss of either stops the service until another one has caught up and has its vote"
	case witnesses == 0:
		d.Text = "with two hosts that vote the loss of either stops the service"
		d.Hint = "add a third voter: " + thirdVoter
	default:
		d.Text = "with one host and a witness the loss of either stops the service"
		d.Hint = "add a host"
	}
	return d
}

// Frozen says on which member and when an operator froze the cluster.
func Frozen(by string, at time.Time) Diagnostic {
	minute := at.Format("2006-01-02 15:04") // groups are frozen one by one
	return Diagnostic{
		CodeFrozen, Warning, "", by + " froze the cluster at " + minute + ": the VIPs move only if their holder fails, is stopped, or cannot hold at all",
		"`vipd thaw` ends it",
	}
}

// RotationWaiting names the members that have no certificate of the new CA yet.
func RotationWaiting(members []string) Diagnostic {
	return Diagnostic{
		CodeRotationWaiting, Warning, "", "the certification authority is being replaced, and that waits for " + strings.Join(members, ", "),
		"start vipd there, or `vipd remove` those that will not return",
	}
}
