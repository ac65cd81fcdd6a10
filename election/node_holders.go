package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// Holders maintains the history of holders. Claim, Fenced and Released add to it, and run on the leader that has the
// lease. The other methods read it on any host.
type Holders struct {
	group   *group.Group
	holders *holders.History
}

// Claim records this member as the holder of its lease's term, and returns the
// members that it must fence before binding the VIPs. If a holder calls Claim
// before binding, all later holders know of it, whatever happens to it. Claim
// blocks for two commits.
func (h *Holders) Claim(ctx context.Context) (Claim, error) {
	c, err := h.holders.Claim(ctx)
	return Claim(c), err
}

// Fenced records that a member from the fencing plan of term has been fenced,
// or is to be treated as fenced. It blocks for one commit.
func (h *Holders) Fenced(ctx context.Context, m cluster.Member, term uint64) error {
	return h.holders.Fenced(ctx, m, term)
}

// Released records that this holder has stopped the service and unbound the
// VIPs that it held in term. Without that record, the next holder fences this
// host. It blocks for one commit, or two after a regained lease, at most a
// second each. It does nothing if fencing has been disabled throughout the term.
func (h *Holders) Released(term uint64) error { return h.holders.Released(term) }

// Review returns the availability record since the given time.
func (h *Holders) Review(since time.Time) cluster.Record { return h.holders.Review(since) }

// Unheld returns the total downtime since the cluster was bootstrapped.
func (h *Holders) Unheld() time.Duration { return h.holders.Unheld() }

// Changes counts the changes of holder since startup.
func (h *Holders) Changes() cluster.Changes { return h.holders.Changes() }

// Outages returns the periods in which the group's service had failed, oldest first. It does not block.
func (h *Holders) Outages() []downtime.Outage { return h.holders.Outages() }

// RequestFencing asks the leader to record that the group's next holder has to fence this host, which may still run
// the service of a group that this one replaces.
func (n *Node) RequestFencing(ctx context.Context) error { return n.holders.RequestFencing(ctx) }

// SetTenure records whether this host now holds the VIPs. It does not block.
func (n *Node) SetTenure(t cluster.Tenure) { n.tenures.SetTenure(t) }

// Ledger returns when the group was served. It does not block.
func (n *Node) Ledger() downtime.Ledger { return n.tenures.Ledger() }

// Dirty returns the record of the dirty hosts, and this node's group for it.
func (n *Node) Dirty() (dirty.Log, dirty.Members) { return n.host.dirty, n.dirtyMembers }
