package takeover

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/lan"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/vip"
)

// An answer to ARP shows that the peer holds, not that it serves: its firewall may drop all IP, or its port on another
// network may be dead. The standby therefore also pings the VIP, and counts its misses on each network. Only what has
// worked while the hosts were in contact counts as missing. The results go into its offers, see offer.go.

// service is what a standby has found out on one network about the holder's service.
type service struct {
	port    uint16    // that has answered the last ping; at first [lan.Echo]
	works   bool      // pings were answered while the hosts were in contact
	failed  int       // audits in a row without an answer
	audited time.Time // the last one

	// These count probes in a row during a search.
	unanswered int // the peer has answered ARP, and no ping
	missed     int // it has not even answered ARP, while another machine has
}

const (
	// maxPorts limits the TCP ports that a holder tells its peer.
	maxPorts = 16
	// closedPort is pinged beside those. Unless a firewall drops the packet, the holder answers with a reset.
	closedPort = 65535
	// futileInterval is the time between two audits where no ping is answered, since a firewall may log each.
	futileInterval = 5 * time.Minute
)

// ping reports whether the peer answers at some ports, and remembers which has.
func (p *probe) ping(a asker, ports ...uint16) bool {
	port, answered := a.Network.Ping(lan.Ping{Link: p.link, Target: p.vips[p.next%len(p.vips)], To: p.mac, Ports: ports})
	if answered {
		p.service.port = port
	}
	return answered
}

// allPorts returns all that a firewall may have left open on a holder that listens on some.
func allPorts(listening []uint16) []uint16 {
	return slices.Concat([]uint16{lan.Echo, closedPort}, listening)
}

// auditPing finds out whether the peer, which has just answered a probe, also answers pings. One failure changes nothing:
// it may be the beginning of the very fault that the pings are to detect.
func (p *probe) auditPing(a asker, listening []uint16) {
	s := &p.service
	interval := auditInterval / 2 // so that none of the probe's own audits is skipped
	if s.failed >= vip.Questions {
		interval = futileInterval
	}
	if time.Since(s.audited) < interval {
		return
	}
	s.audited = time.Now()
	if p.ping(a, s.port) || p.ping(a, allPorts(listening)...) {
		s.works = true
		s.failed = 0
		return
	}
	s.failed++
	s.works = s.works && s.failed < vip.Questions
}

// testService follows a probe during a search.
func (p *probe) testService(a asker, answered bool, listening []uint16) {
	s := &p.service
	if !answered {
		s.unanswered = 0
		s.missed++
		if !p.everSeen || p.segment.evidence() != reachable {
			s.missed = 0
		}
		return
	}
	s.missed = 0
	ports := []uint16{s.port}
	if s.unanswered > 0 {
		ports = allPorts(listening)
	}
	if !s.works || p.ping(a, ports...) {
		s.unanswered = 0
		return
	}
	s.unanswered++
}

// isServiceUnsure reports whether too few probes have failed for an offer to say so. The next should follow at once.
func (p *probe) isServiceUnsure() bool {
	failures := max(p.service.unanswered, p.service.missed)
	return failures > 0 && failures < vip.Questions
}

// ports caches the TCP ports on which this host listens on some VIPs.
type ports struct {
	listening []uint16
	vips      []netip.Addr
	read      time.Time
}

// heldPorts returns the ports that the peer may ping, in case a firewall drops echo requests.
func (h *Host) heldPorts(s pair.Status) []uint16 {
	var vips []netip.Addr
	for _, w := range h.watches {
		if !w.status.Holds || s.Mode == pair.Confirm {
			continue
		}
		for _, p := range w.probes {
			vips = append(vips, p.vips...)
		}
	}
	if len(vips) == 0 {
		return nil
	}
	if time.Since(h.ports.read) >= auditInterval || !slices.Equal(vips, h.ports.vips) {
		all := h.Network.Ports(vips)
		h.ports = ports{listening: all[:min(len(all), maxPorts)], vips: vips, read: time.Now()}
	}
	return h.ports.listening
}
