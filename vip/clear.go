package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/netstate"
)

// Clear removes the kernel state of this or an earlier run of cfg.Instance. The VIPs go first, from all interfaces:
// both those of cfg and those that the instance's gate guards. The gate goes last, since a VIP without a gate would
// answer beside the holder. If a VIP cannot be removed, the gate stays. Clear returns the VIPs that it has removed.
// Another program's copy stays if this host answers no neighbour for it.
//
// Clear is idempotent and needs no Gate. It leaves other instances' gates and
// other programs alone. It also leaves clsact qdiscs, since an empty one costs
// nothing and another program may have started using it.
func Clear(cfg Config) ([]netip.Addr, error) {
	// The labels are read first, since they name the VIPs of an earlier run that cfg may lack.
	earlier, err := filtersOf(cfg.Instance)
	if err != nil {
		return nil, fmt.Errorf("clear: %w", err)
	}
	removed, err := unbind(slices.Concat(zoned(cfg), gatedBy(earlier)), isSilentCopy(cfg))
	if err != nil {
		return nil, fmt.Errorf("clear: %w", err)
	}
	unpin(cfg.Instance)
	if err := errors.Join(clearRelay(cfg.Instance), cfg.Relay.forget(), removeGate(earlier)); err != nil {
		return removed, fmt.Errorf("clear: %w", err)
	}
	return removed, nil
}

// removeGate removes the programs first, and their labels last. Without its label, a program that a failure has left
// attached could not be found again.
func removeGate(earlier []*netlink.BpfFilter) error {
	if slices.ContainsFunc(earlier, isLabel) {
		links, err := netstate.Links()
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

// unbindOthers removes the VIPs that an earlier run of the instance gated and
// cfg no longer has. Only then may the new gate replace the earlier one.
func unbindOthers(cfg Config, earlier []*netlink.BpfFilter) error {
	ours := addresses(cfg)
	others := slices.DeleteFunc(gatedBy(earlier), func(a netip.Addr) bool { return slices.Contains(ours, a) })
	if _, err := unbind(others, isSilentCopy(cfg)); err != nil {
		return fmt.Errorf("remove what an earlier run left: %w", err)
	}
	return nil
}
