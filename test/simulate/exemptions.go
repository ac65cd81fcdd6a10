package simulate

// exemption is a case in which an invariant may be false, see [judgement.unless].
type exemption struct {
	index  int // in exemptions
	name   string
	reason string
	limit  string // the words of the manual that admit it; empty if it is no limit of the product
}

// exemptions lists all that [exempt] has returned.
var exemptions []*exemption

func exempt(e exemption) *exemption {
	e.index = len(exemptions)
	exemptions = append(exemptions, &e)
	return &e
}

// Limits of the product's design.
var (
	exUnfencedFailover = exempt(exemption{
		name:   "failover without fencing",
		reason: "A holder that has lost its lease or its daemon has not handed over. Only fencing would stop its service first.",
		limit:  "the service can run on two hosts**",
	})
	exStopLast = exempt(exemption{
		name:   "stop_last",
		reason: "The key asks for the service to be stopped after the switchover.",
		limit:  "`stop_last`",
	})
	exUrgentStop = exempt(exemption{
		name:   "third stop signal",
		reason: "The operator has told the daemon not to wait for its hooks and units.",
		limit:  "after a third stop signal",
	})
	exUnreportedStop = exempt(exemption{
		name:   "unreported failed stop",
		reason: "Without fencing, the next holder knows of a failed stop only if that has reached its copy of the log.",
		limit:  "counts as crashed",
	})
	exFailedStopLapses = exempt(exemption{
		name:   "failed stop on a host that has gone",
		reason: "Without fencing or storage, a failed stop holds the successor back only while its host answers.",
		limit:  "its failed stop no longer counts",
	})
	exSignOfEnd = exempt(exemption{
		name:   "sign that the service has ended",
		reason: "Without fencing or storage, a failed stop hook does not count once the units have stopped, or the service has failed.",
		limit:  "A sign is no proof",
	})
	exSlowStart = exempt(exemption{
		name:   "server that opens its port late",
		reason: "A retry would end a start that may still finish.",
		limit:  "the back-off keeps growing",
	})
	exFenceProceeds = exempt(exemption{
		name:   "fence_failure: proceed",
		reason: "The key asks for a start although the fence has failed.",
		limit:  "`fence_failure: proceed`",
	})
	exStartedByHand = exempt(exemption{
		name:   "started by hand",
		reason: "vipd stops a unit or resource on a standby only after it has seen it run.",
		limit:  "if somebody starts it on a standby",
	})
	exUnverifiedStop = exempt(exemption{
		name:   "stop that can't be verified",
		reason: "A host that may have started is clean only after a successful stop. None follows while its hook fails, or once the group has left its file.",
		limit:  "Fencing can switch off a host whose service has stopped",
	})
	exFailedStop = exempt(exemption{
		name:   "no release after a failed stop",
		reason: "A switchover whose stop has failed records no release, even if a later attempt succeeds. The next holder asks that host.",
		limit:  "if it does not answer",
	})
	exNoQuorum = exempt(exemption{
		name:   "no quorum",
		reason: "The standbys that are silent leave the holder without a majority, as one does in a pair.",
		limit:  "**No quorum, no VIP.**",
	})
	exLostDuringMove = exempt(exemption{
		name:   "member lost while a VIP moves",
		reason: "The lost member may still serve the VIP in its old group.",
		limit:  "If a member fails while a VIP moves between groups",
	})
	exFailedMove = exempt(exemption{
		name:   "failed move of a VIP",
		reason: "A VIP has to leave its old gate before the kernel can refuse it in the new one.",
		limit:  "A reload that moves a VIP to another group can interrupt it even if it fails",
	})
	exSlowLink = exempt(exemption{
		name:   "slow link",
		reason: "The round trip can exceed a fifth of detect, so the best host may answer too late.",
		limit:  "With round trips above a fifth of `detect`",
	})
	exDistantStandby = exempt(exemption{
		name: "distant standby in another subnet",
		reason: "Delays can elect another host than the forecast names. " +
			"That matters only for one that is eligible and can't serve, so runs with long delays have none.",
		limit: "an election can choose a different eligible host",
	})
	exFailedDisk = exempt(exemption{
		name:   "start or leave on a failed disk",
		reason: "A start that must write first has no Raft yet that could wait for the disk. systemd starts the daemon again.",
		limit:  "if its start or `vipd leave` must change the data directory",
	})
	exStuckAtLeave = exempt(exemption{
		name:   "leave that can't remove the address",
		reason: "The process exits in place of its next session, so that a new one clears the kernel.",
		limit:  "if the kernel refuses to remove a VIP at `vipd leave`",
	})
	exRolledBack = exempt(exemption{
		name:   "undetected restore",
		reason: "Hosts that are restored to the same moment can elect a leader before they meet one that knows better.",
		limit:  "were restored to the same moment",
	})
	exUnnoticedFailure = exempt(exemption{
		name:   "failure that no check has found yet",
		reason: "Downtime begins when a check of the started service reaches fall.",
		limit:  "the time until a check reaches `fall`",
	})
	exReportTime = exempt(exemption{
		name: "seconds around a change of the service",
		reason: "A holder looks at its address once a second, and keeps the end of its service back for up to two more. Its successor's " +
			"estimate is off by up to detect, and by the rate of its clock. A service is up only when its check has run.",
		limit: "can be off by 3 s plus `detect`",
	})
	exLostReport = exempt(exemption{
		name:   "service that was never recorded",
		reason: "Only the holder knows when it served. If its daemon dies before a leader has recorded that, the history errs towards downtime.",
		limit:  "dies before the start of its service is recorded",
	})
	exSplitPair = exempt(exemption{
		name:   "split of a pair in the mode available",
		reason: "Not even ARP passes between the hosts, or they have not been together for 2 × detect since. The mode prefers two holders to none.",
		limit:  "**A pair in `available` mode can have two holders,**",
	})
	exBlindTakeover = exempt(exemption{
		name:   "takeover without neighbours",
		reason: "The host has reached no other machine since before it served, or has just begun to. Its peer may be the one that clients reach.",
		limit:  "announces the VIP only once",
	})
	exSlowClock = exempt(exemption{
		name:   "takeover by a slow clock",
		reason: "Until the hosts of a pair meet, only the time of day tells one of them about the other's terms.",
		limit:  "the later holder can get a lower `VIPD_TERM`",
	})
	exTakeoverUndoes = exempt(exemption{
		name:   "takeover in a pair",
		reason: "A host that takes over lacks what its peer has recorded alone.",
		limit:  "the commands that were run on it during the split",
	})
	exOnlyVoter = exempt(exemption{
		name:   "only voter",
		reason: "The only voter begins a new term by exiting.",
		limit:  "The only voter also exits to begin a new term",
	})
	exItemRegrouped = exempt(exemption{
		name:   "item moved to another group",
		reason: "Without fencing, the holder of the new group does not wait for that of the old one.",
		limit:  "a unit that a reload moves to another group can run on two hosts",
	})
)

// Intended behaviour, and what no daemon can avoid.
var (
	exStalled = exempt(exemption{
		name:   "stalled host",
		reason: "A process that was stopped or delayed, or whose kernel refuses its calls, acts late. The gate does not, and has no such exemption.",
	})
	exProbing = exempt(exemption{
		name:   "bind after a probe",
		reason: "A bind waits for the probe for other owners, and the lease can end meanwhile. The gate is closed then.",
	})
	exGraceLearnsTerm = exempt(exemption{
		name:   "new term during grace",
		reason: "A service that grace has kept running learns the new term before the probe lets the gate open.",
	})
	exStuckAddress = exempt(exemption{
		name:   "address can't be removed",
		reason: "The kernel refuses to remove the address, and the gate or its lifetime silences it.",
	})
	exExclusiveCheck = exempt(exemption{
		name:   "exclusive check in a freeze",
		reason: "A failing exclusive check overrides a freeze.",
	})
	exHooksDetached = exempt(exemption{
		name:   "hooks removed",
		reason: "A reload has taken the hooks or the group away, so the last hook does not tell the state of the service.",
	})
	exUnitsFailedFirst = exempt(exemption{
		name:   "units failed to start",
		reason: "The MASTER hook does not run then. The stop that follows runs its hook, even if that has the same state as the last.",
	})
	exUnitsTouched = exempt(exemption{
		name:   "units changed by others",
		reason: "A unit has died, an operator has just started or stopped one, or an item on some host is broken and they may wait for it.",
	})
	exBackoffEnds = exempt(exemption{
		name:   "back-off ends",
		reason: "A standby that was in its back-off at the forecast takes over once that has ended.",
	})
	exDiverged = exempt(exemption{
		name:   "second history",
		reason: "A daemon whose log contradicts the leader's, after a restore or a takeover, exits to discard it.",
	})
	exLateFence = exempt(exemption{
		name:   "fence after a failed stop",
		reason: "The holder fences a host whose stop has failed whenever it learns of that, also just after a restart.",
	})
	exStoreElects = exempt(exemption{
		name:   "ineligible host beside a store",
		reason: "The witness elects a host that can't hold whenever the other is silent, and that hands over at each return.",
	})
	exStoppedByHand = exempt(exemption{
		name:   "stopped by hand",
		reason: "An operator has stopped the service and may have confirmed that, so no hook has to succeed.",
	})
	exUnitRemoved = exempt(exemption{
		name:   "unit removed from the file",
		reason: "A reload stops a unit that it removes, even on an unmanaged host.",
	})
	exPreemptionDue = exempt(exemption{
		name:   "preemption that was due",
		reason: "The hold-down or back-off of a better host can end at any time.",
	})
	exDeadServiceRetried = exempt(exemption{
		name:   "retry of a dead service",
		reason: "A host tries its service again after `vipd resume`, and to relieve a holder whose weighted check fails.",
	})
	exBehindClosedGate = exempt(exemption{
		name:   "late action behind a closed gate",
		reason: "A bind or hook that was decided under a lease can begin after its end. Other invariants limit how late.",
	})
	exRestartReloads = exempt(exemption{
		name:   "reload beside a restart",
		reason: "`vipd restart` applies the file too, so a change during a refused reload may be the restart's.",
	})
	exNoFeeder = exempt(exemption{
		name:   "watchdog without a daemon",
		reason: "Nobody feeds or disarms the watchdog between a daemon's death and the end of the next one's first second.",
	})
)
