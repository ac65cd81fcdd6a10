package agent

import (
	"context"

	"github.com/vipd/vipd/election/holders"
)

// Holders is the replicated record of the hosts that have held and have not
// released cleanly. Writes need a quorum and may block.
type Holders interface {
	// Claim records this host as the holder and returns the previous holders that
	// must be fenced. It succeeds only if the next holder would fence this host, even
	// after a call of Released for the present term.
	Claim(ctx context.Context) (holders.Claim, error)
	// Released records that this host cleanly released everything it held in
	// term.
	Released(term uint64) error
}
