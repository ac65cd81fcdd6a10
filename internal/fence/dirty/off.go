package dirty

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file has the proof that a host has been switched off, which makes it clean in all groups at once
// (test/model/fence.pml).
//
// Among three hosts, that proof is written to the log at once. A pair has no quorum until the survivor has taken over,
// so the proof is kept in memory and written afterwards. The proof stays valid until the next contact with the peer,
// which cannot start anything before that contact.

// Off says that the other host of a pair has been off since its last contact, and so after all that it has recorded.
type Off struct {
	// ID is the peer's member ID.
	ID string
	// Presumed says that the proof is an operator's confirmation, and not the word of a device.
	Presumed bool
	Holds    func() bool // there has been no contact since; it does not block
}

// NoteOff replaces the last such proof.
func (k *Keeper) NoteOff(off Off) {
	k.off.Store(&off)
	k.due.Send()
}

// IsOff reports whether the proof of [Keeper.NoteOff] covers all records of a host that were read before this call.
func (k *Keeper) IsOff(id string) bool {
	off := k.off.Load()
	return off != nil && off.ID == id && off.Holds()
}

// ExpectOff is called before a device switches a host off or says that it is. record then makes one attempt to write the
// proof; after a failure, each group that needs it fences again.
func (k *Keeper) ExpectOff(id string) (record func(context.Context)) {
	// The records are read before the device acts. The host may boot and start the service again before the device's
	// answer arrives, and the proof must not clear that later run.
	before := k.dirtyRecords(id)
	return func(ctx context.Context) {
		for _, r := range before {
			_ = k.clear(ctx, proof{record: r, covers: anyRun})
		}
	}
}

// IsClean reports whether this host's record is clean, and no write in flight can make it dirty: not even one of an
// earlier process. The standby of a fencing pair relies on that to skip its turn, so a late write would let both hosts
// fence. The call does not block.
func (k *Keeper) IsClean() bool {
	latest := k.ownRecord()
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(latest.Runs) == 0 && k.isFinal(latest) && len(k.own.runs(false)) == 0
}

func anyRun(Run) bool { return true }

func (k *Keeper) dirtyRecords(id string) []Record {
	return filter(k.Records(), func(r Record) bool { return r.ID == id && len(r.Runs) > 0 })
}

// recordOff writes the proof of [Keeper.NoteOff], also for the groups that start nothing now.
func (k *Keeper) recordOff(ctx context.Context) (err error) {
	off := k.off.Load()
	if off == nil {
		return nil
	}
	for _, r := range k.dirtyRecords(off.ID) {
		// The silence is checked after the record was read. A record from after a new contact must not be cleared.
		if off.Holds() {
			err = errors.Join(err, k.clear(ctx, proof{record: r, covers: anyRun, presumed: off.Presumed}))
		}
	}
	return err
}

// withoutOff records that proof for a suspect, and returns the others.
func (g *Access) withoutOff(ctx context.Context, list []*suspect) ([]*suspect, error) {
	term := g.members.Scope().Term
	i := slices.IndexFunc(list, func(s *suspect) bool { return g.keeper.IsOff(s.ID) })
	if i < 0 {
		return list, nil
	}
	if s := list[i]; s.onRecord() {
		p := s.proof(anyRun, term)
		p.presumed = g.keeper.off.Load().Presumed
		if err := g.record(ctx, p); err != nil {
			return nil, fmt.Errorf("record that %s is off: %w", s.Name, err)
		}
	}
	return slices.Delete(list, i, i+1), nil
}
