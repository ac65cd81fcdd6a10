package fencer

import "time"

// This file has the rule that says whether a silent host is fenced now. Silence alone does not show which side has
// failed, and a needless fence takes down a service that works. So each fact of a [Case] can only forbid or delay a
// fence.

// Case is all that decides whether a silent host is fenced now.
type Case struct {
	Needless  bool          // this host has nothing to start
	Targeted  bool          // a fence of this host may be under way
	Outage    time.Duration // for how long this host was cut off itself during the silence
	Recovered time.Duration // since the end of that

	// Among three hosts, the quorum shows that this host is not the one that has failed. A pair needs these instead.
	Unmet     bool  // it has neither met its peer nor taken over since its start
	Unhealthy bool  // in all groups that it would start
	CutOff    bool  // it has lost the clients' network
	Device    error // why the fence device does not answer; else nil
	// Contest has the turns of the two hosts; nil if the other host would not fence this one.
	Contest *Contest
}

// Verdict says why a host is not fenced now. Meanwhile, a device that reports it as off is proof.
type Verdict int

// The verdicts. Most are named after the field of [Case] that causes them.
const (
	Due Verdict = iota
	Needless
	Unmet
	Unhealthy
	Targeted
	CutOff
	NoDevice
	Returning // the host may be about to return, as this one has
	NoOrder   // the hosts have not agreed on who goes first
	NoTurn
)

// returnLimit limits the wait for a host that is still silent after an outage.
const returnLimit = 20 * time.Second

// Decide is the rule for fencing a silent host. It has no side effects.
func Decide(c Case) Verdict {
	switch {
	case c.Needless:
		return Needless
	case c.Unmet:
		return Unmet
	case c.Unhealthy:
		return Unhealthy
	case c.CutOff:
		return CutOff
	case c.Targeted:
		return Targeted
	case c.Device != nil:
		return NoDevice
	// After a common outage, such as a restart of the switch, hosts do not all return at once.
	case c.Recovered < min(c.Outage, returnLimit):
		return Returning
	case c.Contest == nil:
		return Due
	case !c.Contest.Agreed:
		return NoOrder
	// In a split, each host of a pair wants to switch the other off. Each waits for its turn, so that one stays on.
	case c.Contest.Turn() > c.Contest.Silent:
		return NoTurn
	}
	return Due
}
