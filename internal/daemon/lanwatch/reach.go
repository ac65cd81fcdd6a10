package lanwatch

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// Reach is the end-to-end check: a standby verifies that the VIPs answer from the holder's hardware address,
// and that the service answers there. It only reports. All exported fields are required.
//
// A standby judges a VIP only after it has seen that members share that VIP's segment: the VIP has answered from a
// member's hardware address, or such an address is in the neighbour cache of an interface in the VIP's subnet. Neither
// happens across a router, or in a cloud that answers all ARP requests itself.
type Reach struct {
	// Targets returns the VIPs to check, and drill.probe if it is set.
	Targets  func() (vips []vip.Address, service string)
	Status   func() cluster.Status
	Ask      func(context.Context) cluster.Status // Status, with what the leader says of its VIPs
	Report   func(cluster.Reach)                  // to all members
	Segments func([]hostreport.Segment)           // for failover readiness
	Network  Network
	Outside  *Outside
	IsCutOff func() bool // this host knows that it has lost the clients' network, and its health says so
	Log      *zap.Logger

	shared     map[vip.Address]bool // members are known to be on the segment of these
	next       int                  // where the next sample of the VIPs begins
	term       uint64               // of the last round
	since      time.Time            // when the current failure was first seen; zero if there is none
	probeFails bool                 // the failure in the last round was that of drill.probe
	isolated   bool                 // in the last round, the gateway has failed together with a VIP
	reported   cluster.Reach
	logged     lastResult

	absent      map[vip.Address]absence
	subnets     map[vip.Address]bool // cached results of OwnSubnet
	subnetsRead time.Time
}

// Network is how a [Reach] sees the network; see the functions of the same names in package vip.
type Network struct {
	Stations   func() ([]vip.Station, error)
	InSubnet   func(vip.Address) bool
	OwnSubnet  func(vip.Address) bool
	Neighbours func(link string) ([]string, error)
	Resolve    func([]vip.Address, func([]vip.Owner) bool) ([]vip.Owner, error)
	// MissesGateway reports whether the interface of a VIP has a gateway that does not answer.
	MissesGateway func(vip.Address) bool
}

const (
	reachInterval = 2 * time.Second
	retryInterval = 250 * time.Millisecond
	// confirmTime is how long a failure must last before it is reported. In that time a holder whose hardware
	// address has changed has told the cluster.
	confirmTime = 1500 * time.Millisecond
	// A lasting failure is reported again every refreshTime. A host that does not hear the reporting member
	// itself ignores a report that is older than staleTime.
	refreshTime = 30 * time.Second
	staleTime   = 3 * refreshTime
	maxMACs     = 64
)

// Run checks until ctx ends.
func (r *Reach) Run(ctx context.Context) error {
	r.shared = make(map[vip.Address]bool)
	r.absent = make(map[vip.Address]absence)
	for {
		if !wait.Sleep(ctx, r.round(ctx)) {
			return nil
		}
	}
}

// round checks once, and returns the time until the next round.
func (r *Reach) round(ctx context.Context) time.Duration {
	began := time.Now()
	vips, service := r.Targets()
	var stations []vip.Station
	if len(vips) > 0 {
		var err error
		if stations, err = r.Network.Stations(); err != nil {
			r.Log.Debug("cannot check the VIPs end to end", zap.Error(err))
		}
	}
	s := r.Status()
	failure := ""
	// Skip the first round of a term: the holder may still be binding the VIPs.
	pending := false
	if s.Term == r.term && s.Leader.ID != s.ID && len(s.Leader.Reach.MACs) > 0 {
		tried := candidates(vips, stations, s.Leader)
		failure = r.check(ctx, s, tried, service)
		pending = r.confirmAbsences(ctx, s.Term, tried)
	}
	r.reportSegments(vips, stations)
	newTerm := s.Term != r.term
	r.term = s.Term
	if newTerm {
		for _, a := range vips {
			r.Outside.Forget(a.Prefix.Addr())
		}
	}
	// The leader is asked after the check, so that a switchover during the check is not reported as a failure.
	if failure != "" && (!serves(r.Ask(ctx), s.Term) || ctx.Err() != nil) {
		failure = "" // the status already reports a missing or starting holder
	}
	if r.IsCutOff() {
		failure = ""
	}
	r.report(stations, r.confirmed(failure, began))
	switch {
	case failure != "" && r.reported.Failure == "", pending:
		return retryInterval
	case len(stations) > 0 && (newTerm || s.Leader.ID == s.ID || service != ""): // a probe that times out takes a second more to confirm
		return wait.Coalesced(time.Second)
	}
	return wait.Coalesced(reachInterval)
}

func serves(s cluster.Status, term uint64) bool {
	_, held := s.Holder()
	return held && s.Term == term && s.Holding.Starting == 0
}

// candidates returns the VIPs that the holder has too, on interfaces of this host that have a carrier.
func candidates(vips []vip.Address, stations []vip.Station, holder cluster.Member) []vip.Address {
	return slices.DeleteFunc(slices.Clone(vips), func(a vip.Address) bool {
		hasCarrier := slices.ContainsFunc(stations, func(s vip.Station) bool { return s.Interface == a.Interface && s.Carrier })
		return !hasCarrier || !slices.Contains(holder.Addresses, a.Prefix.String())
	})
}

// check returns what fails; "" if nothing does, or this host cannot judge. It stays with a failing sample.
func (r *Reach) check(ctx context.Context, s cluster.Status, vips []vip.Address, service string) string {
	r.probeFails = false
	r.isolated = false
	if len(vips) == 0 {
		return ""
	}
	if r.next >= len(vips) {
		r.next = 0
	}
	// The holder answers each probe, and those of all standbys count towards a switch's limit on its ARP packets.
	sampleSize := min(max(len(vips)/16, 3), 16)
	if failure := r.checkAddresses(s, vips[r.next:min(r.next+sampleSize, len(vips))]); failure != "" {
		return failure
	}
	r.next += sampleSize
	// The service is tried only after the addresses have passed, so that a fault of ARP is not blamed on the service.
	probe, ip := ServiceProbe(service)
	i := slices.IndexFunc(vips, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
	if i < 0 || ip.IsLinkLocalUnicast() || !r.shared[vips[i]] || !r.Network.InSubnet(vips[i]) {
		return "" // a URL has no zone, and a router or load balancer need not carry a member's packets back
	}
	target := Target{Host: s.Leader.ID, At: hostreport.Target(service), VIP: true}
	if err := r.Outside.Try(ctx, probe, target); err != nil {
		r.Log.Debug("drill.probe fails", zap.String("error", hint.Text(err)))
		r.probeFails = true
		return "drill.probe fails on " + ip.String() // the error may differ each time, and quote the URL
	}
	return ""
}

func (r *Reach) checkAddresses(s cluster.Status, sample []vip.Address) string {
	missing := func(answers []vip.Owner) []vip.Address {
		return slices.DeleteFunc(slices.Clone(sample), func(a vip.Address) bool {
			return containsAny(s.Leader.Reach.MACs, macsFor(a, answers))
		})
	}
	answers, err := r.Network.Resolve(sample, func(answers []vip.Owner) bool { return len(missing(answers)) == 0 })
	if err != nil {
		r.Log.Debug("cannot check the VIPs end to end", zap.Error(err))
		return ""
	}
	failing := missing(answers)
	for _, a := range sample {
		// This is noted for the whole sample first, since the next loop ends at the first failure.
		r.shared[a] = r.shared[a] || !slices.Contains(failing, a) || r.hasMemberAsNeighbour(s, a)
	}
	for _, a := range failing {
		switch others := macsFor(a, answers); {
		case !r.shared[a]:
			r.noteAbsence(a, len(others) > 0)
		case len(others) > 0:
			return fmt.Sprintf("%s answers on %s from %s, which is not the holder", a.Prefix.Addr(), a.Interface, slices.Min(others))
		default:
			r.isolated = r.Network.MissesGateway(a)
			return fmt.Sprintf("%s does not answer on %s", a.Prefix.Addr(), a.Interface)
		}
	}
	return ""
}

func (r *Reach) hasMemberAsNeighbour(s cluster.Status, a vip.Address) bool {
	if !r.Network.InSubnet(a) {
		return false
	}
	neighbours, _ := r.Network.Neighbours(a.Interface) // after an error nothing is known
	return slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID != s.ID && containsAny(m.Reach.MACs, neighbours) })
}

func macsFor(a vip.Address, answers []vip.Owner) (macs []string) {
	for _, o := range answers {
		if o.Addr == a.Prefix.Addr() && o.Interface == a.Interface {
			macs = append(macs, o.MAC.String())
		}
	}
	return macs
}

func containsAny(list, some []string) bool {
	return slices.ContainsFunc(some, func(s string) bool { return slices.Contains(list, s) })
}

// confirmed returns failure once there has been one for confirmTime, in two rounds at least. began is the
// start of this round.
func (r *Reach) confirmed(failure string, began time.Time) string {
	switch {
	case failure == "":
		r.since = time.Time{}
	case r.since.IsZero():
		r.since = began
	case time.Since(r.since) >= confirmTime:
		return failure
	}
	return ""
}

// report tells the members of this host's hardware addresses and of a failure. Each change costs an entry in
// the replicated log.
func (r *Reach) report(stations []vip.Station, failure string) {
	var next cluster.Reach
	for _, s := range stations {
		next.MACs = append(next.MACs, s.MACs...)
	}
	slices.Sort(next.MACs)
	next.MACs = slices.Compact(next.MACs)
	if len(next.MACs) > maxMACs {
		next.MACs = nil // a partial list would make the others report failures
	}
	if failure != "" {
		next.Failure = failure
		next.Probe = r.probeFails
		next.Isolated = r.isolated
		next.Term = r.term
		next.Seen = r.reported.Seen
		if time.Since(time.Unix(next.Seen, 0)).Abs() >= refreshTime {
			next.Seen = time.Now().Unix()
		}
	}
	r.reported = next
	r.Report(next)
	r.logged.Note(failure, r.Log, "the end-to-end check of the VIPs no longer fails", func() {
		r.Log.Warn("the VIPs are unreachable from this host", zap.String("reason", failure), zap.String("hint", reachHint(next)))
	})
}

// Unreachable returns a diagnostic for each member that reports a failure of the current holder. They are critical
// if no standby that can judge disagrees. A member that reaches nobody on that network cannot judge, and gets a warning
// about itself. segments returns what a member has reported.
func Unreachable(s cluster.Status, segments func(id string) []hostreport.Segment) (found []diag.Diagnostic) {
	var failing []cluster.MemberStatus
	reaches := "" // the name of a standby that does
	for _, m := range s.Members {
		if s.Leader.ID == "" || m.Stopped || m.Contact > s.Detect {
			continue
		}
		isCurrent := m.Reach.Term == s.Term && (m.Contact >= 0 || time.Since(time.Unix(m.Reach.Seen, 0)) < staleTime)
		if m.Reach.Failure != "" && isCurrent {
			failing = append(failing, m)
		} else if m.ID != s.Leader.ID && m.Reach.Failure == "" && judges(m, segments(m.ID)) {
			reaches = m.Name
		}
	}
	for _, m := range failing {
		failure := cluster.Brief(m.Reach.Failure)
		switch {
		case m.Reach.Isolated:
			found = append(found, diag.MemberIsolated(m.Name, failure))
		case reaches != "":
			found = append(found, diag.StandbyMissesVIP(m.Name, reaches, failure))
		default:
			d := diag.VIPUnreachable(s.Leader.Name, m.Name, failure, reachHint(m.Reach))
			found = append(found, d.CriticalIf(true))
		}
	}
	return found
}

// MissesGateway implements [Network.MissesGateway]. A gateway that is a VIP fails with its holder, and shows nothing.
func MissesGateway(network lan.Network, a vip.Address, isVIP func(netip.Addr) bool) bool {
	neighbours := network.Neighbours(a.Interface, a.Prefix.Addr().Is6())
	if len(neighbours) == 0 || !neighbours[0].Gateway || isVIP(neighbours[0].Addr) {
		return false
	}
	q := lan.Question{Link: a.Interface, Target: neighbours[0].Addr, Counts: func(net.HardwareAddr) bool { return true }}
	for range vip.Questions {
		if mac, err := network.Ask(q); mac != nil || err != nil {
			return false
		}
	}
	return true
}

func reachHint(r cluster.Reach) string {
	if r.Probe {
		return "check the service and the firewall on the holder"
	}
	return "run `vipd doctor` on both hosts, and check their switch ports and VLANs"
}
