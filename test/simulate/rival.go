package simulate

import (
	"net"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/vip"
)

// Owners returns the rival and the other hosts that serve the VIPs, and takes as long as the real probe.
func (p platform) Owners(questions int) (owners []vip.Owner, _ error) {
	addresses, w := p.Config().Addresses, p.host.world
	for ; questions > 0 && len(addresses) > 0 && len(owners) == 0; questions-- {
		owners, _ = p.Resolve(addresses, nil)
		w.mu.Lock()
		for _, a := range addresses {
			if w.rival {
				owners = append(owners, vip.Owner{Addr: a.Prefix.Addr(), Interface: "eth0", MAC: net.HardwareAddr{2, 0, 0, 0, 1, 0}})
			}
		}
		w.mu.Unlock()
		time.Sleep(100 * time.Millisecond)
		w.mu.Lock()
		p.host.probed = time.Now()
		w.mu.Unlock()
	}
	return owners, nil
}

// checkNoRival is called when a gate opens. The caller holds w.mu.
func (w *world) checkNoRival(h *host) {
	if w.rival {
		w.judgeLocked(invNoGateWithRival, false).orFail("%s opens its gate while another machine serves the VIP", h.name)
	}
}

// setRival gives the VIPs of all groups to a machine outside the cluster, or takes them from it.
func (w *world) setRival(serves bool) {
	w.timeline.add("rival", "serves the VIPs: %t", serves)
	for _, in := range append([]*world{w}, w.groups...) {
		in.mu.Lock()
		in.rival = serves
		in.mu.Unlock()
	}
}

// rivalServes switches all hosts off, or all but one. An operator then serves the VIPs elsewhere for a while,
// and meanwhile the hosts return.
func rivalServes(n *nemesis) {
	hosts := n.others(nil)
	if !n.profile.Stored && n.rng.in(2) {
		hosts = hosts[1:]
	}
	for _, h := range hosts {
		n.powerOff(h)
	}
	time.Sleep(n.times(8) + 2*lease.StoredDetect(n.detect))
	n.setRival(true)
	n.powerOnAll()
	time.Sleep(n.times(10) + n.storedBound())
	n.setRival(false)
	n.upheld(invNoGateWithRival)
	time.Sleep(10 * time.Second) // vipd waits for the rival's silence
}
