package group

import (
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// This file shares the host's stored identity among its groups. Besides the member ID, the identity has the facts that
// must survive a crash before the host acts on them, such as which logs the host has begun and which VIPs it was
// granted. So a change is visible only after it is on the disk.

// Identity is this host's identity, persisted on disk and cached in memory. It is safe for concurrent use.
type Identity struct {
	Store   *datadir.Store // the default group's, which has the identity
	writeMu lease.Mutex    // serializes Change, and is held while the disk is written

	mu sync.RWMutex     // guards id; never held during I/O
	id datadir.Identity // as on the disk
}

// Get returns the identity as it was last written. It does not wait for the disk.
func (o *Identity) Get() datadir.Identity {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.id
}

// ruleOneLog names the rule that a mutation test disables to let a host begin a group's log again.
const ruleOneLog = "one log"

// HasBegun reports whether this host has initialized its log of a group. The host must never initialize that log again,
// because the host would forget its votes (Rule "one log").
func (o *Identity) HasBegun(g cluster.GroupInfo) bool {
	return !LeftOut(ruleOneLog) && slices.ContainsFunc(o.Get().Begun, func(b cluster.GroupInfo) bool { return b.ID == g.ID })
}

// Change updates the identity, first on disk and then in memory. A hung disk blocks only other calls of Change. change
// gets a shallow copy, so it must replace slices and maps instead of modifying them.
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
