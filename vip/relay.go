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

	"github.com/vipd/vipd/hint"
)

// RelayConfig says how hosts pass packets for the floating addresses on to the holder.
type RelayConfig struct {
	// Own is the fixed IPv4 address of this host, at which the tunnels of the others end. The link
	// with this address, the uplink, must be an Ethernet link.
	Own netip.Addr
	// Port is the UDP port of the tunnels, the same on all hosts.
	Port uint16
	// Direct makes the holder answer all clients itself. Without Direct, an answer leaves by the
	// host where the client's packets came in, as some load balancers need.
	Direct bool
	// Valid is how long a greeting of the holder counts.
	Valid time.Duration
	// Memory is a file in which the relay keeps members and key for the next run of the daemon, so
	// that a new gate relays from its first moment; empty: none. It should not outlive a reboot.
	Memory string
	// Owner is the instance after which the link of the tunnel is named; empty for [Config].Instance. Gates in one
	// process with the same Owner and Port share the link. Their keys must differ.
	Owner string
}

// tunnelIndex returns the index of the tunnel's link, beyond those that the kernel gives by itself.
func (c *RelayConfig) tunnelIndex() int { return 1<<24 + int(c.Port) }

// Relay makes each host an entrance: what arrives for a floating address on a host without the
// lease goes through a tunnel to the holder, instead of being dropped.
//
// The tunnel is a VXLAN link (RFC 7348) whose packets three BPF programs write and read
// (relay_program.go). A relayed packet enters the holder as if it had come in on the uplink, and
// passes the gate there like any other packet. So a relay never delivers a packet, and a relay that
// is wrong about the holder loses packets and does no other harm. A relayed packet is never relayed
// again.
//
// The holder greets all members through the tunnel ([Relay.Greet]). The kernel of a member notes
// the greeting and answers, even while the daemon there is dead or hangs. A greeting counts for
// RelayConfig.Valid.
//
// Only packets from the address of a member, with the current key, are taken. The key is in plain
// text in each packet: who can send packets as a member can also read the key. A packet that is
// taken can do no more than reach the service, or leave as an answer.
type Relay struct {
	settings RelayConfig
	log      *zap.Logger
	page     *page
	peers    *ebpf.Map // IPv4 address of a member → when the member answered last
	flows    *ebpf.Map // flow → the member by which the flow came in; 0 for this host itself

	mu       sync.Mutex
	cfg      Config // its Relay is settings, of which only Valid changes, under mu
	programs relayPrograms
	loaded   [3]*ebpf.Program // by place
	socket   *net.UDPConn     // nil until this host has its own address
	members  []netip.Addr     // the others
	broken   error
}

const maxFlows = 1 << 16 // the kernel forgets the flow that was used least recently

// newRelay makes the tables. [Relay.check] does the rest.
func newRelay(g *Gate) (*Relay, error) {
	r := &Relay{settings: *g.cfg.Relay, cfg: g.cfg, log: g.log, page: g.page}
	var err error
	if r.peers, err = ebpf.NewMap(&ebpf.MapSpec{Name: "vipd_peers", Type: ebpf.Hash, KeySize: 4, ValueSize: 8, MaxEntries: 64}); err != nil {
		return nil, fmt.Errorf("create the table of members: %w", err)
	}
	if r.flows, err = ebpf.NewMap(&ebpf.MapSpec{Name: "vipd_flows", Type: ebpf.LRUHash, KeySize: flowSize, ValueSize: 4, MaxEntries: maxFlows}); err != nil {
		return nil, errors.Join(fmt.Errorf("create the table of flows: %w", err), r.peers.Close())
	}
	r.programs = relayPrograms{cfg: g.cfg, page: g.table.FD(), peers: r.peers.FD(), flows: r.flows.FD()}
	return r, nil
}

// check makes sure that the kernel relays. It logs why the kernel can't, once for each reason, and
// the next call tries again.
func (r *Relay) check() {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.restore()
	if text := fmt.Sprint(err); err != nil && (r.broken == nil || text != r.broken.Error()) {
		r.log.Error("this host can't pass packets on to the holder", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	r.broken = err
}

// change makes the kernel relay for the addresses of cfg. Members, key and flows stay.
func (r *Relay) change(cfg Config) {
	r.mu.Lock()
	r.cfg, r.programs.cfg, r.settings.Valid = cfg, cfg, cfg.Relay.Valid
	r.programs.uplink = 0 // so that restore loads the programs anew
	r.mu.Unlock()
	r.check()
}

// Broken returns why the kernel does not relay; nil if it does, or would if a holder were known.
func (r *Relay) Broken() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.broken
}

// listen opens the socket for greetings.
func (r *Relay) listen() error {
	if r.socket != nil {
		return nil
	}
	socket, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(r.settings.Own, 0)))
	if err != nil {
		return fmt.Errorf("greet the members: %w", err)
	}
	if err := wholePackets(socket); err != nil {
		return errors.Join(fmt.Errorf("greet the members with whole packets: %w", err), socket.Close())
	}
	r.socket = socket
	return nil
}

// wholePackets forbids the kernel and the network to split the datagrams of a socket.
func wholePackets(socket *net.UDPConn) error {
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

// errRelayClosed is the error of a relay whose gate was closed. Its descriptors may be others' by now.
var errRelayClosed = errors.New("the relay is closed")

// close closes what this process has of the relay. The programs and the link stay in the kernel.
func (r *Relay) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = errRelayClosed
	for _, p := range r.loaded {
		_ = p.Close() // close(2) of a bpf descriptor has nothing to report
	}
	_, _ = r.peers.Close(), r.flows.Close()
	if r.socket != nil {
		_ = r.socket.Close()
	}
}

// SetMembers says which hosts are members, by their fixed IPv4 addresses without this host, and the
// key of the tunnel, which is not 0. The key before counts until the next change. SetMembers also asks
// the members who holds, and the kernel of the holder answers: a new relay need not wait for the next
// greeting. SetMembers costs some system calls for each member.
func (r *Relay) SetMembers(members []netip.Addr, key uint32) error {
	err := r.noteMembers(members, key)
	if err == nil {
		r.remember(members, key)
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
	if before := r.page.keys[0].Load(); before != key {
		if before == 0 {
			before = key
		}
		r.page.keys[1].Store(before)
		r.page.keys[0].Store(key)
	}
	for _, m := range r.members {
		if slices.Contains(members, m) {
			continue
		}
		if err := r.peers.Delete(number(m)); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
			return fmt.Errorf("forget member %s: %w", m, err)
		}
	}
	r.members = slices.Clone(members)
	for _, m := range members {
		if err := r.peers.Update(number(m), uint64(0), ebpf.UpdateNoExist); err != nil && !errors.Is(err, ebpf.ErrKeyExist) {
			return fmt.Errorf("note member %s: %w", m, err)
		}
	}
	if r.broken == nil {
		_ = r.tell(0, func(netip.Addr) uint32 { return asks }) // who is not reached now is heard later
	}
	return nil
}

// number returns an IPv4 address as struct bpf_tunnel_key has addresses.
func number(a netip.Addr) uint32 {
	b := a.As4()
	return binary.BigEndian.Uint32(b[:])
}

// Greet tells all members that this host holds in a term. The holder calls Greet when it gets the
// lease, and then several times within RelayConfig.Valid. A greeting has the size of the largest
// packet that the tunnel carries, so a network that loses large packets does not count as a way.
func (r *Relay) Greet(term uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.broken != nil {
		return nil // check has said so
	}
	r.page.held.Store(term)
	err := r.tell(term, func(m netip.Addr) uint32 {
		var answered int64
		if err := r.peers.Lookup(number(m), &answered); err == nil && answered > 0 && Boottime()-answered < r.settings.Valid.Nanoseconds() {
			return greetsHeard
		}
		return greets
	})
	if err != nil {
		return fmt.Errorf("greet the members: %w", err)
	}
	return nil
}

// tell sends each member a greeting. kind returns the kind of greeting for a member.
func (r *Relay) tell(term uint64, kind func(member netip.Addr) uint32) error {
	var problems []error
	for _, m := range r.members {
		_, err := r.socket.WriteToUDPAddrPort(r.greeting(kind(m), term), netip.AddrPortFrom(m, r.settings.Port))
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}

// greeting returns a VXLAN header (RFC 7348 §5) and the frame behind the header.
func (r *Relay) greeting(kind uint32, term uint64) []byte {
	b := make([]byte, 0, r.programs.mtu)
	b = binary.BigEndian.AppendUint32(b, 1<<27) // the network identifier is valid
	b = binary.BigEndian.AppendUint32(b, r.page.keys[0].Load()<<8)
	b = append(b, 2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2) // any two hosts
	b = binary.BigEndian.AppendUint16(b, greetingType)
	b = binary.BigEndian.AppendUint32(b, kind)
	b = binary.BigEndian.AppendUint32(b, 0)
	b = binary.BigEndian.AppendUint64(b, term)
	return b[:r.programs.mtu-28] // what IPv4 and UDP leave
}

// Holder returns the member to which the kernel passes packets now, if the way there and back is
// known to work. For RelayConfig.Valid after a move, it may be the way to the holder before that is
// known to work. Holder costs no system call.
func (r *Relay) Holder() (netip.Addr, bool) {
	if Boottime() >= r.page.proven.Load() {
		return netip.Addr{}, false
	}
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, r.page.holder.Load()))), true
}
