//nolint:gochecknoglobals // the declarations are constant
package control

import "time"

// This file declares the routes of the control socket, which docs/api.md documents.
//
// A handler blocks until the work is done or its context is. The context is also cancelled when the client
// disconnects; work that has already started then continues. Handlers run concurrently. The client receives the hint
// and the exit code of an error, see [ErrorOf].

// The queries.
var (
	// GetStatus returns this host's current view. It may query the leader for what only the leader knows, and waits at
	// most one second for that.
	GetStatus = declare(Query[Status]{name: "status", complete: Status.Complete})
	// GetLeader returns the holder of the VIPs, as confirmed by the holder itself. It waits at most one second for
	// that. If no holder is known, the error's exit code is [CodeNoLeader].
	GetLeader = declare(Query[Leader]{name: "leader"})
	// GetHistory returns the recorded changes of holder within the given time before now, or all of them for 0.
	GetHistory = declare(QueryWith[time.Duration, History]{name: "history", write: windowQuery, read: readWindow, complete: History.complete})
	// GetSimulate predicts which member would hold if everything that is supposed happened at once. It changes
	// nothing. An unknown member or check is a usage error ([CodeUsage]). If it is not known which members are
	// reachable, the exit code is [CodeNoLeader].
	GetSimulate = declare(QueryWith[Suppose, Forecast]{name: "simulate", write: Suppose.query, read: readSuppose, complete: Forecast.complete})
	// GetEvents returns this host's notable events with numbers greater than the given one, oldest first. Only the
	// last 512 are kept.
	GetEvents = declare(QueryWith[uint64, EventLines]{name: "events", write: afterQuery, read: readAfter})
	// GetEvidence returns all members' events in a period, on this host's clock. A member that does not respond within
	// two seconds is listed with the reason.
	GetEvidence = declare(QueryWith[Period, Evidence]{name: "evidence", write: Period.query, read: readPeriod})
	// GetDrills returns the last ten drills, newest first. A drill that is not over is either still running, or the
	// member that ran it has failed.
	GetDrills = declare(Query[[]Drill]{name: "drills", complete: completeDrills})
	// GetTokens lists the tokens that this host knows, newest first, without their secrets. Tokens that are no longer
	// valid stay in the list for a week.
	GetTokens = declare(Query[[]Token]{name: "tokens", complete: nonNil[Token]})
	// GetWitness returns each member's view of the object-store witness, or nothing if the cluster has none. It waits
	// at most two seconds for a member.
	GetWitness = declare(Query[[]WitnessView]{name: "witness", complete: nonNil[WitnessView]})
	// GetDiff returns the settings that differ between the hosts' running configurations, in all groups. It has no
	// secrets.
	GetDiff = declare(Query[Diff]{name: "diff"})
	// GetRestart reports on the restart that has started this process.
	GetRestart = declare(Query[Restarted]{name: "restart", complete: Restarted.complete})
	// GetLogLevel returns the daemon's log level.
	GetLogLevel = declare(Query[LogLevel]{name: "log-level"})
)

// The commands for the membership.
var (
	// PostInit bootstraps a cluster with this host as its first member, and creates a join token. If this host is
	// already a member, it bootstraps nothing and sets Already. If there are signs of a cluster with the same VIPs, it
	// refuses unless Force is set.
	PostInit = declare(Command[Founding, Formed]{name: "init"})
	// PostJoin makes this host a member of the peer's cluster. If this host is already a member of that cluster,
	// PostJoin changes nothing and sets Already.
	PostJoin = declare(Command[JoinArguments, Joined]{name: "join"})
	// PostLeave hands over the VIPs if this host holds them, and removes this host from its cluster. It does nothing
	// on a host that is in no cluster.
	PostLeave = declare(Order[Leaving]{name: "leave"})
	// PostRemove removes another host from the cluster, whether or not it is reachable. An unknown name or ID is a
	// usage error ([CodeUsage]): a typo is more likely than a member that is already gone.
	PostRemove = declare(Order[Removal]{name: "remove"})
	// PostTokenCreate creates a join token. Its text appears only in this response. A use that is out of range is a
	// usage error ([CodeUsage]).
	PostTokenCreate = declare(Command[TokenUse, NewToken]{name: "token/create"})
	// PostTokenRevoke revokes a token. An unknown ID is a usage error ([CodeUsage]).
	PostTokenRevoke = declare(Order[RevokeArguments]{name: "token/revoke"})
	// PostWitnessAdd adds an object-store witness as a voter. All hosts test the store first. It waits until the
	// witness, and any host that was waiting for it, are voters. If the cluster already has a witness in that store,
	// it changes nothing.
	PostWitnessAdd = declare(Order[WitnessPlace]{name: "witness/add"})
	// PostWitnessRemove removes the object-store witness, whether or not the store is reachable. All hosts must be
	// reachable. It does nothing if there is no such witness.
	PostWitnessRemove = declare(Action{name: "witness/remove"})
	// PostRotate replaces the cluster's CA and all member certificates, and revokes all tokens. It waits until the
	// rotation is complete. If ctx is done first, the error names the missing members, and the rotation continues.
	PostRotate = declare(Action{name: "rotate"})
)

// The commands for the VIPs and the service.
var (
	// PostTransfer performs a switchover. It waits a few seconds at most for the new holder to start the service. It
	// fails if a member other than the intended one ends up holding, or if a notify script fails. If Node is already
	// the holder, PostTransfer does nothing, and From equals To. An unknown Node is a usage error ([CodeUsage]).
	PostTransfer = declare(Command[Transfer, Moved]{name: "transfer"})
	// PostDrill starts a failover drill, which really moves the VIPs. It returns once the drill has started; the drill
	// continues even if the client goes away. It is refused unless all members are healthy. [GetDrills] reports the
	// outcome.
	PostDrill = declare(Command[DrillOrder, Drill]{name: "drill", complete: Drill.complete})
	// PostPause keeps a host from holding until PostResume, even across restarts. The host keeps its vote. If it is
	// the holder, it hands over as soon as another member can take over; PostPause does not wait for that. It does
	// nothing on a paused host.
	PostPause = declare(Order[Target]{name: "pause"})
	// PostResume undoes PostPause. On a host that is not paused it does nothing.
	PostResume = declare(Order[Target]{name: "resume"})
	// PostFreeze keeps the VIPs from moving until PostThaw, even at an operator's request. A holder is replaced only
	// if it fails, is stopped, or becomes ineligible. In a frozen cluster PostFreeze changes nothing: the original
	// author and time are kept.
	PostFreeze = declare(Action{name: "freeze"})
	// PostThaw undoes PostFreeze. In a cluster that is not frozen it does nothing.
	PostThaw = declare(Action{name: "thaw"})
	// PostServiceStop keeps the service stopped on all hosts, and the VIPs unbound. It returns once the service has
	// stopped.
	PostServiceStop = declare(Action{name: "service/stop"})
	// PostServiceStart undoes PostServiceStop.
	PostServiceStart = declare(Action{name: "service/start"})
	// PostServiceUnmanage pauses this host and, once the service has stopped here, leaves it alone until PostResume.
	PostServiceUnmanage = declare(Action{name: "service/unmanage"})
	// PostConfirmStopped takes the operator's word that the resources whose stop has failed on a member do not run. It
	// does nothing if there are none. If the member's daemon runs, only that daemon accepts it.
	PostConfirmStopped = declare(Order[Target]{name: "confirm-stopped"})
	// PostTestPorts has the other members connect to this host, and returns one result for each. It takes a few
	// seconds if a firewall drops packets.
	PostTestPorts = declare(Command[PortTest, []PortResult]{name: "test-ports"})
)

// The commands for the configuration and the process.
var (
	// PostReload applies the current configuration file atomically, and returns what changed. The VIPs do not move. If
	// the file is invalid on this host, or a change needs a restart, PostReload changes nothing, and the error lists
	// all reasons ([CodeUsage]).
	PostReload = declare(Command[Reload, Reloaded]{name: "reload", complete: Reloaded.complete})
	// PostReloadMember makes any member validate or apply its own file. It fails only if the member is unknown or does
	// not answer. If the member refuses its file, the response has the reasons.
	PostReloadMember = declare(Command[MemberReload, MemberReloaded]{name: "reload-member", complete: MemberReloaded.Complete})
	// PostReloadPlan has each member validate its own file, compares the files, and predicts whether the VIPs would
	// move. It changes nothing, but is a command since the members read their files and try new checks.
	PostReloadPlan = declare(Command[NoArguments, ReloadPlan]{name: "reload-plan"})
	// PostDetect changes detect on a running cluster, and waits until this host uses the new value.
	PostDetect = declare(Order[Detect]{name: "detect"})
	// PostRestart replaces the process without giving up the VIPs. It responds only if it fails, or in a dry run.
	// Otherwise the connection closes, see [Client.Restart].
	PostRestart = declare(Command[Restart, Restarted]{name: "restart", complete: Restarted.complete})
	// PostLogLevel changes the log level until the daemon exits or a reload changes log.level. An unknown level is a
	// usage error ([CodeUsage]).
	PostLogLevel = declare(Order[LogLevel]{name: "log-level"})
)
