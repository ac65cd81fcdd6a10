package config

const (
	// maxSize is the maximum file size in bytes, so that a wrong path (a log, /dev/zero) fails early. It has room
	// for the most VIPs, each with all its keys and a comment.
	maxSize = 1 << 20
	// maxValues limits the keys and values of a file with its aliases expanded, and so the time to read it.
	maxValues = 100_000
)

// maxAddressBytes limits the VIPs of one file, as JSON. A member replicates them in one Raft entry of at
// most 64 KiB, together with its name and its checks.
const maxAddressBytes = 60 << 10

// limitAddresses refuses the first VIP that does not fit.
func (r *reader) limitAddresses(c *Config) {
	size := 0
	count := 0
	for _, group := range c.All() {
		for _, a := range group.VIP.Addresses {
			size += len(`"` + a.Prefix.String() + `",`)
			if size > maxAddressBytes {
				r.refuseAt(r.taken.vips[a.Prefix.Addr()], "move the rest to another instance, or route a prefix to one VIP",
					"too many VIPs: the first %d fill the %d KiB that the list may take", count, maxAddressBytes>>10)
				return
			}
			count++
		}
	}
}
