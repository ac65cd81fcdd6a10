package cluster

import "net/netip"

// Connection is a client's TCP connection to a VIP.
type Connection struct {
	Address netip.AddrPort `json:"address"` // the VIP and the service port
	Client  netip.AddrPort `json:"client"`
}
