package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/cilium/ebpf"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip/bpf"
)

// RelayConfig configures how hosts forward packets for the VIPs to the holder.
type RelayConfig struct {
	// Own is this host's IPv4 node address, the tunnel endpoint. The interface
	// that has it, the uplink, must be Ethernet.
	Own netip.Addr
	// Port is the UDP port of the tunnels, the same on all hosts.
	Port uint16
	// Direct enables direct server return: the holder replies to all clients
	// itself. Without it, a reply leaves through the host that received the
	// client's packets, as some load balancers require.
	Direct bool
	// Valid is how long a keepalive from the holder stays valid.
	Valid time.Duration
	// Memory is a file that saves the members and the key for the daemon's next
	// run, so that a new gate relays from the start. It is optional, and should
	// not survive a reboot.
	Memory string
	// Owner is the instance named in the tunnel interface's alias; empty means
	// [Config].Instance. Gates in one process with the same Owner and Port share
	// the interface. Their keys must differ.
	Owner string
}

// tunnelIndex returns the tunnel interface's index, above those that the kernel
// assigns.
func (c *RelayConfig) tunnelIndex() int { return 1<<24 + int(c.Port) }

// Relay lets any host accept traffic for the VIPs: a host without the lease
// tunnels it to the holder instead of dropping it.
//
// The tunnel is a VXLAN interface (RFC 7348) driven by three BPF programs
// (relay_program.go). A relayed packet enters the holder as if it had arrived
// on the uplink, and passes the gate there like any other. The relay itself
// never delivers a packet, so one that is wrong about the holder can only lose
// packets. No packet is relayed twice.
//
// The holder sends keepalives ("greetings") to all members through the tunnel,
// see [Relay.Greet]. A member's kernel records and answers them, even while its
// daemon is dead or hung. A keepalive is valid for RelayConfig.Valid.
//
// Only packets from a member's address with the current key are accepted. The
// key is in cleartext in each packet, so anyone who can spoof a member can also
// read it. An accepted packet can do no more than reach the service or leave as
// a reply.
type Relay struct {
	settings RelayConfig
	log      *zap.Logger
	page     *page
	relayTables

	mu       sync.Mutex
	cfg      Config // its Relay points to settings, where only Valid changes, under mu
	programs bpf.RelayPrograms
	loaded   [3]*ebpf.Program // by place
	socket   *net.UDPConn     // nil until this host has its node address
	members  []netip.Addr     // excluding this host
	broken   error
}

// newRelay creates the BPF maps. [Relay.check] does the rest.
func newRelay(g *Gate) (*Relay, error) {
	tables, err := newRelayTables()
	if err != nil {
		return nil, err
	}
	g.page.Open.Store(0) // an adopted page may have counted for another table
	return relayWith(g, tables), nil
}

func relayWith(g *Gate, t relayTables) *Relay {
	return &Relay{
		settings: *g.cfg.Relay, cfg: g.cfg, log: g.log, page: g.page, relayTables: t,
		programs: bpf.RelayPrograms{Config: forPrograms(g.cfg), Page: g.table.FD(), Peers: t.peers.FD(), Open: t.open.FD(), Flows: t.flows.FD()},
	}
}

// check ensures that the relay is set up in the kernel. It logs each distinct
// failure once, and the next call retries.
func (r *Relay) check() {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.restore()
	if text := fmt.Sprint(err); err != nil && (r.broken == nil || text != r.broken.Error()) {
		r.log.Error("this host can't relay packets to the holder", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	r.broken = err
}

// change switches the relay to the VIPs of cfg. The members, key and flows are
// kept.
func (r *Relay) change(cfg Config) {
	r.mu.Lock()
	r.programs.Config = forPrograms(cfg)
	r.settings.Valid = cfg.Relay.Valid
	r.cfg = cfg
	r.programs.Uplink = 0 // makes [Relay.restore] reload the programs
	r.mu.Unlock()
	r.check()
}

// Broken returns why the relay does not work, or nil if it does or only lacks a
// holder.
func (r *Relay) Broken() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.broken
}

// listen opens the socket for keepalives.
func (r *Relay) listen() error {
	if r.socket != nil {
		return nil
	}
	socket, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(r.settings.Own, 0)))
	if err != nil {
		return fmt.Errorf("greet the members: %w", err)
	}
	if err := disableFragmentation(socket); err != nil {
		return errors.Join(fmt.Errorf("disable fragmentation of keepalives: %w", err), socket.Close())
	}
	r.socket = socket
	return nil
}

// disableFragmentation disables fragmentation of a socket's datagrams, locally and
// along the path.
func disableFragmentation(socket *net.UDPConn) error {
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	var problem error
	err = raw.Control(func(fd uintptr) {
		problem = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_DO)
	})
	return errors.Join(err, problem)
}

// errRelayClosed means that the relay's gate was closed. Its file descriptors
// may have been reused.
var errRelayClosed = errors.New("the relay is closed")

// close releases this process's handles. The programs and the tunnel interface
// stay in the kernel.
func (r *Relay) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	// The mark keeps later calls away from the descriptors, whose numbers may be reused.
	r.broken = errRelayClosed
	for _, p := range r.loaded {
		_ = p.Close() // close(2) of a bpf descriptor has nothing to report
	}
	r.relayTables.close()
	if r.socket != nil {
		_ = r.socket.Close()
	}
}

// SetMembers sets the other members' IPv4 node addresses and the tunnel key,
// which must not be 0. The previous key stays valid until the next change. It
// also asks the members who holds, which the holder's kernel answers, so a new
// relay need not wait for the next keepalive. It costs a few system calls per
// member.
func (r *Relay) SetMembers(members []netip.Addr, key uint32) error {
	err := r.noteMembers(members, key)
	if err == nil {
		r.saveState(members, key)
	}
	return err
}

func (r *Relay) noteMembers(members []netip.Addr, key uint32) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(r.broken, errRelayClosed) {
		return r.broken
	}
	key &= 1<<24 - 1 // the size of a VXLAN network identifier
	if before := r.page.Keys[0].Load(); before != key {
		if before == 0 {
			before = key
		}
		// The old key is saved before it is replaced. The programs read both keys at any time, and would otherwise drop
		// a packet with the old key in between.
		r.page.Keys[1].Store(before)
		r.page.Keys[0].Store(key)
	}
	for _, m := range r.members {
		if slices.Contains(members, m) {
			continue
		}
		if err := r.peers.Delete(tunnelAddress(m)); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("forget member %s: %w", m, err)
		}
	}
	r.members = slices.Clone(members)
	for _, m := range members {
		if err := r.peers.Update(tunnelAddress(m), uint64(0), ebpf.UpdateNoExist); err != nil && !errors.Is(err, ebpf.ErrKeyExist) {
			return fmt.Errorf("note member %s: %w", m, err)
		}
	}
	// The question comes last, since the programs accept an answer only from a listed member and with a valid key.
	if r.broken == nil {
		_ = r.sendKeepalives(0, func(netip.Addr) uint32 { return bpf.KeepaliveQuery }) // a holder that is missed now sends a keepalive later
	}
	return nil
}

// tunnelAddress converts an IPv4 address to the format of struct bpf_tunnel_key.
func tunnelAddress(a netip.Addr) uint32 {
	b := a.As4()
	return binary.BigEndian.Uint32(b[:])
}

// Greet sends a keepalive that tells all members that this host holds in term.
// The holder calls it on acquiring the lease, and then several times per
// RelayConfig.Valid. Keepalives are padded to the tunnel's largest packet, so a
// path that drops large packets does not count as working.
func (r *Relay) Greet(term uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.broken != nil {
		return nil // [Relay.check] has logged it
	}
	r.page.Held.Store(term)
	err := r.sendKeepalives(term, func(m netip.Addr) uint32 {
		var answered int64
		if err := r.peers.Lookup(tunnelAddress(m), &answered); err == nil && answered > 0 && Boottime()-answered < r.settings.Valid.Nanoseconds() {
			return bpf.KeepaliveConfirmed
		}
		return bpf.KeepaliveHolder
	})
	if err != nil {
		return fmt.Errorf("greet the members: %w", err)
	}
	return nil
}

// sendKeepalives sends each member a keepalive of the type that kind returns for it.
func (r *Relay) sendKeepalives(term uint64, kind func(member netip.Addr) uint32) error {
	var problems []error
	for _, m := range r.members {
		_, err := r.socket.WriteToUDPAddrPort(r.keepalive(kind(m), term), netip.AddrPortFrom(m, r.settings.Port))
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}

// keepalive returns a keepalive: a VXLAN header (RFC 7348 §5) and the inner
// frame.
func (r *Relay) keepalive(kind uint32, term uint64) []byte {
	b := make([]byte, 0, r.programs.MTU)
	b = binary.BigEndian.AppendUint32(b, 1<<27) // the VNI is valid
	b = binary.BigEndian.AppendUint32(b, r.page.Keys[0].Load()<<8)
	b = append(b, 2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2) // arbitrary MAC addresses
	b = binary.BigEndian.AppendUint16(b, bpf.KeepaliveEtherType)
	b = binary.BigEndian.AppendUint32(b, kind)
	b = binary.BigEndian.AppendUint32(b, 0)
	b = binary.BigEndian.AppendUint64(b, term)
	return b[:r.programs.MTU-28] // the MTU minus the IPv4 and UDP headers
}

// Holder returns the member that the kernel currently relays to, if the round
// trip is known to work. For RelayConfig.Valid after a failover, that knowledge
// may refer to the previous holder. It only reads the clock and the shared
// page.
func (r *Relay) Holder() (netip.Addr, bool) {
	if Boottime() >= r.page.Proven.Load() {
		return netip.Addr{}, false
	}
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, r.page.Holder.Load()))), true
}
