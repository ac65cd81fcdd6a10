package pair

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// This file has the ledger of a pair, and the pure functions that change it. Each group has a casting vote, and the
// host that keeps it is a quorum alone. So the two hosts must never both believe that they keep the same vote.
//
// Each host stores its own ledger, and merges the peer's into it whenever they are in contact. Ledgers are ordered:
// first by the term of the last takeover, and then for each vote by the number of its moves. A merge keeps the higher,
// so a lost, late or repeated message cannot bring a vote back.

// Ledger says which host keeps the casting vote of each group. It is stored and sent as JSON. Its maps are by the ID of
// the group, and are replaced, never modified.
type Ledger struct {
	Voter string    `json:"voter"` // the member ID of the casting vote
	Hosts [2]string `json:"hosts"` // member IDs, sorted
	// Takeover is the last takeover that this host knows of. It voids all earlier moves.
	Takeover Takeover `json:"takeover,omitzero"`
	// Votes has the votes that differ from the default of [Ledger.Vote].
	Votes map[string]Vote `json:"votes,omitempty"`
	// Forks says where each log stood when this host took over. The map is set until the peer has adopted that
	// takeover, and tells which of the peer's entries must then be removed.
	Forks map[string]Fork `json:"forks,omitempty"`
	// Lead is how many terms a takeover adds to the time of day, because the groups' terms have got ahead of the clock.
	// A stored ledger may lack it. The next meeting then computes it.
	Lead uint64 `json:"lead,omitempty"`
}

// Takeover is the last time that a host took all votes. The zero value means never.
type Takeover struct {
	// Term orders the takeovers. One host uses odd terms and the other even ones, so two are never equal.
	Term uint64 `json:"term"`
	// By is the member ID of the host that took over.
	By string `json:"by"`
}

// Vote is the state of one casting vote since the last takeover.
type Vote struct {
	// Moves counts how often the vote was given away. Of two versions, the one with more moves is the newer.
	Moves uint64 `json:"moves"`
	// Keeper is the member ID of the host that may use it.
	Keeper string `json:"keeper"`
	// Term and Log are where the giver stood. The keeper must not use the vote in an earlier term or with an older log,
	// since the giver may have committed entries alone that would then be lost.
	Term uint64   `json:"term"`
	Log  Position `json:"log,omitzero"`
}

// Fork is where a group's log stood at a takeover.
type Fork struct {
	// Log is the last entry that the host had when it took over.
	Log  Position `json:"log"`
	Term uint64   `json:"term"` // the host that took over has led from this term on
}

// Position is the last entry of a log.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// After reports whether a log is more up to date than another (Raft, §5.4.1).
func (p Position) After(q Position) bool {
	return cmp.Or(cmp.Compare(p.Term, q.Term), cmp.Compare(p.Index, q.Index)) > 0
}

// New returns the first ledger for the voters of a cluster, and whether they are a pair.
func New[ID ~string](voters []ID) (l Ledger, ok bool) {
	var hosts []string
	for _, id := range voters {
		if IsVoter(id) {
			l.Voter = string(id)
		} else {
			hosts = append(hosts, string(id))
		}
	}
	if len(voters) != 3 || len(hosts) != 2 {
		return Ledger{}, false
	}
	slices.Sort(hosts)
	l.Hosts = [2]string(hosts)
	return l, true
}

// SamePair reports whether two ledgers are about the same hosts and the same casting vote.
func (l Ledger) SamePair(o Ledger) bool {
	return l.Voter != "" && l.Voter == o.Voter && l.Hosts == o.Hosts
}

// Agrees reports whether two ledgers have the same takeover and votes.
func (l Ledger) Agrees(o Ledger) bool {
	return l.SamePair(o) && l.Takeover == o.Takeover && maps.Equal(l.Votes, o.Votes)
}

// Other returns the host that is not id.
func (l Ledger) Other(id string) string {
	if l.Hosts[0] == id {
		return l.Hosts[1]
	}
	return l.Hosts[0]
}

// Vote returns a group's vote. One that has never moved is with the host that took over last, or else with the lower ID.
func (l Ledger) Vote(group string) Vote {
	if v, ok := l.Votes[group]; ok {
		return v
	}
	return Vote{Keeper: cmp.Or(l.Takeover.By, l.Hosts[0]), Term: l.Takeover.Term}
}

// Give moves a group's vote away from its keeper, which is in that term and has that log (Rule "give").
func (l Ledger) Give(group string, term uint64, log Position) Ledger {
	v := l.Vote(group)
	if v.Log.After(log) { // the keeper has never been able to use it
		log = v.Log
	}
	l.Votes = with(l.Votes, group, Vote{Moves: v.Moves + 1, Keeper: l.Other(v.Keeper), Term: max(term, v.Term), Log: log})
	return l
}

// Log is the state of a group on this host.
type Log struct {
	Last Position
	// Term is the group's present Raft term, which may be later than that of the Last entry.
	Term uint64
	// Leading says that this host leads the group, and stays in Term.
	Leading bool
}

// TakeOver gives all votes to a host with those logs (Rule "take over"). A group that the host leads keeps its term,
// and so its lease. The time of day puts the other groups above the terms that the peer has reached alone. Neither
// safety nor the winner of a meeting depends on the clock, see [Ledger.Outbids].
func (l Ledger) TakeOver(by string, logs map[string]Log, now time.Time) Ledger {
	var reached uint64
	for _, log := range logs {
		reached = max(reached, log.Term)
	}
	l.Takeover = Takeover{Term: l.takeoverTerm(by, reached, now), By: by}
	l.Votes = nil
	for group, log := range logs {
		// The vote is set before the fork, which takes its term from the vote.
		if log.Leading {
			l.Votes = with(l.Votes, group, Vote{Keeper: by, Term: log.Term})
		}
		// After several takeovers without contact, the logs still part at the first.
		if _, earlier := l.Forks[group]; !earlier {
			l.Forks = with(l.Forks, group, Fork{Log: log.Last, Term: l.Vote(group).Term})
		}
	}
	return l
}

// LosesTo reports whether the peer's takeover replaces the one in this ledger (Rule "yield"). The order is total and
// a ledger only moves up in it, so the two hosts never both yield.
func (l Ledger) LosesTo(peer Ledger) bool { return peer.Takeover.Term > l.Takeover.Term }

// Merge returns this ledger with what the peer's adds to it.
func (l Ledger) Merge(peer Ledger) Ledger {
	switch {
	case l.LosesTo(peer):
		l.Takeover = peer.Takeover
		l.Votes = peer.Votes
		l.Forks = nil
	// The peer has adopted this takeover, so the forks are no longer needed. If the peer's takeover is older, its moves
	// are void, and nothing changes.
	case l.Takeover == peer.Takeover:
		l.Forks = nil
		for group, v := range peer.Votes {
			if v.Moves > l.Vote(group).Moves {
				l.Votes = with(l.Votes, group, v)
			}
		}
	}
	return l
}

// Diverged reports whether this host's log of a group has entries that the winner lacked at its takeover, and after
// which index they begin. Without such entries the winner could have had this host's vote.
func (l Ledger) Diverged(winner Ledger, group string, last Position) (after uint64, diverged bool) {
	fork, known := winner.Forks[group]
	// Both hosts have taken over. Their logs then agree only up to the earlier of the two forks.
	if own, tookOver := l.Forks[group]; tookOver {
		if !known || fork.Log.After(own.Log) {
			return own.Log.Index, last.After(own.Log)
		}
		return fork.Log.Index, last.After(fork.Log)
	}
	return fork.Log.Index, last.After(fork.Log) && last.Term < fork.Term // later terms are the winner's own
}

// with returns a copy of m in which key has the value v. Copies of a ledger share their maps.
func with[Value Vote | Fork](m map[string]Value, key string, v Value) map[string]Value {
	next := make(map[string]Value, len(m)+1)
	maps.Copy(next, m)
	next[key] = v
	return next
}
