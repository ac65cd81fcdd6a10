package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
)

// This file attaches the gate's programs as tc filters, for kernels before 6.6, and finds the filters that earlier runs
// have left.
//
// A filter stays when its process ends. Its name is a label with the instance of vipd and the VIPs that it covers, so
// that the next process knows what was gated even if the file has changed. Many VIPs need several labels, and so
// several filters with the same program. The gate's filters must run first, since an earlier one could let a packet
// skip them.

// parentOf returns the hook of the clsact queueing discipline for a direction.
func parentOf(d direction) uint32 {
	return [...]uint32{ingress: netlink.HANDLE_MIN_INGRESS, egress: netlink.HANDLE_MIN_EGRESS}[d]
}

// attach adds both programs to an interface as tc filters. Each replaces an
// earlier run's filter atomically, because the kernel swaps the program of a
// filter with the same priority and handle (cls_bpf_change, list_replace_rcu).
// VIPs that only the earlier filter gated must already be unbound.
func (g *Gate) attach(link netlink.Link) error {
	if err := addClsact(link); err != nil {
		return explainTC(fmt.Errorf("add the clsact queueing discipline: %w", err))
	}
	for d, program := range g.pairs[0].programs {
		before, err := g.attached(link, direction(d))
		if err != nil {
			return err
		}
		for part, l := range labels(g.cfg) {
			if err := netlink.FilterReplace(&netlink.BpfFilter{
				LinkIndex: link.Attrs().Index, Parent: parentOf(direction(d)), Handle: handle(g.cfg.Instance, part),
				Priority: filterPriority, Protocol: unix.ETH_P_ALL,
				Fd: program.FD(), Name: l.String(), DirectAction: true,
			}); err != nil {
				return explainTC(fmt.Errorf("attach the %s filter: %w", direction(d), err))
			}
			delete(before, handle(g.cfg.Instance, part))
		}
		// The surplus filters go last, when the new filters cover all VIPs.
		for _, left := range before { // the earlier run had more addresses
			if err := netlink.FilterDel(left); err != nil {
				return explainTC(fmt.Errorf("remove an earlier %s filter: %w", direction(d), err))
			}
		}
	}
	return nil
}

// verify checks that an interface still has this gate's filters.
func (g *Gate) verify(link netlink.Link) error {
	for d, ours := range g.pairs[0].ids {
		found, err := g.attached(link, direction(d))
		if err != nil {
			return err
		}
		for part := range labels(g.cfg) {
			filter, there := found[handle(g.cfg.Instance, part)]
			if !there {
				return fmt.Errorf("the %s filter was removed", direction(d))
			}
			if filter.Id != int(ours) {
				return fmt.Errorf("the %s filter was replaced: program %d, ours is %d", direction(d), filter.Id, ours)
			}
		}
	}
	return nil
}

// attached returns this instance's filters for one direction, by handle. The call fails if another program's filter
// runs first, since such a filter could let packets bypass the gate, or if another vipd gates one of this instance's
// VIPs.
func (g *Gate) attached(link netlink.Link, d direction) (map[uint32]*netlink.BpfFilter, error) {
	filters, err := firstFilters(link, d)
	if err != nil {
		return nil, err
	}
	found := make(map[uint32]*netlink.BpfFilter)
	for _, filter := range filters {
		if l, _ := labelOf(filter); l.instance == g.cfg.Instance {
			found[filter.Handle] = filter
		} else if err := g.shared(d, l); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// firstFilters returns the filters that run first for one direction of an
// interface. It fails if any is not a vipd gate.
func firstFilters(link netlink.Link, d direction) ([]*netlink.BpfFilter, error) {
	filters, err := filtersOn(link, d)
	if err != nil {
		return nil, explainNetlink(fmt.Errorf("list %s filters: %w", d, err))
	}
	var gates []*netlink.BpfFilter
	for _, filter := range filters {
		attrs := filter.Attrs()
		if (attrs.Chain != nil && *attrs.Chain != 0) || attrs.Priority > filterPriority {
			continue // runs after the gate
		}
		if _, vipds := labelOf(filter); !vipds {
			return nil, hint.Add(
				fmt.Errorf("the %s filter (%s) of priority %d is not vipd's", d, filter.Type(), attrs.Priority),
				fmt.Sprintf("give it a greater number, or remove it: tc filter show dev %s %s", link.Attrs().Name, d))
		}
		gates = append(gates, filter.(*netlink.BpfFilter))
	}
	return gates, nil
}

// shared returns an error if another instance's filter gates one of this
// instance's VIPs, which would be blocked even while this instance holds it.
func (g *Gate) shared(d direction, other label) error {
	for _, addr := range addresses(g.cfg) {
		if slices.Contains(other.addrs, addr) {
			return hint.Add(
				&SharedError{other.instance, fmt.Errorf("the %s filter of the vipd with the socket %s guards %s as well", d, other.instance, addr)},
				"an address belongs to one of them; if that one is gone for good: vipd release --socket '"+other.instance+"'")
		}
	}
	return nil
}

// filtersOf lists an instance's filters on all interfaces. It skips interfaces
// that disappear meanwhile.
func filtersOf(instance string) ([]*netlink.BpfFilter, error) {
	links, err := netstate.Links()
	if err != nil {
		return nil, fmt.Errorf("list links: %w", explainNetlink(err))
	}
	unfiltered, _ := netstate.Unfiltered() // after an error, each interface is asked
	var found []*netlink.BpfFilter
	for _, link := range links {
		if unfiltered[link.Attrs().Index] {
			continue
		}
		for _, d := range []direction{ingress, egress} {
			filters, err := filtersOn(link, d)
			if err != nil && exists(link) {
				return nil, fmt.Errorf("list the %s filters of %s: %w", d, link.Attrs().Name, explainNetlink(err))
			}
			for _, filter := range filters {
				if l, vipds := labelOf(filter); vipds && l.instance == instance {
					found = append(found, filter.(*netlink.BpfFilter))
				}
			}
		}
	}
	return found, nil
}

// gatedBy lists the addresses that the filters gate.
func gatedBy(filters []*netlink.BpfFilter) []netip.Addr {
	var addrs []netip.Addr
	for _, filter := range filters {
		l, _ := labelOf(filter)
		addrs = append(addrs, l.addrs...)
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

// removeFilter removes a filter. It succeeds if the filter or the interface has disappeared.
func removeFilter(filter *netlink.BpfFilter) error {
	link := linkAt(filter.LinkIndex)
	if err := netlink.FilterDel(filter); err != nil && !errors.Is(err, unix.ENOENT) && exists(link) {
		return explainNetlink(fmt.Errorf("remove a filter of an earlier run from link %d: %w", filter.LinkIndex, err))
	}
	return nil
}

// linkAt returns a link for calls that need only the index.
func linkAt(index int) netlink.Link {
	return &netlink.GenericLink{Index: index}
}

// filtersOn lists all filters of an interface for one direction.
func filtersOn(link netlink.Link, d direction) ([]netlink.Filter, error) {
	key := func(f netlink.Filter) string { return f.Attrs().String() }
	return netstate.Complete(key, func() ([]netlink.Filter, error) { return netlink.FilterList(link, parentOf(d)) })
}

// explainTC adds a hint to an error of tc: which kernel modules or which capabilities are missing.
func explainTC(err error) error {
	if errors.Is(err, unix.ENOENT) {
		return hint.Add(err, "the gate needs the kernel modules sch_ingress and cls_bpf (CONFIG_NET_SCH_INGRESS, CONFIG_NET_CLS_BPF)")
	}
	return explainNetlink(err)
}

// exists reports whether an interface still exists. After an error, it
// distinguishes a real failure from a deleted interface.
func exists(link netlink.Link) bool {
	_, err := netlink.LinkByIndex(link.Attrs().Index)
	_, gone := errors.AsType[netlink.LinkNotFoundError](err)
	return !gone
}
