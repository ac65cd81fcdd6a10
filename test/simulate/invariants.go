package simulate

import (
	"slices"

	"github.com/vipd/vipd/election/pair"
)

// invariant is a statement about each group that a run checks, see [world.judge]. The cases that are excused are in exemptions.go.
type invariant struct {
	index     int // in invariants
	statement string
	needs     []func(Profile) bool // what a profile must have for the invariant to reach verdicts
}

// invariants lists all that [declare] has returned.
var invariants []*invariant

func declare(statement string, needs ...func(Profile) bool) *invariant {
	i := &invariant{len(invariants), statement, needs}
	invariants = append(invariants, i)
	return i
}

// applies reports whether a long run of the profile must reach a verdict.
func (i *invariant) applies(p Profile) bool {
	return !slices.ContainsFunc(i.needs, func(has func(Profile) bool) bool { return !has(p) })
}

// The gate and the address.
var (
	invOneGate         = declare("At most one gate is open, each by the clock of its own host")
	invBindNeedsLease  = declare("A host binds the address only under a lease, or during grace")
	invAddressRemoved  = declare("The address stays behind a closed gate only briefly, or during grace")
	invUnbindHasCause  = declare("A healthy holder that is to stay does not remove the address", draws("transfer"))
	invResetHasCause   = declare("Connections are reset only for a successor, or because the service stops", draws("transfer"))
	invWitnessIdle     = declare("A witness opens no gate and binds nothing", isVaried)
	invPausedIdle      = declare("A paused host begins no lease once another has replaced it", draws("pause"))
	invFrozenStays     = declare("A frozen cluster keeps its holder", draws("freeze"))
	invNoGateWithRival = declare("No gate opens while another machine serves the VIP", draws("rival"))
	invAnnounced       = declare("The neighbours keep hearing of the holder")
	invProbeNeedsGate  = declare("The probe answers for a host only behind an open gate")
	invProbeStopsFirst = declare("The probe does not answer for a host while its service stops")
)

// Switchovers and fencing.
var (
	invUnboundFirst     = declare("A holder removes the address before it hands over", draws("transfer"))
	invStoppedFirst     = declare("A holder stops its service before it hands over", draws("transfer"))
	invStuckAddress     = declare("A switchover does not wait for an address that can't be removed", draws("unbind refused"))
	invFewHandOvers     = declare("Unhealthy hosts do not pass the lead around", draws("service unhealthy"))
	invTransferMoves    = declare("An acknowledged transfer has moved the lease", draws("transfer"))
	invFencedBeforeBind = declare("With fencing, a host binds only while the service runs on no other host", mayFence)
	invReleaseIsTrue    = declare("A host records a release only after it has removed the address and stopped its hooks' service", mayFence)
	invReleaseOfUnits   = declare("A host records a release only after its units and resources have stopped", mayFence, hasUnits)
	invReleaseFirst     = declare("A holder that has stopped cleanly records that before it hands over", mayFence)
	invReleaseAlone     = declare("A leader without a successor records a clean stop", mayFence, draws("primary changes"))
	invNoNeedlessFence  = declare("A host that answers and has stopped everything is not fenced", mayFence)
	invRequestHoldsOff  = declare("A host starts no service while a member that it reaches awaits its fence", draws("fence device slow"))
	invFenceKeepsQuorum = declare("Fencing leaves a majority of the hosts on", staysOff)
	invTwoOfThreeServe  = declare("Two healthy hosts of three serve each group", staysOff)
	invCleanHostStaysOn = declare("No host is fenced or reset after the shutdown of the site, or for the one that it replaces", isStaged)
	invProofArrives     = declare("After each of an operator's procedures, all groups are served", isStaged)
	invNoSelfFence      = declare("No host fences itself", mayFence)
	invArmedFirst       = declare("With a watchdog, a host starts nothing before it has armed that", hasWatchdog)
	invNoNeedlessReset  = declare("No watchdog resets a host that has its leases, or has stopped everything", hasWatchdog)
	invFenceTarget      = declare("A fence agent gets the action and the machine that the daemon means", mayFence, hasAgent)
)

// Hooks and the service.
var (
	invHooksSerial      = declare("Hooks do not overlap")
	invHooksFollow      = declare("The notify hook runs once for each change, and is told the state before")
	invMasterNeedsLease = declare("The MASTER hook begins only under a lease")
	invTermRises        = declare("The MASTER hook never gets a lower term than before")
	invServiceRunsOnce  = declare("The MASTER hook does not begin while the service runs on another host")
	invStoppedStays     = declare("No host starts a service that an operator has stopped", draws("service stopped"))
	invServiceStops     = declare("A host stops its service when its lease and grace period have ended")
	invGroupEndStops    = declare("A group that fails stops its service", hasGroups, draws("group fails"))
	invExclusiveCheck   = declare("A host does not start the service while its exclusive check fails", draws("primary changes"))
	invLastResort       = declare("The last resort starts the service even without its routes", draws("route fails"))
	invCheckNeedsStart  = declare("A holder check runs only while the service is started", isMonitored)
	invDeadServiceSeen  = declare("A holder reports a dead service in time", draws("service does not start"))
	invKeepsTrying      = declare("While nobody serves, the leader tries the service again within 45 s", draws("service does not start"))
	invFailedStopLapses = declare("Without fencing or storage, no start waits for a host without vipd", draws("power lost"), mayNeedNoProof)
	invVerdictIsTrue    = declare("No host says that all is well while the service is down or runs twice", isNotOperated)
	invRestartIsQuiet   = declare("`vipd restart` runs no hook and resets no connection on a healthy holder", restarts)
	invNoUnaskedExit    = declare("No daemon exits unasked, or because it was about to break a rule", draws("stopped in good order"))
)

// The history, see clients.go.
var (
	invDowntimeIsCounted = declare("The history counts the time in which clients had no service as downtime")
	invDowntimeIsReal    = declare("The history counts no time as downtime in which clients were served")
)

// Units and OCF resources.
var (
	invResourceRunsOnce = declare("A unit or OCF resource does not start while it runs on another host", hasUnits)
	invFailedStopBlocks = declare("Without fencing, nothing starts while it runs on a host that has reported a failed stop", draws("stop fails"), mayNotFence)
	invUnmanagedStays   = declare("No unit is stopped on an unmanaged host", hasUnits, draws("host unmanaged"))
	invCopyBlocksStart  = declare("`vipd service start` fails while a copy runs on an unmanaged host", isStaged, hasResources)
	invUnitNeedsLease   = declare("A unit starts only under a lease", hasUnits)
	invUnitStartOrder   = declare("Units start in order", hasUnits)
	invUnitStopOrder    = declare("Units stop in reverse order", hasUnits)
	invVIPInItsPlace    = declare("With vip_after, the address comes after that unit and goes before it", placesVIP)
	invUnitsFollowRole  = declare("Units run on the holder, and on no standby", hasUnits)
	invHungUnitIsKilled = declare("A unit that hangs is killed, and no other", func(p Profile) bool { return p.Liveness })
	invUnitCheckIsTrue  = declare("Only a real failure fails the check of a unit", hasUnits)
)

// The cloud provider and the relay.
var (
	invClaimNeedsLease = declare("Only a lease holder writes to the cloud provider", hasCloud)
	invCloudConverges  = declare("After the last fault, each cloud address points at its holder within the bound of docs/clouds.md", hasCloud)
	invRelayedOnce     = declare("A relayed packet is accepted only behind an open gate, and crosses one tunnel at most", relays)
	invRelayMembers    = declare("The tunnel takes only what members send", relays, draws("stray tunnel packets"))
	invRelayNewestTerm = declare("A host relays to the newest holder that it has heard of", relays)
	invRelayForgets    = declare("A host stops relaying to a holder whose lease has ended", relays)
	invRelayBothWays   = declare("A host counts as an entrance only while the holder hears it", relays)
	invRelayConnects   = declare("After the last fault, packets from each host reach the holder", relays)
)

// Membership and recovery.
var (
	invMembersStay   = declare("Acknowledged joins and removals stay in effect")
	invHistoryStays  = declare("The history never changes")
	invSameState     = declare("After the last fault, members at the same index have the same state", draws("restored"))
	invAllJoin       = declare("Without faults, the cluster can be founded and every host can join")
	invRecovers      = declare("After the last fault and any back-off, a member holds within 8 × detect + 5 s", isNotOperated)
	invSettles       = declare("After the last fault, a member serves and knows the whole history", isNotOperated)
	invGroupRecovers = declare("After the last fault, a named group has a holder and all its votes", hasGroups)
	invRecoverWorks  = declare("`vipd recover` works on the last host", draws("recover"))
	invSameDetect    = declare("Members that are not changing detect use the same", draws("change detect"))
	invDetectRises   = declare("A detect that is too short for the network can be raised again", draws("detect too short"))
)

// Slowness that lasts, see slowness.go.
var (
	invSlowHolderStays  = declare("A holder that serves keeps its VIP while disks are slow, and while the standbys' disks or all disks stall", isSlow)
	invHungHolderYields = declare("If only the holder's disk hangs or fails, a host that can write takes over", isSlow, isNoPair)
	invSlowFailover     = declare("On slow disks, a failover takes at most detect plus twelve flushes, and no second outage follows", isSlow)
	invSlowProcedures   = declare("On slow disks, a switchover, a start of all hosts and a join finish", isSlow)
	invMoveNeedsNoFlush = declare("Without fencing, clients wait for no flush in a switchover, a stop or a restart", isSlow, isNotFenced)
	invVotesSurvive     = declare("When a switchover ends, the disks of a majority rule out another vote in its term", isSlow)
	invSlownessIsShown  = declare("The status of each host warns of a slow disk, and of a log that cannot advance", isSlow)
	invCommandKeepsVIP  = declare("While disks stall, no command leaves a group without a holder for longer than a switchover may take", isSlow)
	invMajorityElects   = declare("After a change of voters, a working majority elects, also with a member that has missed the change", isSlow, hasThreeHosts)
)

// Disks that are full, read-only or faulty for minutes.
var (
	invDiskErrorKeepsVIP     = declare("A holder keeps its VIP while disks fail and no other host has shown that it can write", isSlow)
	invDiskErrorEndsNoDaemon = declare("No daemon exits because its disk fails", isSlow)
	invDiskErrorIsShown      = declare("The status and a command name the error of a disk", isSlow)
	invDiskErrorEnds         = declare("A host recovers by itself once its disk works", isSlow)
)

// Majorities that lack one link or the witness.
var (
	invCutLinkServes     = declare("While only one link is cut, each group is served", survivesCutLink)
	invRestoredPairHolds = declare("A restored pair holds without its witness", draws("restored without witness"))
)

// A pair, see pair.go. Its first promise is [invOneGate], and with fencing [invServiceRunsOnce].
var (
	invTwoHostsPair          = declare("A new cluster of two hosts becomes a pair in the mode confirm by itself", isUnchosen)
	invHolderOutlivesStandby = declare("The holder of a pair keeps its gates open when the standby fails", isPair)
	invRestartKeepsVotes     = declare("`vipd restart` closes no gate of a pair's holder, with or without its peer", isPair)
	invStopIsSwitchover      = declare("A clean stop of a pair's holder is a switchover", isPair)
	invBlockedPortStays      = declare("A blocked peer port changes no holder of a pair", isPair)
	invPairTakesOver         = declare("With the evidence that its mode needs, a host serves alone in place of its silent peer", isPair)
	invPairWaits             = declare("In the mode confirm, a host waits for a confirmation and names the command", hasMode(pair.Confirm))
	invSplitLeavesOne        = declare("In the mode fence, a split leaves one host on and serving", hasMode(pair.Fence))
	invOneStaysOn            = declare("The hosts of a pair never switch each other off", hasMode(pair.Fence))
	invFenceIsNeeded         = declare("A host of a pair fences only for a service that could not start safely otherwise", hasMode(pair.Fence))
	invOneFence              = declare("A pair's failover takes one fence", hasMode(pair.Fence), hasPairProcedures)
	invStartedFencesNobody   = declare("In the mode fence, a host that has just started switches nobody off", hasMode(pair.Fence))
	invSplitHeals            = declare("In the mode available, one holder remains within 2 × detect of the hosts meeting", hasMode(pair.Available))
	invOverlapIsRecorded     = declare("In the mode available, the history says for how long both hosts held", hasMode(pair.Available))
	invLostCommandIsReported = declare("The history reports a freeze that a takeover has lost", isPair)
	invCommandSurvives       = declare("A takeover loses no command that was acknowledged while both hosts were up", isPair)
	invHolderUndisturbed     = declare("What happens only to a pair's standby or router closes no gate of the holder, and runs no hook there", isPair)
	invServerWins            = declare("When the hosts of a pair meet, the one that has served the clients goes on, whatever their clocks say", isPair)
	invWinnerHasHighestTerm  = declare("After the hosts of a pair have met, the holder's term is above every earlier one", isPair)
	invRivalsBecomeOne       = declare("Two holders that see each other behind a blocked port become one within 5 × detect", hasMode(pair.Available))
	invNoDeadEnd             = declare("A healthy host of a pair serves: by itself in the mode available, else after one confirmation", isPair)
	invSilenceOnlyWarns      = declare("Outside the mode available, a holder that drops all IP stays, and its peer's status is critical", hasMode(pair.Fence))
	invSuspendedResumes      = declare("A host that has suspended its votes serves again if its peer does not take over", hasMode(pair.Fence))
	invPairGrows             = declare("A pair gets a third host or a witness without an outage, and then has no casting vote", isPair)
)

// Placement and readiness.
var (
	invBestHolds        = declare("In the end the best host holds, if it preempts", isVaried)
	invWeightMoves      = declare("No hold-down keeps the VIP on a holder whose weighted check fails", isVaried)
	invNoPreemptInHook  = declare("No host preempts while it is stuck in a hook", isVaried)
	invNoPreemptIfDead  = declare("No host takes the VIP from a working holder to a service that is known to be dead", isVaried)
	invLatentFaultStays = declare("A fault of a standby does not move the VIP", isVaried)
	invReadyIsTrue      = declare("If a host says that a failover would work, a healthy successor serves", isForecast)
	invSuccessorIsTrue  = declare("The successor that a host names is the one that takes over and serves", isForecast)
	invNotReadyIsTrue   = declare("If a host says that a failover would not work, no healthy successor serves", isVaried)
	invNotReadyWarns    = declare("A host that says that a failover would not work has a warning", isForecast)
	invFenceReadiness   = declare("No host says that a failover would work while nobody can fence the holder", isVaried, hasAgent)
)

// An operator's changes of groups, witness and hosts, see [Operations].
var (
	invOneGatePerVIP     = declare("No VIP is behind two open gates, in whichever groups", isOperated)
	invOldGroupStops     = declare("A group's STOP hook ends before another group starts the service on its VIPs", isOperated)
	invSingletonRunsOnce = declare("The service of a group without an address does not run under two names", hasSingleton)
	invReloadApplies     = declare("A successful reload applies the whole file", isOperated)
	invRefusalKeepsFile  = declare("A refused reload keeps the configuration", isOperated)
	invRefusalKeepsVIPs  = declare("A refused reload removes no VIP or route, even for a moment", isOperated)
	invRefusalKeepsGrant = declare("A refused reload loses no grant", isOperated)
	invReloadForecast    = declare("The VIP stays, moves or is removed as `vipd reload --all` has said", isVaried)
	invPlanApplies       = declare("Healthy hosts can all reload the same file", isOperated)
	invConverges         = declare("A healthy cluster serves each VIP, and reports no warning", isOperated)
	invMajorityServes    = declare("A healthy majority with the same files serves each VIP", isOperated)
	invMajorityRemoves   = declare("A healthy majority can remove a lost host", isOperated)
	invSpread            = declare("With spread, the groups of a lost host go to the hosts that hold the fewest", isOperated, spreads, isNoPair)
)

// draws requires a kind of fault.
func draws(kind string) func(Profile) bool { return func(p Profile) bool { return p.Weight[kind] > 0 } }

func hasMode(m pair.Mode) func(Profile) bool { return func(p Profile) bool { return p.Pair == m } }

// mayNeedNoProof reports whether a run can have a host with neither fencing nor storage.
func mayNeedNoProof(p Profile) bool { return !p.Fenced && !p.OCF && !p.VIPAfter }

// isForecast reports whether a run compares the forecast of the next failover with what then happens.
func isForecast(p Profile) bool { return p.Varied || p.Staged || hasPairProcedures(p) }

func isNotFenced(p Profile) bool   { return !p.Fenced }
func isSlow(p Profile) bool        { return p.Slow }
func hasThreeHosts(p Profile) bool { return p.Nodes >= 3 }
func isPair(p Profile) bool        { return p.Pair != "" }
func isUnchosen(p Profile) bool    { return p.Unchosen }
func isNoPair(p Profile) bool      { return p.Pair == "" }
func isVaried(p Profile) bool      { return p.Varied }
func isOperated(p Profile) bool    { return p.Operated }
func isNotOperated(p Profile) bool { return !p.Operated }
func isMonitored(p Profile) bool   { return p.Monitored }
func mayFence(p Profile) bool      { return p.Fenced || p.Varied }
func mayNotFence(p Profile) bool   { return !p.Fenced }
func staysOff(p Profile) bool      { return p.StaysOff }
func placesVIP(p Profile) bool     { return p.VIPAfter }
func hasWatchdog(p Profile) bool   { return p.Watchdog }
func hasAgent(p Profile) bool      { return p.Agent }
func hasUnits(p Profile) bool      { return p.Units }
func hasResources(p Profile) bool  { return p.OCF }
func isStaged(p Profile) bool      { return p.Staged }
func hasCloud(p Profile) bool      { return p.Cloud }
func hasGroups(p Profile) bool     { return p.Groups }
func hasSingleton(p Profile) bool  { return p.Singleton }
func relays(p Profile) bool        { return p.Relay }
func restarts(p Profile) bool      { return p.Restarts || p.Weight["restart"] > 0 }
func spreads(p Profile) bool       { return p.Spread }
