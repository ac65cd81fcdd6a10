package dirty

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/hint"
)

// ErrUnknownHost is the error of [Group.Confirm] for a host that is no member, and not on record.
var ErrUnknownHost = errors.New("no such host")

// Confirm takes an operator's word that no resource of the group runs on a host, given by name or ID; "" is this host.
// The holder stays dirty. It reports whether anything was on record.
func (g *Group) Confirm(ctx context.Context, who string) (changed bool, err error) {
	self, scope, concerns := g.keeper.log.Self(), g.members.Scope(), g.concerns()
	records := g.keeper.Records()
	if all, err := g.keeper.log.Write(ctx, nil); err == nil { // a failure shows when a proof is written
		records = all
	}
	known := who == "" || who == self.Name || who == self.ID
	if known {
		changed, err = slices.ContainsFunc(g.keeper.ownRuns(), concerns), g.ConfirmHere(ctx)
	}
	for _, s := range g.gather(records, scope.Unreleased, Run{}, false) {
		if s.Name != who && s.ID != who {
			continue
		}
		covers := func(r Run) bool { return concerns(r) && (r.Group != g.name || r.Left || s.ID != scope.Leader) }
		if known = true; s.unreleased || Untag(s.peer.StopFailure) != "" || slices.ContainsFunc(s.record.Runs, covers) {
			changed, err = true, errors.Join(err, g.confirmOther(ctx, *s, proof{id: s.ID, record: s.record, covers: covers, term: scope.Term}))
		}
	}
	if !known {
		return false, ErrUnknownHost
	}
	return changed, err
}

// confirmOther lets a member that runs accept the confirmation itself, since it knows what it serves.
func (g *Group) confirmOther(ctx context.Context, s suspect, p proof) error {
	if s.peer.ID != "" {
		asking, cancel := context.WithTimeout(ctx, cleanFlush+max(time.Second, g.members.Scope().Detect))
		defer cancel()
		switch err := g.members.ConfirmOn(asking, s.ID); {
		case err == nil:
			p.record = Record{}
		case errors.Is(err, ErrEarlierRelease):
			if a, _ := g.askEarlier(asking, s.ID); firstFailure(filter(a.Runs, p.covers)) != "" { // empty without an answer
				return hint.New("vipd runs on "+s.Name+", and still tries to stop the resource", "run the command on "+s.Name)
			}
		}
	}
	if err := g.keeper.clear(ctx, p); err != nil {
		return err
	}
	return g.members.Acquit(ctx, p.id, p.term)
}

// ConfirmHere implements [Handler].
func (g *Group) ConfirmHere(ctx context.Context) error {
	if err := g.cfg.Confirm(ctx); err != nil {
		return err
	}
	concerns := g.concerns()
	g.keeper.change(func(o *own) { o.excuse(concerns) })
	ctx, cancel := context.WithTimeout(ctx, cleanFlush)
	defer cancel()
	_ = g.keeper.flush(ctx) // it goes on in the background, and this host's answers count meanwhile
	return nil
}
