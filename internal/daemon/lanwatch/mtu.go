package lanwatch

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
)

// MTU detects members that large packets do not reach. All exported fields are required.
type MTU struct {
	Own      netip.Addr
	Status   func() cluster.Status
	LostSize func(ctx context.Context, own, peer netip.Addr) (int, error) // 0 if no packets are lost
	Log      *zap.Logger

	lost lastResult
}

// Diagnostics says which packets are lost, if any.
func (c *MTU) Diagnostics() []diag.Diagnostic {
	if lost := c.lost.Get(); lost != "" {
		return []diag.Diagnostic{diag.LargePacketsLost(lost)}
	}
	return nil
}

const mtuInterval = 10 * time.Second

// Run checks every 10 s whether large packets reach the other members. A host may send
// larger packets than the switches let through. vipd's own packets are small, so the cluster works,
// while connections of the service hang.
func (c *MTU) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(mtuInterval):
		}
		status := c.Status()
		var lost []string
		for _, m := range status.Hosts() {
			peer, err := netip.ParseAddrPort(m.Address)
			if err != nil || m.ID == status.ID {
				continue
			}
			size, err := c.LostSize(ctx, c.Own, peer.Addr())
			if ctx.Err() != nil {
				return nil //nolint:nilerr // a cancelled probe proves nothing
			}
			if err != nil {
				c.Log.Debug("cannot check the path MTU", zap.String("member", m.Name), zap.Error(err))
			}
			if size > 0 {
				lost = append(lost, fmt.Sprintf("of %d bytes to %s", size, m.Name))
			}
		}
		c.note(strings.Join(lost, ", "))
	}
}

// note stores the result for the status, and logs each change.
func (c *MTU) note(lost string) {
	c.lost.Note(lost, c.Log, "large packets get through again", func() {
		c.Log.Warn("large packets are lost, and small ones are not", zap.String("packets", lost), zap.String("hint", diag.LargePacketsLost(lost).Hint))
	})
}
