package election

// Claimed returns a member's claimed addresses by group, as far as this host
// has applied the log. The caller must not modify them.
func (c *claims) Claimed(id string) map[string][]string {
	claim, _ := c.machine.State().ClaimOf(id)
	return claim.Addresses
}
