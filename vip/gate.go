package vip

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

// This file has the gate, which enforces the lease in the kernel. A daemon that is killed or frozen cannot remove its
// VIPs, so the kernel must stop using them by itself when the lease ends. To arm a gate is to install it, closed. The
// caller must serialize Check, Change and Close, but any goroutine may move the deadline.

// Gate blocks all traffic of the VIPs unless now < deadline, in this host's
// CLOCK_BOOTTIME nanoseconds.
//
// The gate consists of an ingress and an egress BPF program on every interface in the network namespace, including lo.
// Each is the interface's first tcx program, or a tc filter before Linux 6.6. The kernel runs it for every packet, and
// it decides from the packet, the clock, the routing table and the deadline, which is in a page of memory shared with
// this process. Before the deadline, the gate is open and passes everything (but see Config.Quiet and StopAdmitting).
// From the deadline on, it is closed and drops:
//
//   - incoming IPv4 and IPv6 packets to a VIP that the kernel would not
//     forward;
//   - whatever this host sends as a VIP: IPv4 and IPv6 packets from it, ARP
//     with it as the sender, and IPv6 neighbour advertisements for it.
//
// The gate needs no running process. The deadline is absolute, and the kernel keeps the programs and the deadline even
// if this process is stopped, hangs or is killed. Only SetDeadline moves the deadline.
//
// The same link-local IPv6 address on another interface of this host is a
// different address, and passes there.
//
// Everything else always passes. This host can therefore be a client of a VIP
// that another host holds, and so can its guests and containers (program.go),
// unless Config.NoForward is set.
//
// The network stack receives each packet from an interface that has removed its
// own encapsulation. The gate therefore sees a packet from a VLAN, bridge, bond
// or tunnel as a plain packet on that interface at the latest. The exception is
// a frame with two nested priority tags (VLAN 0), whose inner tag the kernel
// removes only after the programs have run; the closed gate drops such a frame.
// Every fragment carries the IP addresses.
//
// Not covered:
//   - traffic that bypasses the network stack: XDP, AF_XDP, hardware
//     forwarding, and packet sockets that bypass the hook (PACKET_QDISC_BYPASS)
//     or give a wrong protocol;
//   - a request that reaches a VIP by source routing (IPv4 LSRR, IPv6 segment
//     routing) through another address of this host, where sysctl allows that;
//     no reply leaves;
//   - a request from behind this host that the firewall redirects to a local
//     service (DNAT, TPROXY), unless Config.NoForward is set; no reply leaves;
//   - a reply inside an IPsec policy tunnel; no request for such a reply comes
//     in;
//   - a new interface, or a program that another process attaches before the
//     gate, while nobody calls Check; the lifetime that Binder gives the
//     VIPs ends that;
//   - ARP with hardware addresses that are not 6 bytes long, as on InfiniBand;
//     IP itself is covered there;
//   - a packet that passed in time and then waited in a socket or a device
//     queue.
type Gate struct {
	// cfg is the configuration that pairs were generated from.
	cfg   Config
	log   *zap.Logger
	table *ebpf.Map            // the map that holds the page
	page  *page                // shared with the programs; after Arm it stays mapped until Detach
	pairs [2]programPair       // identical pairs, so that one can be attached in front when a foreign program precedes the other
	tcx   bool                 // the kernel supports tcx; otherwise the first pair is attached as tc filters
	gated map[int]bool         // indexes of the interfaces that have the gate's programs
	order map[int]programOrder // the program order that verifyTCX last approved on each
	relay *Relay               // nil if none is configured

	adopted       bool                 // the programs are still those of the previous process, see [Adopt]
	hasTCX        func() (bool, error) // sets tcx when they are replaced
	lastFullCheck time.Time            // time of the last full check
	zones         []uint64             // copy of the page's zones

	others      map[ebpf.ProgramID]bool // known programs of other vipd instances
	warnedOrder bool                    // the warning about a program in front of the gate was logged
	xdp         map[int]bool            // interfaces whose XDP programs were logged
}

// Arm installs a closed gate for cfg.Addresses on every interface in the
// network namespace and verifies that it works.
//
// Arm first runs the programs on synthetic packets in the kernel, and then attaches them. An earlier run of the same
// cfg.Instance may have left programs, open or closed. They are replaced atomically, or removed after the new ones are
// attached, so an interface is never ungated. Before the replacement, Arm unbinds the VIPs that the old programs gate
// and cfg lacks. If a VIP cannot be unbound, Arm fails and the old programs stay.
//
// Arm needs Linux 5.8, CAP_BPF and CAP_NET_ADMIN; the error says what is
// missing. After an error, interfaces that already have the new programs stay
// gated and closed until Clear removes them. The Gate logs interference by
// other programs.
func Arm(cfg Config, log *zap.Logger) (*Gate, error) {
	return arm(cfg, log, hasTCX)
}

func arm(cfg Config, log *zap.Logger, hasTCX func() (bool, error)) (*Gate, error) {
	if len(cfg.Addresses) == 0 {
		return nil, errors.New("arm gate: there are no addresses")
	}
	g, err := load(cfg, log)
	if err != nil {
		return nil, fmt.Errorf("arm gate: %w", explainBPF(err))
	}
	if g.tcx, err = hasTCX(); err == nil {
		err = g.arm()
	}
	if err != nil {
		g.discard()
		return nil, fmt.Errorf("arm gate: %w", err)
	}
	if g.relay == nil {
		if err := clearRelay(cfg.Instance); err != nil {
			log.Warn("what an earlier run left of its relay can't be removed", zap.Error(err))
		}
	}
	return g, nil
}

// Relay returns the relay; nil if none is configured.
func (g *Gate) Relay() *Relay { return g.relay }

// arm tests the loaded programs, and attaches them in the place of an earlier run's.
func (g *Gate) arm() error {
	// The test comes first, so that programs which do not work on this kernel never replace an earlier run's gate.
	if err := g.selfTest(); err != nil {
		return err
	}
	if g.relay != nil { // before the gate, so that the holder has replied by the time it is attached
		g.relay.check()
		g.relay.loadState()
	}
	earlier, err := filtersOf(g.cfg.Instance)
	if err != nil {
		return err
	}
	// A VIP that only the old programs cover would be without a gate once those are replaced.
	if err := unbindOthers(g.cfg, earlier); err != nil {
		return err
	}
	if g.tcx {
		return g.replace(earlier)
	}
	return g.Check()
}

// SetDeadline opens the gate until boottime, in CLOCK_BOOTTIME nanoseconds. A
// time in the past, or 0, closes it. The change applies from the next packet
// on. SetDeadline is a single atomic store: it neither blocks nor fails, and
// may be called from any goroutine, even after Close.
func (g *Gate) SetDeadline(boottime int64) { g.page.Deadline.Store(boottime) }

// Deadline returns the current deadline from the page that the kernel reads. It
// neither blocks nor fails.
func (g *Gate) Deadline() int64 { return g.page.Deadline.Load() }

// Dropped returns how many packets the gate has dropped since Arm, as the kernel counts them. It
// neither blocks nor fails.
func (g *Gate) Dropped() uint64 { return g.page.Dropped.Load() }

// StopAdmitting blocks new TCP connections to the VIPs while the gate is open.
// Existing ones continue. A client retransmits its SYN after a second, by which
// time another host may have the VIPs. Like SetDeadline, it is a single atomic
// store.
func (g *Gate) StopAdmitting() { g.page.NoNew.Store(1) }

// Admit allows new TCP connections again.
func (g *Gate) Admit() { g.page.NoNew.Store(0) }

// Close closes the gate and drops this process's references to the programs. In the kernel the
// programs stay until Arm replaces or Clear removes them. After Close, only SetDeadline,
// Deadline and Dropped may be called.
func (g *Gate) Close() {
	// The programs stay attached after their descriptors are closed, and would pass packets until the last deadline.
	g.SetDeadline(0)
	closePairs(g.pairs)
	if g.relay != nil {
		g.relay.close()
	}
	_ = g.table.Close() // close(2) of a bpf descriptor has nothing to report
}

// Detach is like Close, for a process that keeps running. It also drops the
// mapping of the deadline, which would keep the gate's map alive until the
// process exits. The closed gate stays in the kernel. SetDeadline, Deadline and
// Dropped remain safe to call, but no longer reach it.
func (g *Gate) Detach() {
	// The gate is closed first, since the deadline is out of reach without the mapping.
	g.Close()
	g.page.detach()
}

// discard closes a gate that was never returned to a caller.
func (g *Gate) discard() {
	g.Close()
	g.page.unmap()
}

// Boottime reads CLOCK_BOOTTIME, the gate's clock, in nanoseconds. The call
// never blocks, so it uses a raw system call: notifying Go's scheduler would
// wake another thread in an idle process.
func Boottime() int64 {
	var now unix.Timespec
	if _, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME,
		uintptr(unsafe.Pointer(&now)), 0); err != 0 { //nolint:gosec // the kernel writes to now
		panic(err) // clock_gettime(2) fails only for a clock that the kernel lacks
	}
	return now.Nano()
}
