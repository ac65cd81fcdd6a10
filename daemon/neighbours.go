package daemon

import (
	"context"

	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/vip"
)

// wired is a [Kernel] on a real network. With any other, there are no neighbours to inform or to ask.
type wired interface {
	netcheck.Wire
	Stations() ([]vip.Station, error)
}

var _ wired = (*kernel)(nil)

// runAnnouncer keeps the neighbours' caches right while this host holds.
func (g *group) runAnnouncer(ctx context.Context) error {
	k, ok := g.cfg.Kernel.(wired)
	if !ok {
		return nil
	}
	return (&netcheck.Announcer{Wire: k, Status: g.node.Status, Changed: g.node.NextChange, Log: g.cfg.Log}).Run(ctx)
}
