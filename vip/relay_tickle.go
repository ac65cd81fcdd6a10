package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/bpf"
)

// Tickle is [Binder.Tickle] for connections that may enter by any member. A load balancer may
// accept an answer only from the host to which it sends the connection, and a new holder does not
// know that host. So each client is tickled from this host and then through each member. All these
// packets pass the gate.
func (r *Relay) Tickle(b *Binder, connections []Connection) error {
	problems := []error{b.Tickle(connections)}
	r.mu.Lock()
	members := r.members
	idle := r.broken != nil || r.settings.Direct
	r.mu.Unlock()
	if idle {
		return problems[0]
	}
	for _, member := range members {
		if err := r.steer(connections, member); err != nil {
			return fmt.Errorf("tickle clients through %s: %w", member, err)
		}
		problems = append(problems, b.Tickle(connections))
	}
	return errors.Join(problems...)
}

// steer sends the packets of ended connections through a member. It does not affect a client that has since
// reconnected from the same port.
func (r *Relay) steer(connections []Connection, member netip.Addr) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range connections {
		if err := r.flows.Put(flowOf(c), bpf.FlowValue{Member: tunnelAddress(member), Closed: 1}); err != nil {
			return err
		}
	}
	return nil
}

// flowOf returns the key of a TCP connection in the table of flows.
func flowOf(c Connection) (key [bpf.FlowSize]byte) {
	client := c.Client.Addr().As16()
	floating := c.Address.Addr().As16()
	copy(key[bpf.FlowClient:], client[:])
	copy(key[bpf.FlowFloating:], floating[:])
	binary.BigEndian.PutUint16(key[bpf.FlowPorts:], c.Client.Port())
	binary.BigEndian.PutUint16(key[bpf.FlowPorts+2:], c.Address.Port())
	binary.NativeEndian.PutUint32(key[bpf.FlowProtocol:], unix.IPPROTO_TCP)
	return key
}
