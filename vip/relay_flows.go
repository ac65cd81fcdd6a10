package vip

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/bpf"
)

// The sizes of the relay's tables of flows, see package bpf.
const (
	maxFlows = 1 << 16 // the kernel evicts the least recently used
	maxOpen  = 1 << 18 // takes memory only for the connections that it has
)

// relayTables are the BPF maps of a relay.
type relayTables struct {
	peers *ebpf.Map // member's IPv4 address → time of its last keepalive reply
	open  *ebpf.Map // established TCP connection → [bpf.FlowValue]
	flows *ebpf.Map // any other flow → [bpf.FlowValue]
}

func newRelayTables() (t relayTables, err error) {
	create := func(spec ebpf.MapSpec) (table *ebpf.Map) {
		if err == nil {
			if table, err = ebpf.NewMap(&spec); err != nil {
				err = fmt.Errorf("create the table %s: %w", spec.Name, err)
			}
		}
		return table
	}
	t.peers = create(ebpf.MapSpec{Name: "vipd_peers", Type: ebpf.Hash, KeySize: 4, ValueSize: 8, MaxEntries: 64})
	t.open = create(ebpf.MapSpec{Name: "vipd_open", Type: ebpf.Hash, KeySize: bpf.FlowSize, ValueSize: 8, MaxEntries: maxOpen, Flags: unix.BPF_F_NO_PREALLOC})
	t.flows = create(ebpf.MapSpec{Name: "vipd_flows", Type: ebpf.LRUHash, KeySize: bpf.FlowSize, ValueSize: 8, MaxEntries: maxFlows})
	if err != nil {
		t.close()
	}
	return t, err
}

func (t relayTables) close() {
	// close(2) of a bpf descriptor has nothing to report.
	_ = t.peers.Close()
	_ = t.open.Close()
	_ = t.flows.Close()
}

// RelayUsage describes the relay's table of established TCP connections.
type RelayUsage struct {
	Connections, Limit int
	// Overflows counts the packets whose connection did not fit. Other flows can then displace that connection.
	Overflows uint64
}

// Usage only reads the shared page.
func (r *Relay) Usage() RelayUsage {
	return RelayUsage{max(0, int(r.page.Open.Load())), int(r.open.MaxEntries()), uint64(r.page.Overflows.Load())}
}

// Sweep removes the connections that have ended unseen, as by a timeout or a move of the VIPs. It keeps those that
// [Binder.Connections] lists, however long they have been idle.
func (r *Relay) Sweep(b *Binder) error {
	r.mu.Lock()
	table, err := r.open.Clone() // the relay may be closed meanwhile
	r.mu.Unlock()
	if err != nil {
		return fmt.Errorf("open the relay's connections: %w", err)
	}
	defer table.Close()
	ended, err := keysOf(table) // first, since a connection that begins later is missing from one of the lists
	if err != nil {
		return fmt.Errorf("read the relay's connections: %w", err)
	}
	live, err := b.Connections()
	if err != nil {
		return err
	}
	for _, c := range live {
		delete(ended, flowOf(c))
	}
	for key := range ended {
		if err := table.Delete(key[:]); err == nil {
			r.page.Open.Add(-1)
		} else if !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("remove a connection from the relay: %w", err)
		}
	}
	return nil
}

func keysOf(table *ebpf.Map) (map[[bpf.FlowSize]byte]bool, error) {
	const batch = 4096
	all := make(map[[bpf.FlowSize]byte]bool)
	keys := make([][bpf.FlowSize]byte, batch)
	values := make([]uint64, batch)
	cursor := new(ebpf.MapBatchCursor)
	for {
		n, err := table.BatchLookup(cursor, keys, values, nil)
		for _, key := range keys[:n] {
			all[key] = true
		}
		if errors.Is(err, ebpf.ErrKeyNotExist) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
	}
}
