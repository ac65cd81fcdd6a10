package election

import (
	"context"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
)

// This file says which members are silent, for the answers to operators. It changes no decision, and runs on every host.

// AnswerTime is how long after the first member the others may take to answer a new leader.
const AnswerTime = 500 * time.Millisecond

// WithSilentMembers marks as unreachable the members that have not answered a new leader within [AnswerTime], and the
// silent peer of a pair. A new leader gives every member one detect time to answer, so that no decision rests on a slow
// first response. A host that has been dead for long would thus look alive after each change of leader.
func (n *Node) WithSilentMembers(s cluster.Status) cluster.Status {
	peerSilence, isPair := n.Pair().Silence()
	corrected := false
	s.Members = slices.Clone(s.Members)
	for i, m := range s.Members {
		isOtherHost := m.ID != s.ID && !pair.IsVoter(m.ID)
		switch {
		case !isOtherHost, m.Contact < 0:
			continue
		case isPair && peerSilence > s.Detect:
			s.Members[i].Contact = max(m.Contact, peerSilence)
		case m.Unheard && m.Contact >= AnswerTime && m.Contact <= s.Detect:
			s.Members[i].Contact = s.Detect + time.Millisecond // the real time is unknown
		default:
			continue
		}
		corrected = true
	}
	if corrected {
		s.Explain(time.Now())
	}
	return s
}

// signOfLife is how long a member that counts as stopped or unreachable has to complete a handshake.
const signOfLife = 25 * time.Millisecond

// UnlessAbsent returns the context for an operator's query to a member. It expires at once if the member is known to be
// stopped or unreachable, and shows no sign of life. Such a member is still tried, since it may have just returned, or
// be cut off only from the leader. Once it has accepted the connection, it has as much time as any other.
func (n *Node) UnlessAbsent(ctx context.Context, id string) (context.Context, context.CancelFunc) {
	if id == string(n.group.Self) {
		return context.WithCancel(ctx)
	}
	query, cancel := context.WithCancelCause(ctx)
	var connected atomic.Bool
	check := time.AfterFunc(signOfLife, func() {
		// Asking the leader takes a handshake too, so on a slow network the member gets more time.
		if !connected.Load() && n.isAbsent(query, id) && !connected.Load() {
			cancel(context.DeadlineExceeded)
		}
	})
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	return httptrace.WithClientTrace(query, trace), func() {
		check.Stop()
		cancel(nil)
	}
}

// isAbsent reports whether a member is known to be stopped or unreachable. It may query the leader.
func (n *Node) isAbsent(ctx context.Context, id string) bool {
	// A host of a pair knows that without a leader, and even if it has never heard its peer.
	if silence, isPair := n.Pair().Silence(); isPair && silence > n.Detect() {
		return true
	}
	s := n.WithSilentMembers(n.Ask(ctx))
	return slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool {
		return m.ID == id && (m.Stopped || m.Contact > s.Detect)
	})
}
