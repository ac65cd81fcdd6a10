package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
)

// Clear removes what this run or an earlier run of cfg.Instance has in the kernel. It first removes
// the addresses from all links: the addresses of cfg, and the addresses that the gate of the
// instance guards. Only when these addresses have gone, Clear removes the gate. If an address can't
// be removed, the gate stays. Clear returns the addresses that it removed.
//
// Clear is idempotent and needs no Gate. It leaves the gates of other instances and other programs
// alone. It also leaves clsact queueing disciplines: an empty clsact costs nothing, and another
// program may have begun to use it.
func Clear(cfg Config) ([]netip.Addr, error) {
	earlier, err := filtersOf(cfg.Instance)
	if err != nil {
		return nil, fmt.Errorf("clear: %w", err)
	}
	removed, err := unbind(slices.Concat(zoned(cfg), gatedBy(earlier)))
	if err != nil {
		return nil, fmt.Errorf("clear: %w", err)
	}
	if err := errors.Join(clearRelay(cfg.Instance), cfg.Relay.forget(), removeGate(earlier)); err != nil {
		return removed, fmt.Errorf("clear: %w", err)
	}
	return removed, nil
}

// removeGate removes the programs first, and their labels last.
func removeGate(earlier []*netlink.BpfFilter) error {
	if slices.ContainsFunc(earlier, isLabel) {
		links, err := consistent(netlink.LinkList)
		if err != nil {
			return fmt.Errorf("list links: %w", explainNetlink(err))
		}
		for _, link := range links {
			if err := detachAll(link.Attrs().Index, earlier); err != nil && exists(link) {
				return err
			}
		}
	}
	var problems []error
	for _, filter := range earlier {
		problems = append(problems, removeFilter(filter))
	}
	return errors.Join(problems...)
}

// unbindOthers removes the addresses that an earlier run of the instance gated and that cfg does
// not have. Only then may a gate around the addresses of cfg replace the earlier gate.
func unbindOthers(cfg Config, earlier []*netlink.BpfFilter) error {
	ours := addresses(cfg)
	others := slices.DeleteFunc(gatedBy(earlier), func(a netip.Addr) bool { return slices.Contains(ours, a) })
	if _, err := unbind(others); err != nil {
		return fmt.Errorf("remove what an earlier run left: %w", err)
	}
	return nil
}
