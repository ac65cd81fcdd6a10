package lanwatch

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// absence records that the holder has never answered for a VIP on this host's interface.
type absence struct {
	rounds    int
	confirmed bool // the holder was serving then
	proxied   bool // something else has answered
}

// absentRounds is how many rounds without the holder's answer rule out packet loss.
const absentRounds = 4

// noteAbsence records a round in which the holder did not answer for a, and never has.
func (r *Reach) noteAbsence(a vip.Address, proxied bool) {
	was := r.absent[a]
	r.absent[a] = absence{was.rounds + 1, was.confirmed, was.proxied || proxied}
}

// confirmAbsences reports whether the absence of one of the VIPs needs more rounds.
func (r *Reach) confirmAbsences(ctx context.Context, term uint64, vips []vip.Address) (pending bool) {
	asked := false
	serving := false
	for _, a := range vips {
		seen := r.absent[a]
		if seen.rounds == 0 || seen.confirmed || r.shared[a] {
			continue
		}
		if seen.rounds < absentRounds {
			pending = true
			continue
		}
		if !asked {
			asked = true
			serving = serves(r.Ask(ctx), term)
		}
		seen.confirmed = serving
		if serving {
			r.absent[a] = seen
		} else {
			delete(r.absent, a)
		}
	}
	return pending && !asked
}

// reportSegments describes this host's attachment to the networks of the VIPs.
func (r *Reach) reportSegments(vips []vip.Address, stations []vip.Station) {
	if time.Since(r.subnetsRead) >= refreshTime {
		r.subnets = make(map[vip.Address]bool)
		r.subnetsRead = time.Now()
	}
	var segments []hostreport.Segment
	for _, a := range representatives(vips, stations) {
		inSubnet, known := r.subnets[a]
		if !known {
			inSubnet = r.Network.OwnSubnet(a)
			r.subnets[a] = inSubnet
		}
		s := hostreport.Segment{VIP: a.Prefix.Addr().String(), Interface: a.Interface, InSubnet: inSubnet}
		if seen := r.absent[a]; r.shared[a] {
			s.Shared = hostreport.Yes
		} else if seen.confirmed {
			s.Shared = hostreport.No
			s.Proxied = seen.proxied
		}
		segments = append(segments, s)
	}
	r.Segments(segments)
}

// maxSegments keeps the reports of a host with many groups small.
const maxSegments = 4

// representatives returns the lowest VIP of each interface with neighbours and each family, so that all hosts choose alike.
func representatives(vips []vip.Address, stations []vip.Station) (chosen []vip.Address) {
	for _, a := range vips {
		if !slices.ContainsFunc(stations, func(s vip.Station) bool { return s.Interface == a.Interface }) {
			continue
		}
		ip := a.Prefix.Addr()
		switch i := slices.IndexFunc(chosen, func(c vip.Address) bool { return c.Interface == a.Interface && c.Prefix.Addr().Is4() == ip.Is4() }); {
		case i < 0 && len(chosen) < maxSegments:
			chosen = append(chosen, a)
		case i >= 0 && ip.Less(chosen[i].Prefix.Addr()):
			chosen[i] = a
		}
	}
	return chosen
}

// OwnSubnet reports whether the interface of a has an address in its subnet, other than a VIP.
func OwnSubnet(a vip.Address, isVIP func(netip.Addr) bool) bool {
	return slices.ContainsFunc(vip.PrefixesOn(a.Interface), func(p netip.Prefix) bool { return p.Contains(a.Prefix.Addr()) && !isVIP(p.Addr()) })
}

// judges reports whether a standby takes part in the end-to-end check. One that has not reported yet has no segments.
func judges(m cluster.MemberStatus, segments []hostreport.Segment) bool {
	return len(m.Reach.MACs) > 0 && (len(segments) == 0 || slices.ContainsFunc(segments, func(s hostreport.Segment) bool { return s.Shared != hostreport.No }))
}
