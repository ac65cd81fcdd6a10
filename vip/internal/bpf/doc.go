// Package bpf generates the eBPF programs of the gate and the relay. Package vip attaches them and owns their
// maps. Start reading at [Gate].
package bpf

import (
	"net/netip"
	"time"
)

// Config is what the programs depend on, besides the maps.
type Config struct {
	Addresses []netip.Addr
	NoForward bool // see vip.Config, like Quiet
	Quiet     bool
	Relay     *Relay // nil without a relay
}

// Relay configures the relay's part in the programs.
type Relay struct {
	Own    netip.Addr    // this host's end of the tunnel
	Direct bool          // the holder replies to clients itself
	Valid  time.Duration // how long a keepalive names the holder
	Tunnel int           // interface index
}
