package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/wait"
)

// A new leader gives every member one detect time to answer, so that no decision rests on a slow first response. A host
// that has been dead for long would thus look alive after each change of leader. This file corrects what operators are
// told, and changes no decision.

// answerTime is how long after the first member the others may take to answer a new leader.
const answerTime = 500 * time.Millisecond

// awaitAnswers returns the status once every member has answered the leader, or has had answerTime to do so.
func (g *GroupServer) awaitAnswers(ctx context.Context) cluster.Status {
	s := g.Node.StatusOfAll(ctx)
	mayAnswer := func(m cluster.MemberStatus) bool {
		return m.Unheard && !m.Stopped && m.Contact < min(answerTime, s.Detect)
	}
	end := time.Now().Add(2 * answerTime) // the leader's clock decides; this only limits a series of elections
	for slices.ContainsFunc(s.Members, mayAnswer) && time.Now().Before(end) && wait.Sleep(ctx, answerTime/10) {
		s = g.Node.StatusOfAll(ctx)
	}
	return s
}

// withSilentMembers marks as unreachable the members that have not answered a new leader within answerTime, and the
// silent peer of a pair.
func (g *GroupServer) withSilentMembers(s cluster.Status) cluster.Status {
	peerSilence, isPair := g.Node.Pair().Silence()
	corrected := false
	s.Members = slices.Clone(s.Members)
	for i, m := range s.Members {
		isOtherHost := m.ID != s.ID && !pair.IsVoter(m.ID)
		switch {
		case !isOtherHost, m.Contact < 0:
			continue
		case isPair && peerSilence > s.Detect:
			s.Members[i].Contact = max(m.Contact, peerSilence)
		case m.Unheard && m.Contact >= answerTime && m.Contact <= s.Detect:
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
