package vip

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/bpf"
)

// A UDP port can have only one such VXLAN interface, so the relays of a
// daemon's groups share it. Each has its own key and its own program there,
// which passes packets with other keys on to the next. A final filter drops
// whatever no relay has taken. The interface is deleted with the last relay.
const (
	unclaimedName     = "vipd_unclaimed"
	unclaimedPriority = relayPriority + 1
)

// tunnelMu keeps one relay from deleting the link while another one sets it up.
var tunnelMu sync.Mutex //nolint:gochecknoglobals // the links belong to the whole process

// dropUnclaimed ensures that the tunnel interface has the final filter.
func dropUnclaimed(tunnel netlink.Link) error {
	filters, err := filtersOn(tunnel, ingress)
	if err == nil && slices.ContainsFunc(filters, func(f netlink.Filter) bool {
		bpf, ok := f.(*netlink.BpfFilter)
		return ok && bpf.Priority == unclaimedPriority && bpf.Name == unclaimedName
	}) {
		return nil
	}
	p, err := bpf.Load(unclaimedName, bpf.Exit(bpf.Drop))
	if err != nil {
		return explainRelay(fmt.Errorf("load the program %s: %w", unclaimedName, err))
	}
	defer p.Close()
	if err = addClsact(tunnel); err == nil {
		err = netlink.FilterReplace(&netlink.BpfFilter{
			LinkIndex: tunnel.Attrs().Index, Parent: parentOf(ingress), Handle: 1,
			Priority: unclaimedPriority, Protocol: unix.ETH_P_ALL,
			Fd: p.FD(), Name: unclaimedName, DirectAction: true,
		})
	}
	if err != nil {
		return explainTC(fmt.Errorf("attach the program %s to %s: %w", unclaimedName, tunnel.Attrs().Name, err))
	}
	return nil
}

// leaveTunnel detaches an instance's relay from the tunnel interface, and
// deletes the interface if no other relay uses it.
func leaveTunnel(tunnel netlink.Link, instance string) error {
	filters, err := filtersOn(tunnel, ingress)
	if err != nil && exists(tunnel) {
		return err
	}
	own := Config{Instance: instance}
	if slices.ContainsFunc(filters, func(f netlink.Filter) bool {
		bpf, ok := f.(*netlink.BpfFilter)
		return ok && strings.HasPrefix(bpf.Name, relayPrefix) && !own.relays(f)
	}) {
		return clearFilters(tunnel, own)
	}
	if tunnel.Attrs().Alias == relayPrefix+instance || slices.ContainsFunc(filters, own.relays) {
		return explainNetlink(netlink.LinkDel(tunnel))
	}
	return nil
}
