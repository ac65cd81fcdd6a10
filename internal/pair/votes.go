package pair

import "time"

// Votes is a host's part in its pair. The election implements it.
type Votes interface {
	// Status does not block.
	Status() Status
	// Silence returns [Status.Silent] at less cost, and whether this host is in a pair.
	Silence() (_ time.Duration, isPair bool)
	// TakeOver takes all casting votes, on a ground that was established after the Status with that Contact.
	// It fails if the peer has been in contact since. reason is for the history.
	TakeOver(contact int64, reason string) error
	// Suspend stops using the votes until the next meeting or takeover.
	Suspend()
}

// Status is a host's view of its pair. Mode is empty unless the voters are two hosts and a casting vote.
type Status struct {
	Mode Mode
	Peer Host

	Silent   time.Duration // since the last contact with the peer, or else since the start
	Contact  int64         // the time of that contact, for TakeOver
	Restarts bool          // the peer has announced `vipd restart`, which may still be in progress

	// Active means that this host has met its peer or taken over since it started, and so may use its votes.
	Active bool
	// Yielded means that this host has discarded its logs after the peer's takeover, and has not caught up.
	Yielded bool
	// Lacks names the groups that this host cannot lead without its peer; "" is the default group.
	Lacks []string
	// Wants means that this host is healthy, and would serve more after a takeover.
	Wants bool
	// LastResort names the groups that this host would hold after a takeover only for lack of a healthy one.
	LastResort []string
	// First means that this host need not wait before it fences its peer: that waits, or has no reason to fence.
	First bool
}

// Host identifies a host of a pair.
type Host struct{ ID, Name, Address string }
