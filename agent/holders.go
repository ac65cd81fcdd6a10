package agent

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
)

// Holders is the replicated record of the hosts that have held and have not
// released cleanly. Writes need a quorum and may block.
type Holders interface {
	// Claim records this host as the holder and returns the previous holders that
	// must be fenced. It succeeds only if the next holder would fence this host, even
	// after a call of Released for the present term.
	Claim(ctx context.Context) (election.Claim, error)
	// Fenced records that a previous holder is fenced.
	Fenced(ctx context.Context, m cluster.Member, term uint64) error
	// Released records that this host cleanly released everything it held in
	// term.
	Released(term uint64) error
}

// claim asks which previous holders this host must fence. Lease terms only
// increase, so if the term is unchanged afterwards, the result is for that
// term.
func (a *Agent) claim(ctx context.Context, x Claim) Claimed {
	c, err := a.cfg.Holders.Claim(ctx)
	if err == nil && a.cfg.Election.Lease().Term != x.Term {
		err = errors.New("the lease has moved to another term")
	}
	return Claimed{Term: x.Term, Claim: c, Err: hint.Text(err)}
}

// recordFenced saves later holders from fencing the same host. If the write
// fails, the next holder fences it again.
func (a *Agent) recordFenced(ctx context.Context, x RecordFenced) {
	if err := a.cfg.Holders.Fenced(ctx, x.Previous, x.Term); err != nil {
		a.cfg.Log.Warn("cannot record that the previous holder is fenced", zap.String("previous", x.Previous.Name), zap.String("error", hint.Text(err)))
	}
}
