package kernel

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file maintains the relay's table of connections. With a relay, standbys tunnel the clients' packets to the
// holder, which notes for each connection through which host its replies must return. An entry for an open connection
// is never evicted, and stays if the relay does not see the connection end.

// RelayUsage returns the state of the relay's table; zero without a relay.
func (k *Linux) RelayUsage() vip.RelayUsage {
	if g := k.gate.Load(); g != nil && g.Relay() != nil {
		return g.Relay().Usage()
	}
	return vip.RelayUsage{}
}

// sweepFlows keeps connections that have ended unseen from filling the relay's table, until ctx is done. A sweep
// lists all connections, so it runs only while the table is at least half full.
func (k *Linux) sweepFlows(ctx context.Context) {
	const (
		look = 5 * time.Second
		rest = time.Minute
	)
	var last time.Time
	left := 0
	for k.Config().Relay != nil && wait.Sleep(ctx, wait.Coalesced(look)) {
		g := k.gate.Load()
		u := k.RelayUsage()
		// left is what the last sweep could not remove. A table that is full of live connections is not swept again and
		// again.
		justSwept := u.Connections < left+u.Limit/8 && time.Since(last) < rest
		if g == nil || g.Relay() == nil || u.Connections < u.Limit/2 || justSwept {
			continue
		}
		if err := g.Relay().Sweep(k.Binder); err != nil {
			k.log.Warn("cannot remove ended connections from the relay's table", zap.String("error", hint.Text(err)))
		}
		last = time.Now()
		left = k.RelayUsage().Connections
	}
}
