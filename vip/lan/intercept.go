package lan

import "net"

// A switch with ARP suppression answers for the addresses that it has learned, in the name of a host that may be dead or
// behind a closed gate. Its reply looks like the host's own. What gives it away is that it answers a request wherever
// that is sent.

// Nobody returns a hardware address that no machine has. Only the network itself answers a request to it.
func Nobody() net.HardwareAddr { return net.HardwareAddr("\x02vipd\x00") }

// interceptTests is how many requests to [Nobody] must all be answered. One reply proves nothing, since it may be meant
// for another request.
const interceptTests = 3

// IsIntercepted reports whether the network answers in the name of a host. isAnswered sends one request for the host's
// address to a hardware address, and reports whether a reply has come from the host's.
func IsIntercepted(isAnswered func(to net.HardwareAddr) (bool, error)) (bool, error) {
	for range interceptTests {
		answered, err := isAnswered(Nobody())
		if err != nil || !answered {
			return false, err
		}
	}
	return true, nil
}
