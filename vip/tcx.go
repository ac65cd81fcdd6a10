package vip

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"unsafe"

	"github.com/cilium/ebpf"
	bpflink "github.com/cilium/ebpf/link"
	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// This file attaches the gate's programs by tcx, the hook of Linux 6.6 and later, and keeps them first on each
// interface.
//
// A tcx program has no name that could say whose it is. So each also has a label: a tc filter on lo that names the
// program, the instance of vipd and its VIPs. By the labels, a later process finds the programs of an earlier run, and
// tells other instances of vipd from foreign programs. Whenever programs are exchanged, the new one is attached before
// the old one is detached.

// loopback is the index of lo in every network namespace (LOOPBACK_IFINDEX).
const loopback = 1

func tcxHook(d direction) ebpf.AttachType {
	return [...]ebpf.AttachType{ingress: ebpf.AttachTCXIngress, egress: ebpf.AttachTCXEgress}[d]
}

// hasTCX reports whether the kernel supports tcx (Linux 6.6). tcx programs run
// before all tc filters, in an order that the attaching process chooses. They
// need no qdisc, of which an interface has only one.
func hasTCX() (bool, error) {
	_, err := programsOn(loopback, ingress)
	return answersTCX(err)
}

// answersTCX infers tcx support from an error of programsOn. ErrNotSupported
// comes from a kernel that also lacks cgroup programs (CONFIG_CGROUP_BPF),
// which the library then probes for.
func answersTCX(err error) (bool, error) {
	if errors.Is(err, unix.EINVAL) || errors.Is(err, ebpf.ErrNotSupported) {
		return false, nil
	}
	return err == nil, err
}

// maxAttempts limits the retries when another process changes an interface's
// programs concurrently.
const maxAttempts = 100

// programsOn lists an interface's tcx programs for one direction, in execution
// order.
func programsOn(index int, d direction) (*bpflink.QueryResult, error) {
	for attempt := 1; ; attempt++ {
		result, err := bpflink.QueryPrograms(bpflink.QueryOptions{Target: index, Attach: tcxHook(d)})
		if errors.Is(err, unix.ENOSPC) && attempt < maxAttempts { // a program was attached between the library's count and its read
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("list %s tcx programs: %w", d, err)
		}
		return result, nil
	}
}

// replace attaches the gate's programs to all interfaces and removes those of earlier runs. An old program is removed
// only where the new one is attached, so an interface is never ungated. A program's label is removed only once the
// program is attached nowhere.
func (g *Gate) replace(earlier []*netlink.BpfFilter) error {
	if err := g.refuseShared(); err != nil {
		return err
	}
	defer g.pin()
	// The quick replacement in place comes first. Check then attaches the programs wherever the replacement has failed,
	// and lists the interfaces that have them in g.gated.
	g.swap(earlier)
	problems := []error{g.Check()}
	for index := range g.gated {
		if err := detachAll(index, earlier); err != nil && exists(linkAt(index)) {
			problems = append(problems, err)
		}
	}
	// The kernel is asked which programs are left, because a program that has lost its label could never be removed.
	running, err := g.programIDs()
	if err != nil {
		return errors.Join(append(problems, err)...)
	}
	for _, filter := range earlier {
		if (isLabel(filter) && !running[programOf(filter)]) || (!isLabel(filter) && g.gated[filter.LinkIndex]) {
			problems = append(problems, removeFilter(filter))
		}
	}
	return errors.Join(problems...)
}

// swap atomically puts the gate's programs in the place of the earlier ones that it can open; see pin.go. Where that
// fails, the caller attaches and detaches.
func (g *Gate) swap(earlier []*netlink.BpfFilter) {
	open := make(map[ebpf.ProgramID]*ebpf.Program)
	for _, filter := range earlier {
		if id := programOf(filter); isLabel(filter) && open[id] == nil {
			open[id] = openProgram(g.cfg.Instance, id)
			if open[id] != nil {
				defer open[id].Close()
			}
		}
	}
	if len(open) == 0 || g.ensureLabels() != nil { // a program without its label could never be removed
		return
	}
	g.updateZones()
	links, _ := netstate.Links()
	for _, link := range links {
		index := link.Attrs().Index
		for d, attached := range programOrderOf(index) {
			if at := slices.IndexFunc(attached, func(p bpflink.AttachedProgram) bool { return open[p.ID] != nil }); at >= 0 {
				_ = bpflink.RawAttachProgram(bpflink.RawAttachProgramOptions{
					Target: index, Program: g.pairs[0].programs[d], Attach: tcxHook(direction(d)), Anchor: bpflink.ReplaceProgram(open[attached[at].ID]),
				})
			}
		}
	}
}

// refuseShared returns an error if another vipd on this host gates one of this
// instance's VIPs.
func (g *Gate) refuseShared() error {
	filters, err := filtersOn(linkAt(loopback), ingress)
	if err != nil {
		return fmt.Errorf("list the filters of lo: %w", explainNetlink(err))
	}
	for _, filter := range filters {
		if l, vipds := labelOf(filter); vipds && l.instance != g.cfg.Instance {
			if err := g.shared(ingress, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// programIDs returns the ids of all tcx programs in this network namespace.
func (g *Gate) programIDs() (map[ebpf.ProgramID]bool, error) {
	links, err := netstate.Links()
	if err != nil {
		return nil, fmt.Errorf("list links: %w", explainNetlink(err))
	}
	ids := make(map[ebpf.ProgramID]bool)
	for _, link := range links {
		for _, d := range []direction{ingress, egress} {
			found, err := programsOn(link.Attrs().Index, d)
			if err != nil && exists(link) {
				return nil, err
			}
			if err == nil {
				for _, p := range found.Programs {
					ids[p.ID] = true
				}
			}
		}
	}
	return ids, nil
}

// attachTCX attaches the gate's programs in front of all others, in both
// directions. One that is already attached keeps its position, see
// [Gate.Change].
func (g *Gate) attachTCX(index int) error {
	for _, d := range []direction{ingress, egress} {
		if err := attachFirst(index, d, g.pairs[0].programs[d]); err != nil && !errors.Is(err, unix.EEXIST) {
			return err
		}
	}
	return nil
}

// attachFirst attaches the program directly, because a bpf_link would end with
// this process.
func attachFirst(index int, d direction, program *ebpf.Program) error {
	err := bpflink.RawAttachProgram(bpflink.RawAttachProgramOptions{Target: index, Program: program, Attach: tcxHook(d), Anchor: bpflink.Head()})
	if err != nil {
		return explainBPF(fmt.Errorf("attach the %s program: %w", d, err))
	}
	return nil
}

// verifyTCX ensures that an interface still has the gate's programs and that
// they run first. Only other vipds' programs may precede them, since those let
// nothing bypass the gate.
func (g *Gate) verifyTCX(index int) error {
	var order programOrder
	for _, d := range []direction{ingress, egress} {
		found, err := programsOn(index, d)
		if err != nil {
			return err
		}
		order[d] = found.Programs
		at := slices.IndexFunc(found.Programs, func(p bpflink.AttachedProgram) bool {
			return p.ID == g.pairs[0].ids[d] || p.ID == g.pairs[1].ids[d]
		})
		if at < 0 {
			return fmt.Errorf("the %s program was removed", d)
		}
		for _, before := range found.Programs[:at] {
			if !g.isVipdProgram(before.ID) && isAttached(index, d, before.ID) { // another group may just have replaced it, and removed its label
				if err := g.moveToFront(index, d, found.Programs[at].ID, before.ID); err != nil {
					return err
				}
				break
			}
		}
	}
	g.order[index] = order
	return nil
}

// isAttached reports whether a program is still on an interface. After an error it reports true.
func isAttached(index int, d direction, id ebpf.ProgramID) bool {
	found, err := programsOn(index, d)
	return err != nil || slices.ContainsFunc(found.Programs, func(p bpflink.AttachedProgram) bool { return p.ID == id })
}

// moveToFront moves the gate back to the front. The other copy of the program is attached before the current copy is
// detached, so that the interface is never without a gate.
func (g *Gate) moveToFront(index int, d direction, ours, foreignID ebpf.ProgramID) error {
	twin := g.pairs[0]
	if twin.ids[d] == ours {
		twin = g.pairs[1]
	}
	if err := attachFirst(index, d, twin.programs[d]); err != nil {
		return err
	}
	if !g.warnedOrder {
		g.warnedOrder = true
		g.log.Warn("another program was attached before the gate; the gate is first again, there and wherever that happens from now on",
			zap.Int("link", index), zap.Stringer("side", d), zap.Uint32("program", uint32(foreignID)))
	}
	return detach(index, d, ours)
}

// isVipdProgram reports whether a program belongs to another vipd on this host.
func (g *Gate) isVipdProgram(id ebpf.ProgramID) bool {
	if !g.others[id] {
		g.others = make(map[ebpf.ProgramID]bool)
		filters, _ := filtersOn(linkAt(loopback), ingress) // after an error, every program counts as foreign
		for _, filter := range filters {
			if _, vipds := labelOf(filter); vipds {
				g.others[programOf(filter)] = true
			}
		}
	}
	return g.others[id]
}

// detachAll detaches earlier runs' programs from an interface, in both
// directions.
func detachAll(index int, earlier []*netlink.BpfFilter) error {
	var ids []ebpf.ProgramID
	for _, filter := range earlier {
		ids = append(ids, programOf(filter))
	}
	return errors.Join(detach(index, ingress, ids...), detach(index, egress, ids...))
}

// detach detaches any of the given programs from one direction of an interface. Without CAP_SYS_ADMIN, this process
// cannot open a dead process's programs, and so addresses those programs by position: first, or after another program.
// The revision ensures that the position is still valid.
func detach(index int, d direction, ids ...ebpf.ProgramID) error {
	stale := 0
	for {
		found, err := programsOn(index, d)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(found.Programs, func(p bpflink.AttachedProgram) bool { return slices.Contains(ids, p.ID) })
		if at < 0 {
			return nil
		}
		a := detachment{target: uint32(index), kind: uint32(tcxHook(d)), flags: unix.BPF_F_BEFORE, revision: found.Revision} //nolint:gosec // an index is positive
		if at > 0 {
			a.flags = unix.BPF_F_AFTER | unix.BPF_F_ID
			a.relative = uint32(found.Programs[at-1].ID)
		}
		if err := a.do(); errors.Is(err, unix.ESTALE) && stale < maxAttempts {
			stale++
		} else if err != nil {
			return fmt.Errorf("detach an earlier %s program: %w", d, err)
		}
	}
}

// detachment is what BPF_PROG_DETACH reads of union bpf_attr (linux/bpf.h).
type detachment struct {
	target, program, kind, flags, _, relative uint32
	revision                                  uint64
}

func (a *detachment) do() error {
	_, _, errno := unix.Syscall(unix.SYS_BPF, unix.BPF_PROG_DETACH, uintptr(unsafe.Pointer(a)), unsafe.Sizeof(*a)) //nolint:gosec // how bpf(2) is called
	runtime.KeepAlive(a)
	if errno != 0 {
		return errno
	}
	return nil
}
