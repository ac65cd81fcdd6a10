package dirty

import (
	"context"
	"time"
)

// This file verifies the stop of the items that an earlier process has left on record, and that no group of this
// process has in its file. No agent reports on such an item. A host that still lists the item would wait for it, and
// then fence this one, even if the item has long ended. The item is only probed: whoever has taken it out of the file
// may want it to keep running.

// unlistedInterval is the pause before an unlisted item that may run is probed again.
const unlistedInterval = 2 * time.Second

// ProbeUnlisted takes the group's unlisted items off the record once isStopped verifies their stop. It returns when ctx
// is done.
func (g *Access) ProbeUnlisted(ctx context.Context, isStopped func(ctx context.Context, item string) bool) error {
	k := g.keeper
	for ctx.Err() == nil {
		// The channel is taken first, so that a record that is read during the probes is not missed.
		inherited := k.inherited.Next()
		k.mu.Lock()
		unlisted := k.own.unlisted(g.name)
		k.mu.Unlock()
		var again <-chan time.Time
		for _, name := range unlisted {
			if isStopped(ctx, name) {
				k.change(func(o *own) { o.noteStopped(name) })
			} else {
				again = time.After(unlistedInterval)
			}
		}
		select {
		case <-inherited:
		case <-again:
		case <-ctx.Done():
		}
	}
	return nil
}

// unlisted returns the left items of a group on which no agent of this process has reported. The items of a failed stop
// are not among them, since only an operator or a fence resolves that.
func (o *own) unlisted(group string) (names []string) {
	for _, r := range filter(o.left, func(r Run) bool { return r.Group == group && r.Failure == "" }) {
		names = union(names, filter(r.Items, func(name string) bool {
			_, isReported := o.stopped[name]
			return !isReported
		}))
	}
	return names
}

// noteStopped removes an item from the left runs. A start since the probe is on record in its group's own run.
func (o *own) noteStopped(item string) {
	o.stopped[item] = true
	for i, r := range o.left {
		o.left[i].Items = filter(r.Items, func(name string) bool { return name != item })
	}
	o.settle()
}
