package outdated

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// interval is the time between two tests of a member with another version.
const interval = 3 * time.Second

// Watch knows which members are too old. The version in a member's record only says whom to test: a packager can set
// any text, and the record of a stopped member is out of date.
type Watch struct {
	group   *group.Group
	peers   *rpc.Peers
	version string
	found   atomic.Pointer[[]cluster.Member] // in the last round
}

// NewWatch returns the watch of a host with that version. g is the default group.
func NewWatch(g *group.Group, peers *rpc.Peers, version string) *Watch {
	w := &Watch{group: g, peers: peers, version: version}
	w.found.Store(new([]cluster.Member))
	return w
}

// Run tests the members until ctx is done. It is idle while all have this host's version.
func (w *Watch) Run(ctx context.Context) {
	for {
		old := slices.DeleteFunc(w.suspects(), func(m cluster.Member) bool { return !Is(ctx, w.peers, m.Address) })
		w.found.Store(&old)
		if len(w.suspects())+len(old) == 0 {
			w.group.Changed.Until(ctx, func() bool { return len(w.suspects()) > 0 })
		} else {
			wait.Sleep(ctx, interval)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// suspects returns the other hosts whose record has another version.
func (w *Watch) suspects() (hosts []cluster.Member) {
	for _, m := range w.group.Machine.State().Members {
		if m.Version != w.version && m.ID != string(w.group.Self) && m.Address != cluster.StoredAddress {
			hosts = append(hosts, m)
		}
	}
	return hosts
}

// Diagnostics names the members that are too old. It does not block.
func (w *Watch) Diagnostics() (all []diag.Diagnostic) {
	for _, m := range *w.found.Load() {
		all = append(all, diag.MemberTooOld(m.Name))
	}
	return all
}

// CheckFence returns an error if the member with that ID is too old, and still answers.
func (w *Watch) CheckFence(ctx context.Context, id string) error {
	for _, m := range *w.found.Load() {
		if m.ID == id && Is(ctx, w.peers, m.Address) {
			return hint.New(diag.MemberTooOld(m.Name).Text+", and is not fenced while it answers", "stop the service and vipd there")
		}
	}
	return nil
}
