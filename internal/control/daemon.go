package control

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/events"
)

// Daemon is the operator API of a host. [Client] implements it over the control
// socket; the server calls the daemon's implementation. Each method blocks
// until the work is done or ctx is. ctx is also cancelled when the client
// disconnects; work that has already started then continues. Methods may be
// called concurrently.
//
// An error may have the methods Hint() string and ExitCode() int (see [Error]).
// The client receives both.
type Daemon interface {
	// Status returns this host's current view. It may query the leader for what
	// only the leader knows, and waits at most one second for that.
	Status(ctx context.Context) (Status, error)
	// Leader returns the holder of the VIPs, as confirmed by the holder itself.
	// It waits at most one second for that. If no holder is known, the error's
	// exit code is [CodeNoLeader].
	Leader(ctx context.Context) (Leader, error)
	// History returns the recorded changes of holder within the last window, or
	// all of them if window is 0.
	History(ctx context.Context, window time.Duration) (History, error)
	// Simulate predicts which member would hold if everything in s happened at
	// once. It changes nothing. An unknown member or check is a usage error
	// ([CodeUsage]). If it is not known which members are reachable, the exit
	// code is [CodeNoLeader].
	Simulate(ctx context.Context, s Suppose) (Forecast, error)
	// Events returns this host's notable events with numbers greater than after,
	// oldest first. Only the last 512 are kept.
	Events(ctx context.Context, after uint64) ([]events.Event, error)
	// Evidence returns all members' events in the period p, on this host's clock.
	// A member that does not respond within two seconds is listed with the
	// reason.
	Evidence(ctx context.Context, p Period) (Evidence, error)
	// Init bootstraps a cluster with this host as its first member, and creates a
	// join token. If this host is already a member, it bootstraps nothing and
	// sets Already. If there are signs of a cluster with the same VIPs, it
	// refuses unless f.Force is set.
	Init(ctx context.Context, f Founding) (Formed, error)
	// Join makes this host a member of peer's cluster. peer is any member, as
	// "host" or "host:port". token comes from CreateToken in that cluster; ""
	// resumes an interrupted join. If this host is already a member of that
	// cluster, Join changes nothing and sets Already.
	Join(ctx context.Context, peer, token string) (Joined, error)
	// Leave hands over the VIPs if this host holds them, and removes this host
	// from its cluster. It does nothing on a host that is in no cluster.
	Leave(ctx context.Context, l Leaving) error
	// Remove removes another host from the cluster, whether or not it is
	// reachable. An unknown name or ID is a usage error ([CodeUsage]): a typo is
	// more likely than a member that is already gone.
	Remove(ctx context.Context, r Removal) error
	// Transfer performs the switchover t. It waits a few seconds at most for the
	// new holder to start the service. It fails if a member other than the
	// intended one ends up holding, or if a notify script fails. If t.Node is
	// already the holder, Transfer does nothing, and From equals To. An unknown
	// t.Node is a usage error ([CodeUsage]).
	Transfer(ctx context.Context, t Transfer) (Moved, error)
	// Drill starts a failover drill, which really moves the VIPs. It returns once
	// the drill has started; the drill continues even if the client goes away. It
	// is refused unless all members are healthy. [Daemon.Drills] reports the
	// outcome.
	Drill(ctx context.Context, o DrillOrder) (Drill, error)
	// Drills returns the last ten drills, newest first. A drill that is not over
	// is either still running, or the member that ran it has failed.
	Drills(ctx context.Context) ([]Drill, error)
	// Pause keeps a host from holding until Resume, even across restarts. The
	// host keeps its vote. If it is the holder, it hands over as soon as another
	// member can take over; Pause does not wait for that. It does nothing on a
	// paused host.
	Pause(ctx context.Context, t Target) error
	// Resume undoes Pause. On a host that is not paused it does nothing.
	Resume(ctx context.Context, t Target) error
	// Freeze keeps the VIPs from moving until Thaw, even at an operator's
	// request. A holder is replaced only if it fails, is stopped, or becomes
	// ineligible. In a frozen cluster Freeze changes nothing: the original author
	// and time are kept.
	Freeze(ctx context.Context) error
	// Thaw undoes Freeze. In a cluster that is not frozen it does nothing.
	Thaw(ctx context.Context) error
	// CreateToken creates a join token. Its text appears only in this response. A
	// use that is out of range is a usage error ([CodeUsage]).
	CreateToken(ctx context.Context, use TokenUse) (NewToken, error)
	// Tokens lists the tokens that this host knows, newest first, without their
	// secrets. Tokens that are no longer valid stay in the list for a week.
	Tokens(ctx context.Context) ([]Token, error)
	// RevokeToken revokes a token. An unknown ID is a usage error ([CodeUsage]).
	RevokeToken(ctx context.Context, id string) error
	// Witness returns each member's view of the object-store witness, or nothing
	// if the cluster has none. It waits at most two seconds for a member.
	Witness(ctx context.Context) ([]WitnessView, error)
	// AddWitness adds an object-store witness as a voter. All hosts test the
	// store first. It waits until the witness, and any host that was waiting for
	// it, are voters. If the cluster already has a witness in that store, it
	// changes nothing.
	AddWitness(ctx context.Context, at WitnessPlace) error
	// RemoveWitness removes the object-store witness, whether or not the store is
	// reachable. All hosts must be reachable. It does nothing if there is no such
	// witness.
	RemoveWitness(ctx context.Context) error
	// Rotate replaces the cluster's CA and all member certificates, and revokes
	// all tokens. It waits until the rotation is complete. If ctx is done first,
	// the error names the missing members, and the rotation continues.
	Rotate(ctx context.Context) error
	// Reload applies the current configuration file atomically, and returns what
	// changed. The VIPs do not move. If the file is invalid on this host, or a
	// change needs a restart, Reload changes nothing, and the error lists all
	// reasons ([CodeUsage]).
	Reload(ctx context.Context, r Reload) (Reloaded, error)
	// LogLevel returns the daemon's log level.
	LogLevel(ctx context.Context) (LogLevel, error)
	// SetLogLevel changes the log level until the daemon exits or a reload
	// changes log.level. An unknown level is a usage error ([CodeUsage]).
	SetLogLevel(ctx context.Context, l LogLevel) error
}

// Target is the host that a command applies to. An unknown name or ID is a
// usage error ([CodeUsage]).
type Target struct {
	Node string `json:"node,omitempty"` // a name or ID; "" means the host that receives the command
}

// Reload is a request to reload the configuration.
type Reload struct {
	// DryRun changes nothing. The response says what would change.
	DryRun bool `json:"dry_run,omitempty"`
}

// Reloaded is the response to [Daemon.Reload].
type Reloaded struct {
	File    string    `json:"file"`
	Changes []Setting `json:"changes"` // empty if the configuration was already applied
	// Warnings says which addresses other hosts have in other groups.
	Warnings []string `json:"warnings"`
}

// Setting is a setting that has changed.
type Setting struct {
	Key  string `json:"key"`  // as in the file, with the name or address of a list item in brackets
	From string `json:"from"` // "" if the setting is new
	To   string `json:"to"`   // "" if the setting is gone
}

// LogLevel is the minimum level of logged messages.
type LogLevel struct {
	Level string `json:"level"` // one of [LogLevels]
}

// LogLevels returns the log levels, most verbose first.
func LogLevels() []string { return []string{"debug", "info", "warn", "error"} }

// Transfer is a switchover request.
type Transfer struct {
	Node  string `json:"node"`  // a name or an id; "": the daemon chooses
	Hasty bool   `json:"hasty"` // skip the successor's prepare hook and the drain time
	// DryRun changes nothing. The response says who would hand over to whom.
	DryRun bool `json:"dry_run,omitempty"`
	// At schedules the switchover; zero means now. The cluster keeps one
	// scheduled switchover, which a new one replaces. Whichever member is leader
	// at that time, by its own clock, performs it. The response names the target.
	At time.Time `json:"at,omitzero"`
	// Cancel cancels the scheduled switchover, and does nothing else.
	Cancel bool `json:"cancel,omitempty"`
}

// Founding is a request to bootstrap a cluster.
type Founding struct {
	// Force bootstraps despite signs of another cluster with the same VIPs. If
	// there is one, the result is a split brain.
	Force bool `json:"force,omitempty"`
	// Uses is how many hosts may join with the token. With 0 it is one if two
	// hosts make the cluster complete, as in a pair, and otherwise two.
	Uses int `json:"uses,omitempty"`
}

// Leaving is a request to remove a host from its cluster.
type Leaving struct {
	// TwoVoters accepts that only two voters remain, so that the cluster
	// tolerates no failure. Without it the daemon logs a warning in that case.
	TwoVoters bool `json:"two_voters,omitempty"`
}

// Removal is a request to remove another host from the cluster.
type Removal struct {
	Node string `json:"node"` // a name or an id
	Leaving
	// DryRun changes nothing. An error says why the host could not be removed
	// now.
	DryRun bool `json:"dry_run,omitempty"`
}

// Formed is the response to [Daemon.Init].
type Formed struct {
	Cluster string `json:"cluster"` // the id of the cluster
	Node    string `json:"node"`    // the name of this host
	// JoinCommand is the command to run on each further host. It contains the
	// token, which is a secret. TokenUse says for how long and for how many hosts
	// the token is valid.
	JoinCommand string `json:"join_command"`
	TokenUse
	Already bool `json:"already"` // this host was already a member
}

// Joined is the response to [Daemon.Join].
type Joined struct {
	Cluster string   `json:"cluster"` // the id of the cluster
	Leader  string   `json:"leader"`  // the name of the leader, "" while there is no leader
	Members []string `json:"members"` // the names of the members, with this host's
	Already bool     `json:"already"` // this host was already a member
	Waiting bool     `json:"waiting"` // this host becomes a voter once a third host or a witness joins, or the two become a pair
	// Pair is the mode of the pair that this host has completed or, with Waiting, that the hosts are about to become.
	// It is "" for any other cluster.
	Pair string `json:"pair,omitempty"`
	// PairFailure says why the hosts have not become the configured pair.
	PairFailure string `json:"pair_failure,omitempty"`
}

// Moved is the response to [Daemon.Transfer].
type Moved struct {
	From string `json:"from"` // the name of the member that held
	To   string `json:"to"`   // the name of the member that holds now
	Term uint64 `json:"term"` // the term in which To holds
	// Took is the time until To served its clients or, with Starting, until it had the VIPs.
	Took Millis `json:"took_ms"`
	// Starting reports that the notify script on To is still running, or that the
	// service does not listen or pass its checks yet.
	Starting bool `json:"starting"`
}

// Leader is the member that holds the VIPs.
type Leader struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	Address string `json:"address"` // the member's node address, as host:port
	Term    uint64 `json:"term"`
}
