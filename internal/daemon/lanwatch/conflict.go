package lanwatch

import (
	"context"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// Conflicts detects other machines that answer for the VIPs of a group. All exported fields are required.
type Conflicts struct {
	Holds  func() bool                                // this host has the lease and the grants
	Owners func(context.Context) ([]vip.Owner, error) // sends one probe for each VIP: the next round follows soon
	Log    *zap.Logger

	found lastResult
}

// Diagnostics names the other machines, if there are any. self is the name of this host.
func (c *Conflicts) Diagnostics(self string) []diag.Diagnostic {
	if found := c.found.Get(); found != "" {
		return []diag.Diagnostic{diag.AddressConflict(self, found)}
	}
	return nil
}

// A holder probes for duplicate addresses every fastInterval just after gaining
// the lease and during a conflict, and every slowInterval otherwise.
const (
	fastInterval = time.Second
	slowInterval = 10 * time.Second
)

// Run probes the network until ctx is done. It runs separately from the agent,
// so that neither binding nor a switchover waits for it. Another member cannot
// cause a conflict, because its gate is closed. Typical causes are a second
// cluster, a forgotten keepalived, or a static address on a host without vipd.
// The holder only reports a conflict: giving up the VIP would leave it to a
// host that nobody chose.
//
// A host counts only if it answers twice in a row. A single reply may be late,
// or may come from a switch that has not noticed a move yet.
func (c *Conflicts) Run(ctx context.Context) error {
	var before []string
	asked := 0
	for {
		pause := slowInterval
		if asked < 2 || len(before) > 0 {
			pause = fastInterval
		}
		if !wait.Sleep(ctx, wait.Coalesced(pause)) {
			return nil
		}
		if !c.Holds() { // a host may still hold the addresses for another group
			asked = 0
			before = nil
			c.note("")
			continue
		}
		owners, err := c.Owners(ctx)
		if err != nil {
			c.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
		}
		asked++
		c.note(OwnersText(slices.DeleteFunc(slices.Clone(owners), func(o vip.Owner) bool {
			return !slices.Contains(before, o.String())
		})))
		before = before[:0]
		for _, o := range owners {
			before = append(before, o.String())
		}
	}
}

// OwnersText lists owners for a message.
func OwnersText(owners []vip.Owner) string {
	texts := make([]string, 0, len(owners))
	for _, o := range owners {
		texts = append(texts, o.String())
	}
	return strings.Join(texts, ", ")
}

// note stores the owners for the status, and logs each change.
func (c *Conflicts) note(owners string) {
	c.found.Note(owners, c.Log, "no other host answers for the VIPs any more", func() {
		events.AddressConflict.Error(c.Log, zap.String("host", owners), zap.String("hint", diag.AddressConflict("", "").Hint))
	})
}
