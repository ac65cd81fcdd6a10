package group

import (
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// Identity is this host's identity, persisted on disk and cached in memory.
// Its methods run on every host.
type Identity struct {
	Store   *datadir.Store
	writeMu lease.Mutex

	mu sync.RWMutex // guards id
	id datadir.Identity
}

// Get returns the identity as it was last written. It does not wait for the disk.
func (o *Identity) Get() datadir.Identity {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.id
}

// ruleOneLog is the name of a rule, see [LeftOut].
const ruleOneLog = "one log"

// HasBegun reports whether this host has initialized its log of a group. It
// must never do so again (Rule "one log").
func (o *Identity) HasBegun(g cluster.Group) bool {
	return !LeftOut(ruleOneLog) && slices.ContainsFunc(o.Get().Begun, func(b cluster.Group) bool { return b.ID == g.ID })
}

// Change updates the identity, first on disk and then in memory. A hung disk
// blocks only other calls of change.
func (o *Identity) Change(change func(*datadir.Identity) error) error {
	o.writeMu.Lock()
	defer o.writeMu.Unlock()
	id := o.Get()
	if err := change(&id); err != nil {
		return err
	}
	if err := o.Store.SetIdentity(id); err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.id = id
	return nil
}
