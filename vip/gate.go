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

// Gate keeps the floating addresses silent unless now < deadline, in CLOCK_BOOTTIME nanoseconds of
// this host.
//
// A Gate consists of two BPF programs, for ingress and egress, on every link in the network
// namespace, lo included. Each is the first tcx program of the link, or a tc filter if the kernel
// is older than Linux 6.6. The kernel runs the program for every packet. The program decides by the
// packet, the clock, the kernel's routes and the deadline. The deadline lies in a page of memory
// that this process shares with the kernel. Before the deadline, the gate is open and passes
// everything (but see Config.Quiet and StopAdmitting). From the deadline on, the gate is closed and
// drops
//
//   - what comes in for a floating address and for this host: IPv4 and IPv6 packets to the address
//     that the kernel would not forward;
//   - what this host sends as a floating address: IPv4 and IPv6 packets from the address, ARP with
//     the address as the sender, and IPv6 neighbour advertisements for the address.
//
// No process has to run for that. The deadline is an absolute instant, and the kernel keeps program
// and deadline with the link, whether this process is stopped, hangs or is killed. Only SetDeadline
// moves the deadline.
//
// A link-local IPv6 address that this host has for itself on another link is another address, and passes there.
//
// The gate always passes everything else. So this host can be a client of the address while another
// host holds the address, and so can the guests and containers behind this host (program.go). With
// Config.NoForward, the guests and containers can't.
//
// The network stack gets every packet from a link, after that link has removed its own
// encapsulation. So the gate sees a packet from a VLAN, bridge, bond or tunnel as a plain packet on
// the link of that name at the latest. The exception is a frame with a priority tag (VLAN 0) inside
// another priority tag: the kernel removes the inner tag only after the programs have run. The
// closed gate drops such a frame. Every fragment carries the addresses.
//
// Not covered:
//   - what bypasses the network stack: XDP, AF_XDP, hardware that forwards by itself, packet
//     sockets that bypass the hook (PACKET_QDISC_BYPASS) or give a wrong protocol;
//   - a request that reaches the address by source routing (IPv4 LSRR, IPv6 segment routing)
//     through another address of this host, where sysctl allows that; no answer leaves;
//   - a request from behind this host that the firewall translates or redirects to a local service
//     (DNAT, TPROXY), unless Config.NoForward is set; no answer leaves;
//   - an answer inside an IPsec policy tunnel; no request for such an answer comes in;
//   - a new link, or a program that another process attaches before the gate, while nobody calls
//     Check; the short lifetime that Binder gives the addresses ends that;
//   - ARP with other than 6-byte hardware addresses, as on InfiniBand; IP itself is covered there;
//   - a packet that passed in time and then waited, in a socket or in the queue of a device.
type Gate struct {
	cfg   Config
	log   *zap.Logger
	table *ebpf.Map     // has the page
	page  *page         // shared with the programs; after Arm it stays mapped until Detach
	twins [2]twin       // alike: if a program gets before the twin on a link, the other twin goes in front
	tcx   bool          // the kernel knows tcx; otherwise the first twin is attached as tc filters
	gated map[int]bool  // indexes of the links that have the gate's programs
	order map[int]sides // what verifyTCX has found in order on these links
	relay *Relay        // nil if none is configured

	looked time.Time // the last look at all links
	zones  []uint64  // as the page has them

	others map[ebpf.ProgramID]bool // the programs of other vipds that the gate has met
	said   bool                    // the log says that another program got before the gate
	xdp    map[int]bool            // the links with XDP programs that the log names
}

// Arm closes the gate around cfg.Addresses on every link of the network namespace and proves that
// the gate works.
//
// Arm first runs the programs on made-up packets in the kernel, then attaches the programs. An
// earlier run of the same cfg.Instance may have left programs, open or closed. Arm removes the old
// programs only when the new programs are attached, so a link is never without a program. Before
// that, Arm removes from all links the addresses that the old programs gate and cfg does not have.
// If such an address can't be removed, Arm fails and the old programs stay.
//
// Arm needs Linux 5.8, CAP_BPF and CAP_NET_ADMIN; the error says what is missing. After an error,
// the links that already have the new programs stay gated and closed; Clear removes the programs.
// The Gate writes to log what other programs do near the gate.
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

func (g *Gate) arm() error {
	if err := g.selfTest(); err != nil {
		return err
	}
	if g.relay != nil { // before the gate: the answer of the holder is there when the gate is
		g.relay.check()
		g.relay.recall()
	}
	earlier, err := filtersOf(g.cfg.Instance)
	if err != nil {
		return err
	}
	if err := unbindOthers(g.cfg, earlier); err != nil {
		return err
	}
	if g.tcx {
		return g.replace(earlier)
	}
	return g.Check()
}

// SetDeadline opens the gate until the instant boottime, in CLOCK_BOOTTIME nanoseconds. A past
// instant closes the gate, and so does 0. The kernel obeys from the next packet on. SetDeadline is
// one atomic store: it neither blocks nor fails, and may be called from any goroutine, also after
// Close.
func (g *Gate) SetDeadline(boottime int64) { g.page.deadline.Store(boottime) }

// Deadline returns the instant that was last set, from the page that the kernel reads. It neither
// blocks nor fails.
func (g *Gate) Deadline() int64 { return g.page.deadline.Load() }

// Dropped returns how many packets the gate has dropped since Arm, as the kernel counts them. It
// neither blocks nor fails.
func (g *Gate) Dropped() uint64 { return g.page.dropped.Load() }

// StopAdmitting lets no new TCP connection to the addresses in, although the gate is open.
// Connections that are there go on. The system of a client sends the first packet again after a
// second, and by then another host may have the addresses. Like SetDeadline, StopAdmitting is one
// atomic store.
func (g *Gate) StopAdmitting() { g.page.noNew.Store(1) }

// Admit lets new TCP connections in again.
func (g *Gate) Admit() { g.page.noNew.Store(0) }

// Close closes the gate and drops this process's references to the programs. In the kernel the
// programs stay until Arm replaces or Clear removes them. After Close, only SetDeadline,
// Deadline and Dropped may be called.
func (g *Gate) Close() {
	g.SetDeadline(0)
	closeTwins(g.twins)
	if g.relay != nil {
		g.relay.close()
	}
	_ = g.table.Close() // close(2) of a bpf descriptor has nothing to report
}

// Detach is Close for a process that runs on: it also drops the mapping of the deadline, which would keep
// the gate's map alive until the process ends. The closed gate stays in the kernel. SetDeadline, Deadline and
// Dropped remain safe to call, but no longer reach it.
func (g *Gate) Detach() {
	g.Close()
	g.page.detach()
}

// discard is Close for a gate that no caller has got.
func (g *Gate) discard() {
	g.Close()
	g.page.unmap()
}

// Boottime reads CLOCK_BOOTTIME, the clock of the gate, in nanoseconds. This call never blocks, so Go's
// scheduler need not know of it: to tell the scheduler wakes another thread in an idle process.
func Boottime() int64 {
	var now unix.Timespec
	if _, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&now)), 0); err != 0 { //nolint:gosec // the kernel writes to now
		panic(err) // clock_gettime(2) fails only for a clock that the kernel lacks
	}
	return now.Nano()
}
