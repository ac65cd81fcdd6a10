package vip

import (
	"net/netip"

	"github.com/vipd/vipd/vip/bpf"
)

// This file connects this package to package bpf, which generates the eBPF programs. The VIPs are constants in those
// programs, so each change of them needs new ones.

// direction says whether a program sees the incoming or the outgoing packets of an interface.
type direction = bpf.Direction

const (
	ingress = bpf.Ingress
	egress  = bpf.Egress
)

// Packet formats that this package shares with the programs.
const (
	icmpv6        = bpf.ICMPv6
	arpSender     = bpf.ARPSender
	ipv4Size      = bpf.IPv4Size
	ipv6Next      = bpf.IPv6Next
	ipv6Size      = bpf.IPv6Size
	ndSize        = bpf.NDSize
	ndTarget      = bpf.NDTarget
	tcpSize       = bpf.TCPSize
	advertisement = bpf.Advertisement
	solicitation  = bpf.Solicitation
)

// forPrograms returns the part of cfg that becomes code.
func forPrograms(cfg Config) bpf.Config {
	c := bpf.Config{Addresses: addresses(cfg), NoForward: cfg.NoForward, Quiet: cfg.Quiet}
	if r := cfg.Relay; r != nil {
		c.Relay = &bpf.Relay{Own: r.Own, Direct: r.Direct, Valid: r.Valid, Tunnel: r.tunnelIndex()}
	}
	return c
}

// addresses returns the VIPs of cfg without their prefix lengths.
func addresses(cfg Config) []netip.Addr {
	var addrs []netip.Addr
	for _, a := range cfg.Addresses {
		addrs = append(addrs, a.Prefix.Addr())
	}
	return addrs
}

// among returns a set membership test for addrs.
func among(addrs []netip.Addr) func(netip.Addr) bool {
	known := make(map[netip.Addr]bool, len(addrs))
	for _, a := range addrs {
		known[a] = true
	}
	return func(a netip.Addr) bool { return known[a] }
}
