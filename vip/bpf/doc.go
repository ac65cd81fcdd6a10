// Package bpf generates the eBPF programs of the gate and the relay. Package vip attaches them and owns their
// maps. Start reading at [Gate].
//
// The gate drops the packets of the VIPs after a deadline. The relay tunnels the packets that a standby receives for a
// VIP to the holder. Both are written as Go functions that return instructions, so the build needs no C compiler. In
// each, the parameter page is the descriptor of the map that holds the [Page], and strings are jump labels.
package bpf

import (
	"net/netip"
	"time"
)

// Config is what the programs depend on, besides the maps.
type Config struct {
	Addresses []netip.Addr
	// NoForward makes a closed gate also drop the packets to a VIP that this host would only route or bridge.
	NoForward bool
	// Quiet makes an open gate drop the RST for a SYN to a closed port, so that clients retry while the service starts.
	Quiet bool
	Relay *Relay // nil without a relay
}

// Relay configures the relay's part in the programs.
type Relay struct {
	Own    netip.Addr    // this host's end of the tunnel
	Direct bool          // the holder replies to clients itself
	Valid  time.Duration // how long a keepalive names the holder
	Tunnel int           // interface index
}
