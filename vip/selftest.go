package vip

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip/bpf"
)

// selfTest runs the programs in the kernel (BPF_PROG_TEST_RUN) on synthetic
// packets for each VIP, before they are attached. It leaves the gate closed and
// the drop counter at zero.
func (g *Gate) selfTest() error {
	defer func() {
		g.SetDeadline(0)
		g.page.Dropped.Store(0)
	}()
	addrs := addresses(g.cfg)
	others := make(map[int]netip.Addr) // one non-VIP address per family
	for _, addr := range addrs {
		if !others[addr.BitLen()].IsValid() {
			others[addr.BitLen()] = foreign(addrs, addr)
		}
		for _, d := range []direction{ingress, egress} {
			if err := g.selfTestAddress(d, addr, others[addr.BitLen()]); err != nil {
				return fmt.Errorf("self-test of the %s program with %s: %w", d, addr, err)
			}
		}
	}
	return nil
}

func (g *Gate) selfTestAddress(d direction, addr, other netip.Addr) error {
	if err := g.expect(d, addr, 0, bpf.Drop); err != nil {
		return err
	}
	if err := g.expect(d, other, 0, bpf.Pass); err != nil {
		return err
	}
	now := Boottime()
	for _, c := range []struct {
		deadline int64
		want     netlink.TcAct
	}{{now + time.Second.Nanoseconds(), bpf.Pass}, {now, bpf.Drop}} {
		if err := g.expect(d, addr, c.deadline, c.want); err != nil {
			return hint.Add(err, "the kernel's boot clock is not this process's: do not run vipd in a time namespace"+
				" with an offset (/proc/self/timens_offsets)")
		}
	}
	return nil
}

func (g *Gate) expect(d direction, addr netip.Addr, deadline int64, want netlink.TcAct) error {
	g.SetDeadline(deadline)
	src := foreign(nil, addr)
	dst := addr
	if d == egress {
		src, dst = dst, src
	}
	got, err := g.run(d, ipFrame(src, dst))
	if err != nil {
		return explainBPF(err)
	}
	if got != want {
		return fmt.Errorf("a packet from %s to %s got verdict %d, should get %d, deadline %d, now %d", src, dst, got, want, deadline, Boottime())
	}
	return nil
}

// run runs the program for d on an Ethernet frame and returns the verdict. Kernels before 5.12 may
// return 0 for a run that a signal interrupted. The programs never return 0, so run tries again.
func (g *Gate) run(d direction, frame []byte) (netlink.TcAct, error) {
	for range 10 {
		verdict, _, err := g.pairs[0].programs[d].Test(frame)
		if err != nil {
			return 0, err
		}
		if verdict != 0 {
			return netlink.TcAct(int32(verdict)), nil //nolint:gosec // the same bits
		}
	}
	return 0, fmt.Errorf("run the %s program: no verdict", d)
}

// foreign returns an address of addr's family that is neither addr nor one of addrs.
func foreign(addrs []netip.Addr, addr netip.Addr) netip.Addr {
	other := addr.Next()
	for slices.Contains(addrs, other) {
		other = other.Next()
	}
	return other
}

// ipFrame returns a broadcast Ethernet frame with a bare IP header (RFC 791 §3.1, RFC 8200 §3) and
// no payload. No host forwards such a frame.
func ipFrame(src, dst netip.Addr) []byte {
	frame := append(make([]byte, 0, 64), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0)
	if src.Is4() {
		frame = binary.BigEndian.AppendUint16(frame, unix.ETH_P_IP)
		frame = append(frame, 0x45, 0, 0, 20, 0, 0, 0, 0, 64, unix.IPPROTO_UDP, 0, 0)
	} else {
		frame = binary.BigEndian.AppendUint16(frame, unix.ETH_P_IPV6)
		frame = append(frame, 0x60, 0, 0, 0, 0, 0, unix.IPPROTO_NONE, 64)
	}
	return slices.Concat(frame, src.AsSlice(), dst.AsSlice())
}
