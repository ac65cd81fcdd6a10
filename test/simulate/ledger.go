package simulate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// ledger holds what operators were told, and what members have said is decided. Both must stay
// true.
type ledger struct {
	members map[string]membership // by id
	ended   map[string]time.Time  // when the last change of each id ended
	history map[uint64]*cluster.Change
	onlyOn  map[uint64]*host // the one host that has shown a term in its history; nil if several have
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
	return ledger{
		members: make(map[string]membership), ended: make(map[string]time.Time),
		history: make(map[uint64]*cluster.Change), onlyOn: make(map[uint64]*host),
	}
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

// compareHistory records a member's history, and describes its first contradiction to an earlier one; "" if there is none.
func (l *ledger) compareHistory(history cluster.History) (problem string) {
	for i := range history {
		c := &history[i]
		if c.Again {
			continue // the same term once more
		}
		known, ok := l.history[c.Term]
		if ok && known.To == c.To && known.From == c.From && (known.Reason == c.Reason || amends(c, known) || amends(known, c)) {
			continue
		}
		if ok && problem == "" {
			problem = fmt.Sprintf("its history says of term %d: %s → %s, %s; it was %s → %s, %s", c.Term, c.From, c.To, c.Reason, known.From, known.To, known.Reason)
		}
		l.history[c.Term] = new(*c)
	}
	return problem
}

// amends reports whether c adds the report of a split to the reason of another.
func amends(c, earlier *cluster.Change) bool {
	return (c.Overlap > 0 || c.Undone != "") && strings.HasPrefix(c.Reason, earlier.Reason)
}

// noteShown records that a host has a history.
func (l *ledger) noteShown(h *host, history cluster.History) {
	for i := range history {
		term := history[i].Term
		if first, known := l.onlyOn[term]; !known {
			l.onlyOn[term] = h
		} else if first != h {
			l.onlyOn[term] = nil
		}
	}
}

// noteRestored records that a host of a pair is back in an earlier term. Until it catches up, only its peer has the
// history from there on.
func (l *ledger) noteRestored(peer *host, backupTerm uint64) {
	for term, only := range l.onlyOn {
		if only == nil && term >= backupTerm {
			l.onlyOn[term] = peer
		}
	}
}

// isShared reports whether several hosts have had a term in their history.
func (l *ledger) isShared(term uint64) bool { return l.onlyOn[term] == nil }

// compareMembers describes a contradiction between the ledger and a holder's list of members; "" if there is none. A
// change that ended after the holder was asked may be missing from the list.
func (l *ledger) compareMembers(members []cluster.MemberStatus, asked time.Time) string {
	for id, known := range l.members {
		i := slices.IndexFunc(members, func(m cluster.MemberStatus) bool { return m.ID == id })
		problem := ""
		switch {
		case l.ended[id].After(asked):
		case known == in && (i < 0 || !members[i].Voter):
			problem = "whose join was acknowledged, is no voter"
		case known == waiting && i < 0:
			problem = "whose join was acknowledged, is no member"
		case known == out && i >= 0:
			problem = "whose leave or removal was acknowledged, is still a member"
		}
		if problem != "" {
			l.members[id] = tainted // report the failure only once
			return fmt.Sprintf("holds, and %s, %s", id, problem)
		}
	}
	return ""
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
