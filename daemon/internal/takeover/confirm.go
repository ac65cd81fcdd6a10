package takeover

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// electionTime is how long a confirmation waits for the groups' leaders, on top of a few detect.
const electionTime = 5 * time.Second

// Confirm takes over on an operator's word that vipd does not run on a member, given by name or ID. It does nothing unless
// that is this host's silent peer and has votes. It first waits for detect, since a gate outlives its daemon.
func (h *Host) Confirm(ctx context.Context, member string) error {
	s, detect := h.Votes.Status(), h.Detect()
	if s.Mode == "" || member != s.Peer.Name && member != s.Peer.ID || len(s.Lacks) == 0 || s.Active && s.Silent < detect/2 {
		return nil
	}
	if !wait.Sleep(ctx, detect) {
		return context.Cause(ctx)
	}
	for range vip.Questions {
		if owners := h.probe(ctx); len(owners) > 0 {
			return hint.New(s.Peer.Name+" or another machine still answers for a VIP: "+netcheck.OwnersText(owners),
				"switch it off and repeat the command, or let the two hosts reach each other on the port of vipd (TCP)")
		}
	}
	if err := h.Votes.TakeOver(s.Contact, s.Peer.Name+" was silent, and an operator confirmed that it is off"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, electionTime+4*detect)
	defer cancel()
	for ctx.Err() == nil && slices.ContainsFunc(h.Groups(), func(g *Group) bool { return !g.Led() }) {
		wait.Sleep(ctx, detect/50)
	}
	return nil
}
