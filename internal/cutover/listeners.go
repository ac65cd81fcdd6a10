package cutover

import (
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/services/sockets"
)

// firstEphemeralPort is Linux's default. From there on, a UDP socket is probably a client's, and short-lived.
const firstEphemeralPort = 32768

// Listeners names the sockets at which clients reach a service on one of the VIPs, except those of keepalived itself.
func Listeners(vips []netip.Addr, k Keepalived) (names []string, _ error) {
	all, err := sockets.Listeners()
	if err != nil {
		return nil, err
	}
	own, _ := openIn(k.Processes(), all) // it has none once it has ended
	for _, l := range all {
		isClient := l.UDP && l.At.Port() >= firstEphemeralPort
		if slices.ContainsFunc(vips, l.Accepts) && !isClient && !slices.Contains(own, l) {
			names = append(names, l.String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func openIn(pids []int, all []sockets.Listener) ([]sockets.Listener, error) {
	var numbers []uint32
	for _, pid := range pids {
		numbers = append(numbers, uint32(pid)) //nolint:gosec // a process ID has 22 bits
	}
	return sockets.OpenIn(numbers, all)
}
