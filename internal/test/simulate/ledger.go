package simulate

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// ledger holds what operators were told, and what members have said is decided. Both must stay
// true.
type ledger struct {
	members map[string]membership // by id
	ended   map[string]time.Time  // when the last change of each id ended
	history map[uint64]cluster.Change
}

// membership is what is known of the membership of one id.
type membership int

const (
	unsure  membership = iota // never acknowledged, or a change is under way
	in                        // a join was acknowledged
	waiting                   // a join was acknowledged, and the vote comes later
	out                       // a leave or removal was acknowledged
	tainted                   // a change failed, and may still take effect at any time
)

func newLedger() ledger {
	return ledger{members: make(map[string]membership), ended: make(map[string]time.Time), history: make(map[uint64]cluster.Change)}
}

// begins records that a change of members is under way.
func (l *ledger) begins(ids ...string) {
	for _, id := range ids {
		if l.members[id] != tainted {
			l.members[id] = unsure
		}
	}
}

// ends records how a change of members has ended.
func (l *ledger) ends(now membership, err error, ids ...string) {
	for _, id := range ids {
		l.ended[id] = time.Now()
		switch {
		case err != nil:
			l.members[id] = tainted
		case l.members[id] != tainted:
			l.members[id] = now
		}
	}
}

// compare returns the contradictions between a status and the ledger. asked is when the status was
// requested. For the membership only the status of a holder counts, since other members may be
// behind. A change that ended after asked may be missing from the status.
func (l *ledger) compare(s cluster.Status, asked time.Time, holds bool) []string {
	var problems []string
	for _, c := range s.History {
		if c.Again {
			continue // the same term once more
		}
		if known, ok := l.history[c.Term]; ok && (known.To != c.To || known.From != c.From || known.Reason != c.Reason) {
			problems = append(problems, fmt.Sprintf("its history says of term %d: %s → %s, %s; it was %s → %s, %s", c.Term, c.From, c.To, c.Reason, known.From, known.To, known.Reason))
		}
		l.history[c.Term] = c
	}
	if !holds || !s.Lease.Held {
		return problems
	}
	for id, known := range l.members {
		voter := slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == id && m.Voter })
		member := voter || slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == id })
		switch {
		case l.ended[id].After(asked):
		case known == in && !voter:
			problems = append(problems, fmt.Sprintf("holds, and %s, whose join was acknowledged, is no voter", id))
			l.members[id] = tainted
		case known == waiting && !member:
			problems = append(problems, fmt.Sprintf("holds, and %s, whose join was acknowledged, is no member", id))
			l.members[id] = tainted
		case known == out && member:
			problems = append(problems, fmt.Sprintf("holds, and %s, whose leave or removal was acknowledged, is still a member", id))
			l.members[id] = tainted
		}
	}
	return problems
}

// missing returns the terms that are missing from a holder's history although the history of
// another member had them. A history keeps the newest size changes.
func (l *ledger) missing(s cluster.Status, size int) []uint64 {
	var terms []uint64
	for term := range l.history {
		terms = append(terms, term)
	}
	slices.Sort(terms)
	if n := len(s.History); n >= size {
		terms = slices.DeleteFunc(terms, func(t uint64) bool { return t < s.History[0].Term })
	}
	return slices.DeleteFunc(terms, func(t uint64) bool {
		return slices.ContainsFunc(s.History, func(c cluster.Change) bool { return c.Term == t })
	})
}
