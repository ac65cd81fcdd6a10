package api

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
)

// awaitAnswers returns the status once every member has answered a new leader, or has had [election.AnswerTime] to do
// so. Until then, a dead member cannot be told from a live one.
func (g *GroupServer) awaitAnswers(ctx context.Context) cluster.Status {
	s := g.Node.StatusOfAll(ctx)
	mayAnswer := func(m cluster.MemberStatus) bool {
		return m.Unheard && !m.Stopped && m.Contact < min(election.AnswerTime, s.Detect)
	}
	end := time.Now().Add(2 * election.AnswerTime) // the leader's clock decides; this only limits a series of elections
	for slices.ContainsFunc(s.Members, mayAnswer) && time.Now().Before(end) && wait.Sleep(ctx, election.AnswerTime/10) {
		s = g.Node.StatusOfAll(ctx)
	}
	return s
}
