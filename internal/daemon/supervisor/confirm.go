package supervisor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file carries out `vipd confirm-stopped`, by which an operator declares that the service does not run on a host.
// The statement is refused where vipd knows better: for an item that is seen running, and for a host that is alive and
// cannot be asked.

// ConfirmStopped records an operator's word about a member, by default this host; see [dirty.Access.Confirm].
func (g *Supervisor) ConfirmStopped(ctx context.Context, member string) error {
	changed, err := g.Dirty.Confirm(ctx, member)
	if errors.Is(err, dirty.ErrUnknownHost) {
		err = cluster.UnknownMember(member)
	}
	if changed && err == nil {
		g.Log.Warn("an operator has confirmed that a member's resources are stopped", zap.String("member", cmp.Or(member, g.Settings().Node.Name)))
	}
	return err
}

// confirmWait is how long a confirmation waits for the monitors. A slower one decides in the background.
const confirmWait = time.Second

// confirmHere applies a confirmation to the failed stops on this host.
func (g *Supervisor) confirmHere(ctx context.Context) error {
	if err := g.Agent.ConfirmStopped(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, confirmWait)
	defer cancel()
	running, pending := g.Units.Unconfirmed()
	for pending && wait.Sleep(ctx, confirmWait/50) {
		running, pending = g.Units.Unconfirmed()
	}
	if host := g.Settings().Node.Name; running != "" {
		return hint.New(running+" still runs on "+host, "stop it there by hand, or power "+host+" off, and repeat the command")
	}
	return nil
}

// hears reports whether the cluster's leader goes on hearing a member for a whole detect. In doubt the result is true.
// One look would not do, since the last heartbeat of a host that has just died is still recent.
func (h *Shared) hears(ctx context.Context, id string) bool {
	began := time.Now()
	for {
		s := h.Cluster.Ask(ctx)
		if !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool {
			return m.ID == id && m.Contact >= 0 && m.Contact < s.Detect/2
		}) {
			return false
		}
		if time.Since(began) > s.Detect || !wait.Sleep(ctx, s.Detect/10) {
			return true
		}
	}
}
