package vip

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/cilium/ebpf"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

// This file passes a gate from one process to the next in `vipd restart`. The gate's programs stay attached, and read
// their deadline from a map. The new process inherits the descriptor of that map, so it can move the deadline at once,
// and replaces the programs with its own later.

// The names of a gate's descriptors. Change the number whenever the layout or the meaning of the map changes: a
// process must not adopt what it would misread.
const (
	filePage  = "page.1"
	filePeers = "peers.1"
	fileFlows = "flows.2"
	fileOpen  = "open.1"
)

// Descriptors returns the maps that [Adopt] needs, by name. They are valid until the gate is closed.
func (g *Gate) Descriptors() map[string]int {
	all := map[string]int{filePage: g.table.FD()}
	if g.relay != nil {
		all[filePeers] = g.relay.peers.FD()
		all[fileOpen] = g.relay.open.FD()
		all[fileFlows] = g.relay.flows.FD()
	}
	return all
}

// ErrNotInherited is returned by [Adopt] if the previous process has passed on no gate that this one can use.
var ErrNotInherited = errors.New("no gate was inherited")

// Adopt continues the gate of the process that this one has replaced, which must be for the same addresses. take
// returns the descriptor of a name in [Gate.Descriptors], which then belongs to the gate, or -1.
//
// The deadline stays as it is, and SetDeadline moves the deadline for the programs of that process too (Rule
// "restart"). Adopt only maps the deadline into memory: the first Check or Change replaces the programs, which can take
// longer than a lease. Like Change, Adopt does not test the programs, so call [Try] first.
func Adopt(cfg Config, take func(name string) int, log *zap.Logger) (*Gate, error) {
	table, err := inheritedMap(take(filePage))
	if err != nil {
		return nil, err
	}
	page, err := mapPage(table)
	if err != nil {
		return nil, err
	}
	g := &Gate{
		cfg: cfg, log: log, table: table, page: page, adopted: true, hasTCX: hasTCX,
		gated: make(map[int]bool), order: make(map[int]programOrder), zones: []uint64{0}, // unlike any real zones
	}
	if cfg.Relay != nil {
		if err := g.adoptRelay(take); err != nil {
			g.discard()
			return nil, err
		}
	}
	return g, nil
}

// inheritedMap opens a map by its descriptor, which is -1 if none was passed on.
func inheritedMap(fd int) (*ebpf.Map, error) {
	if fd < 0 {
		return nil, ErrNotInherited
	}
	m, err := ebpf.NewMapFromFD(fd)
	if err != nil {
		return nil, fmt.Errorf("open an inherited map: %w", err)
	}
	return m, nil
}

// mapPage maps the value of table into memory. It closes table on error.
func mapPage(table *ebpf.Map) (*page, error) {
	if table.ValueSize() != uint32(unsafe.Sizeof(page{})) {
		return nil, errors.Join(ErrNotInherited, table.Close())
	}
	memory, err := unix.Mmap(table.FD(), 0, unix.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("map the deadline into memory: %w", err), table.Close())
	}
	return (*page)(unsafe.Pointer(&memory[0])), nil //nolint:gosec // aligned to a page
}

// adoptRelay keeps the members and the flows, so that replies still leave through the right host. The relay can
// send keepalives at once.
func (g *Gate) adoptRelay(take func(name string) int) (err error) {
	peers, noPeers := inheritedMap(take(filePeers))
	flows, noFlows := inheritedMap(take(fileFlows))
	open, noOpen := inheritedMap(take(fileOpen))
	if tables := (relayTables{peers: peers, open: open, flows: flows}); errors.Join(noPeers, noFlows, noOpen) != nil {
		tables.close()
		if g.relay, err = newRelay(g); err != nil {
			return err
		}
	} else {
		g.relay = relayWith(g, tables)
	}
	r := g.relay
	uplink, err := uplinkOf(r.settings.Own)
	r.broken = err
	if err == nil {
		r.programs.MTU = uplink.Attrs().MTU
		r.broken = r.listen()
	}
	r.loadState()
	return nil
}

// replaceAdopted replaces the programs of the previous process, without a gap.
func (g *Gate) replaceAdopted() error {
	var err error
	if g.tcx, err = g.hasTCX(); err != nil { // not in Adopt, since it waits while any program changes an interface
		return fmt.Errorf("take over the gate: %w", err)
	}
	pairs, err := loadPairs(g.cfg, g.table.FD())
	if err != nil {
		closePairs(pairs)
		return fmt.Errorf("take over the gate: %w", explainBPF(err))
	}
	// Up to here a failure has changed nothing, and the next call tries again. The flag is cleared before the exchange,
	// whose Check would otherwise call this method again.
	g.adopted = false
	if g.relay == nil {
		if err := clearRelay(g.cfg.Instance); err != nil {
			g.log.Warn("cannot remove the relay of the previous process", zap.Error(err))
		}
	}
	return g.exchange(g.cfg, pairs)
}
