package cutover

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/netstate"
)

// Listeners names sockets at which clients reach a service on one of the VIPs. While k runs, Listeners names one socket
// for each service that could end with k. Once k has ended, Listeners names all sockets, since such a service has a new
// parent by then.
func Listeners(vips []netip.Addr, k Keepalived) (names []string, _ error) {
	if k.PID == 0 {
		return nil, nil
	}
	found, err := netstate.Listeners()
	if err != nil {
		return nil, err
	}
	// The other sockets are dropped first, so that a service's main socket is chosen among those that accept a VIP.
	found = slices.DeleteFunc(found, func(l netstate.Listener) bool { return !slices.ContainsFunc(vips, l.Accepts) })
	if isRunning(k.PID) {
		if found, err = k.dependentSockets(found); err != nil {
			return nil, err
		}
	}
	for _, l := range found {
		names = append(names, l.String())
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// dependentSockets returns the main socket of each service that descends from keepalived, or is in its unit. A
// service's other sockets, and those of its children, may be for one query, call or transfer, so their end proves
// nothing.
func (k Keepalived) dependentSockets(listening []netstate.Listener) (main []netstate.Listener, _ error) {
	all, err := processes()
	if err != nil {
		return nil, err
	}
	open := make(map[int][]netstate.Listener) // by the process
	for _, p := range all {
		isInUnit := k.Service != "" && p.service() == k.Service
		isDependent := isInUnit || p.descendsFrom(all, func(ancestor process) bool { return ancestor.pid == k.PID })
		if isDependent && !isKeepalived(p) {
			open[p.pid], _ = openIn([]int{p.pid}, listening) // a process that has ended has no sockets
		}
	}
	// The sockets of all processes are collected first, since an ancestor may come later in the list than its child.
	listens := func(p process) bool { return len(open[p.pid]) > 0 }
	for _, p := range all {
		if listens(p) && !p.descendsFrom(all, listens) {
			main = append(main, slices.MinFunc(open[p.pid], byPermanence))
		}
	}
	return main, nil
}

// byPermanence orders the sockets that are likely to last first: TCP before UDP, and low ports before high ones.
func byPermanence(a, b netstate.Listener) int {
	switch {
	case a.UDP == b.UDP:
		return cmp.Or(cmp.Compare(a.At.Port(), b.At.Port()), a.At.Compare(b.At))
	case a.UDP:
		return 1
	}
	return -1
}

func openIn(pids []int, all []netstate.Listener) ([]netstate.Listener, error) {
	var numbers []uint32
	for _, pid := range pids {
		numbers = append(numbers, uint32(pid)) //nolint:gosec // a process ID has 22 bits
	}
	return netstate.OpenIn(numbers, all)
}
