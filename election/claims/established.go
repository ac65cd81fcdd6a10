package claims

import (
	"slices"

	"github.com/vipd/vipd/election/datadir"
)

// Establish records that a group has had all its addresses granted on this host. The record survives a
// restart, and ends when the group claims no address. Establish does not wait for the disk.
func (c *Claims) Establish(group string) {
	if c.Established(group) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.established, group) && len(c.own[group]) > 0 && len(c.identity.Get().Granted[group]) > 0 {
		c.established = append(slices.Clone(c.established), group)
		c.group.Changed.Send()
	}
}

// Established reports what [Claims.Establish] has recorded.
func (c *Claims) Established(group string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Contains(c.established, group)
}

// pruneEstablished forgets the groups for which stale is true. The caller holds c.mu.
func (c *Claims) pruneEstablished(stale func(group string) bool) {
	c.established = slices.DeleteFunc(slices.Clone(c.established), stale)
}

// saveEstablished writes the established groups to the disk, if they have changed.
func (c *Claims) saveEstablished() error {
	c.mu.Lock()
	c.pruneEstablished(func(group string) bool { return len(c.own[group]) == 0 }) // removed while the daemon was down
	groups := c.established
	c.mu.Unlock()
	if slices.Equal(groups, c.identity.Get().Established) {
		return nil
	}
	return c.identity.Change(func(id *datadir.Identity) error {
		id.Established = groups
		return nil
	})
}
