package pair

import "time"

// This file declares what the daemon sees of a pair, and what it can do with it. The election keeps the casting votes,
// one for each group, whose keeper is a quorum alone. The daemon decides when to take them from a silent peer. For that
// it needs a ground, which depends on the mode: an operator's confirmation, a fence, or probes that the peer has not
// answered.

// Votes is a host's part in its pair. The election implements it.
type Votes interface {
	// Status does not block.
	Status() Status
	// Silence returns [Status.Silent] at less cost, and whether this host is in a pair.
	Silence() (_ time.Duration, isPair bool)
	// TakeOver takes all casting votes, on a ground that was established after the Status with that Contact.
	// It fails if the peer has been in contact since, unless that is [Status.OneWay]: then the votes count once the peer
	// has yielded. reason is for the history. In the mode available, they start no lease in the groups except.
	TakeOver(contact int64, reason string, except ...string) error
	// Suspend ends all leases, and stops using the votes until the next meeting, takeover or Resume.
	Suspend()
	// Resume does nothing unless this host is [Status.Suspended].
	Resume()
	// Release ends a lease that rests on a group's vote, in the mode available. The next one needs a takeover or the peer.
	Release(group, reason string)
	// Tell passes a sight on to the peer.
	Tell(Sight)
}

// Status is a host's view of its pair. Mode is empty unless the voters are two hosts and a casting vote.
type Status struct {
	Mode Mode
	Peer Member
	// PeerMACs has the hardware addresses with which the peer has last said that it answers for VIPs.
	PeerMACs []string
	Theirs   Standing // from the last exchange
	// LastAnswer is the peer's [Sight.LastAnswer], by this host's clock.
	LastAnswer time.Time
	Groups     []Seat // the running groups with VIPs

	Silent time.Duration // since the last contact with the peer, or else since the start
	// Contact is the time of that contact. It identifies the silence: a ground is valid only while Contact has not
	// changed.
	Contact  int64
	Restarts bool // the peer has announced `vipd restart`, which may still be in progress
	// OneWay means that calls pass in one direction only, so the hosts cannot elect each other. Theirs is then current.
	OneWay bool

	// DiskHangs says that a write to this host's disk is overdue, so that it can neither vote nor give a vote away.
	DiskHangs bool
	Unable    error // why this host cannot take over, whatever its peer does; nil if it can
	Behind    bool  // its log was restored from a backup, and has not caught up
	Lower     bool  // this host has the lower ID

	// Active means that this host has met its peer or taken over since it started, and so may use its votes.
	Active bool
	// Suspended means that it was active until [Votes.Suspend], and has not learned of a takeover since.
	Suspended bool
	// Yielded means that this host has discarded its logs after the peer's takeover, and has not caught up.
	Yielded bool
	// Lacks names the groups that this host cannot lead without its peer; "" is the default group.
	Lacks []string
	// PeerIsWhole means that the peer lacks no vote and has found this host clean, and so has no reason to fence it.
	PeerIsWhole bool
	// Parted means that the peer's daemon has stopped, and has left all votes and its dirty record with this host.
	Parted bool
	// Rank is this host's, from the last [Votes.Tell]. RankIsKnown means that this process has agreed on it with the peer.
	Rank        Rank
	RankIsKnown bool
}

// Seat is this host's part in a group.
type Seat struct {
	Name  string
	Holds bool // it has the lease
	Keeps bool // its ledger gives it the vote
	// Lacks says that this host cannot lead the group without its peer.
	Lacks bool
	Gains bool // it is eligible, and would serve more after a takeover
	// PeerLeads says that this host knows the peer as the group's leader.
	PeerLeads bool
	// Healthy says that this host passes the group's health checks.
	Healthy bool
	// Frozen says that an operator has frozen the group.
	Frozen   bool
	Priority int  // the effective one
	Preempts bool // it is configured to, and knows no reason why its service would not start
	Weakened bool // a check with a weight fails
	// Challenger means that it has got the group by a takeover of which the peer does not know.
	Challenger bool
}

// Member identifies a host of a pair.
type Member struct{ ID, Name, Address string }
