package diag

import "fmt"

// The codes about the holder and its service. Their subject is the leader or the host concerned, if there is one.
var (
	CodeNoQuorum = declare("no_quorum",
		"the leader reaches [too few voters](restore.md#quorum-loss)")
	CodeNoLeader = declare("no_leader",
		"this host knows no leader: [quorum loss](restore.md#quorum-loss), a partition or an election")
	CodeNoHolder = declare("no_holder",
		"the leader does not hold the VIPs",
		hidesSubject(CodeHostFault, CodeMemberUnhealthy))
	CodeHolderUnknown = declare("holder_unknown",
		"the leader was just heard, but did not answer a query, as with packet loss")
	CodeHolderFailing = declare("holder_failing",
		"the holder's hook, unit or holder check failed",
		hidesSubject(CodeMemberUnhealthy))
	CodeNoSuccessor = declare("no_successor",
		"this host holds only because no other can; critical if one of its checks fails",
		hidesSubject(CodeHostFault, CodeMemberUnhealthy))
	CodeAddressConflict = declare("address_conflict",
		"another machine answers for a VIP; find it by the MAC address in the text")
	CodeFencingFailed = declare("fencing_failed",
		"[fencing](fencing.md) fails; make sure that the previous holder is off")
	CodeServiceDown = declare("service_down",
		"a unit, the `MASTER` hook or a holder check fails, and no other host can take over")
	CodeServiceStarting = declare("service_starting",
		"the holder has not finished starting the service; critical while it waits to begin")
	CodeServiceNotStopped = declare("service_not_stopped",
		"another member failed to stop the service")
	CodeWeightedCheckFails = declare("weighted_check_fails", // the subject is the check
		"a check with a weight fails on the holder")
)

// NoQuorum says that the leader reaches too few voters.
func NoQuorum(reachable, needed int) Diagnostic {
	voters := fmt.Sprintf("%d voters", reachable)
	if reachable == 1 {
		voters = "one voter"
	}
	return Diagnostic{CodeNoQuorum, Critical, "", fmt.Sprintf("%s can be reached and %d are needed: nobody can hold the VIPs", voters, needed), ""}
}

// NoLeader says that this host knows no leader.
func NoLeader() Diagnostic {
	return Diagnostic{
		CodeNoLeader, Critical, "",
		"no leader is known here: too few members reach each other, or an election is under way; members that this host cannot reach may have one", "",
	}
}

// VotePromised is [NoLeader] when the witness has promised its vote, for that long, to an unreachable member.
func VotePromised(member, lasts string) Diagnostic {
	return Diagnostic{
		CodeNoLeader, Critical, "",
		fmt.Sprintf("this host cannot reach %[1]s, to which the witness has promised its vote: either %[1]s holds the VIPs, "+
			"or %[1]s is lost, and this host can take over %s later", member, lasts), "",
	}
}

// NoHolder says why there is no holder although there is a leader.
func NoHolder(leader, why string) Diagnostic {
	return Diagnostic{CodeNoHolder, Critical, leader, "nobody is known to hold the VIPs: " + why, ""}
}

// HolderUnknown says that a leader whose heartbeats arrive did not answer a query.
func HolderUnknown(leader string) Diagnostic {
	return Diagnostic{
		CodeHolderUnknown, Warning, leader, leader + " was just heard as the leader, but did not say in time whether it holds the VIPs",
		"try again, or ask on " + leader + "; `vipd doctor` measures packet loss",
	}
}

// HolderFailing says what has failed on the holder.
func HolderFailing(holder, failure string) Diagnostic {
	return withHint(Diagnostic{Code: CodeHolderFailing, Severity: Critical, Subject: holder}, holder+" holds, but "+failure)
}

// NoSuccessor says why this host, self, would hand over if it could.
func NoSuccessor(self, why string) Diagnostic {
	return caused(CodeNoSuccessor, self, "this host keeps the VIPs, because no other member can take over", why)
}

// AddressConflict names the other machines that answer for the holder's VIPs.
func AddressConflict(holder, machines string) Diagnostic {
	return Diagnostic{
		CodeAddressConflict, Critical, holder, "ANOTHER HOST ANSWERS FOR THE VIPS TOO: " + machines,
		"`ip neigh` may tell which host that is; remove the VIP there, and from whatever configures it (another cluster, keepalived, the network configuration)",
	}
}

// FencingFailed says why this host could not fence a dirty one.
func FencingFailed(why string) Diagnostic {
	return caused(CodeFencingFailed, "", "a host on which the service may run could not be fenced", why)
}

// ServiceDown says that the service has failed on the holder.
func ServiceDown(holder string) Diagnostic {
	return Diagnostic{CodeServiceDown, Critical, holder, "THE SERVICE IS DOWN on " + holder, "fix the cause, and `vipd resume " + holder + "` tries again at once"}
}

// ServiceUnchecked says that the holder checks have not all passed yet, or that the items do not listen yet.
func ServiceUnchecked(holder string) Diagnostic {
	return Diagnostic{CodeServiceStarting, Warning, holder, "the service is starting on " + holder + " and is not up yet", ""}
}

// ServiceStarting says that the holder has been starting the service for some time.
func ServiceStarting(holder string) Diagnostic {
	return Diagnostic{CodeServiceStarting, Warning, holder, holder + " is still starting the service, so it may not be up yet", ""}
}

// ServiceWaits says that another host holds, and may not start the service yet.
func ServiceWaits(holder string) Diagnostic {
	return Diagnostic{
		CodeServiceStarting, Critical, holder, holder + " waits to start the service",
		"`vipd status` on " + holder + " says for what",
	}
}

// ServiceAwaitsHook says that another host cannot start the service before its hook for an earlier state ends.
func ServiceAwaitsHook(holder, state string) Diagnostic {
	return Diagnostic{
		CodeServiceStarting, Critical, holder,
		"the notify script (" + state + ") of " + holder + " still runs, so the service has not been started yet", "",
	}
}

// ServiceNotStopped says how another member failed to stop the service.
func ServiceNotStopped(member, failure string) Diagnostic {
	return withHint(Diagnostic{Code: CodeServiceNotStopped, Severity: Warning, Subject: member}, "the service may still run on "+member+", where "+failure)
}

// WeightedCheckFails says that a check fails on the holder without making it unhealthy.
func WeightedCheckFails(check, holder, why string) Diagnostic {
	return Diagnostic{
		CodeWeightedCheckFails, Warning, check,
		fmt.Sprintf("check %s fails on the holder %s: %s; it has a weight, so the VIP moves only if a host with a higher priority preempts", check, holder, why), "",
	}
}
