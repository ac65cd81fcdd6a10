package control

import "time"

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

// Reloaded is the response to [PostReload].
type Reloaded struct {
	File    string    `json:"file"`
	Changes []Setting `json:"changes"` // empty if the configuration was already applied
	// Warnings says which addresses other hosts have in other groups.
	Warnings []string `json:"warnings"`
}

func (r Reloaded) complete() Reloaded {
	r.Changes = nonNil(r.Changes)
	return r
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

// Formed is the response to [PostInit].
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

// Joined is the response to [PostJoin].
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

// Moved is the response to [PostTransfer].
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
