package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// findings derives diagnostics from the status alone.
func (s Status) findings() []Diagnostic {
	if s.Cluster.ID == "" || len(s.Cluster.Members) == 0 {
		return s.localFindings()
	}
	found := append(s.formingFindings(), s.holderFindings()...)
	s.Diagnostics = slices.Concat(s.Diagnostics, found)
	return append(found, s.localFindings()...)
}

// localFindings returns the findings that need no information from the leader.
func (s Status) localFindings() []Diagnostic {
	if s.Cluster.ID == "" {
		return append([]Diagnostic{s.noClusterFinding()}, s.hostFindings()...)
	}
	if len(s.Cluster.Members) == 0 { // removed or not yet admitted: the daemon warns
		return append(s.formingFindings(), s.hostFindings()...)
	}
	return slices.Concat(s.hostFindings(), s.weightFindings(), s.trustFindings(), s.frozenFindings(), s.witnessFindings(),
		s.pairFindings(), s.memberFindings(), s.standbyFindings(), s.sizeFindings())
}

// formingFindings says what keeps this host from bootstrapping with the hosts
// of cluster.expect.
func (s Status) formingFindings() []Diagnostic {
	if s.Cluster.Forming == "" {
		return nil
	}
	return []Diagnostic{s.noClusterFinding()}
}

// weightFindings names the weighted checks that fail on the holder. They only lower its priority, so the VIP
// may stay on a host whose service is down.
func (s Status) weightFindings() []Diagnostic {
	var found []Diagnostic
	for _, m := range s.Cluster.Members {
		holds := s.Holder != nil && s.Holder.Name == m.Name
		for _, c := range m.Checks {
			if holds && c.Weight != 0 && !c.Healthy && c.Reason != "" {
				found = append(found, diag.WeightedCheckFails(c.Name, m.Name, c.Reason))
			}
		}
	}
	return found
}

// noClusterFinding describes a host that is in no cluster, and how it can join one.
func (s Status) noClusterFinding() Diagnostic {
	switch {
	case s.Cluster.Forming != "":
		d := diag.Bootstrapping(s.Cluster.Forming)
		if s.leader() == nil {
			d.Severity = diag.Critical
		}
		return d
	case s.Cluster.Claimant != "":
		return diag.OwnDataLost(s.Node.Name, s.Cluster.Claimant)
	}
	return diag.NoCluster()
}

// holderFindings reports a missing holder or quorum, and problems of a holder
// on another host.
func (s Status) holderFindings() []Diagnostic {
	var found []Diagnostic
	if q := s.Cluster.Quorum; q.Reachable != nil && *q.Reachable < q.Needed {
		found = append(found, diag.NoQuorum(*q.Reachable, q.Needed))
	}
	if s.Holder != nil {
		found = append(found, s.Holder.serviceFindings()...)
	}
	switch leader := s.leader(); {
	case s.Bare() && leader != nil: // no VIPs to hold
	case s.Stopped() && leader != nil:
		found = append(found, s.stoppedFinding())
	case s.Holder != nil && s.Holder.Name != s.Node.Name:
		return append(found, s.Holder.findings(leader)...)
	case s.Holder != nil: // the daemon and hostFindings say more about this host
	case s.HolderUnknown():
		found = append(found, diag.HolderUnknown(leader.Name))
	case leader != nil && leader.Witness:
		found = append(found, diag.NoHolder(leader.Name, s.whyNotHeld()))
	case leader != nil:
		found = append(found, diag.NoHolder(leader.Name, leader.Name+" "+leader.Why))
	default:
		found = append(found, s.noLeaderFinding())
	}
	if s.Bare() { // the named groups have leaders of their own
		for i := range found {
			found[i].Severity = diag.Warning
		}
	}
	return found
}

// HolderUnknown reports whether Holder is nil only because the leader, whose heartbeats arrive, has not answered
// this host's query.
func (s Status) HolderUnknown() bool {
	leader := s.leader()
	if leader == nil || leader.Self || leader.Witness {
		return false
	}
	heard := leader.Contact != nil && *leader.Contact <= s.Cluster.Detect
	unanswered := s.Holder == nil && s.Cluster.Quorum.Reachable == nil
	return heard && unanswered
}

// whyNotHeld lists why each member, other than witnesses, does not hold.
func (s Status) whyNotHeld() string {
	var reasons []string
	for _, m := range s.Cluster.Members {
		if !m.Witness {
			reasons = append(reasons, m.Name+": "+m.Why)
		}
	}
	if len(reasons) == 0 {
		return "all members are witnesses"
	}
	return strings.Join(reasons, "; ")
}

// leader returns the member that leads, nil if no leader is known.
func (s Status) leader() *Member {
	i := slices.IndexFunc(s.Cluster.Members, func(m Member) bool { return m.Leader })
	if i < 0 {
		return nil
	}
	return &s.Cluster.Members[i]
}

// findings reports problems with the service on a remote holder. leader is its record, or nil.
func (h Holder) findings(leader *Member) []Diagnostic {
	switch {
	case h.Failure != "":
		d := diag.HolderFailing(h.Name, h.Failure)
		d.Code = cmp.Or(diag.Code(h.FailureCode), d.Code)
		if h.FailureCode == "" && h.Service == ServiceUp {
			d.Severity = diag.Warning // a check has just failed, and the holder has yet to act on it
		}
		return []Diagnostic{d}
	case h.Waiting:
		return []Diagnostic{diag.ServiceWaits(h.Name)}
	case h.Starting > slowHook && leader != nil && leader.SlowHook != "":
		return []Diagnostic{diag.ServiceAwaitsHook(h.Name, leader.SlowHook)}
	case h.Starting > slowHook && (h.Service == "" || h.Service == ServiceUp):
		return []Diagnostic{diag.ServiceStarting(h.Name)}
	}
	return nil
}

// hostFindings says what is wrong on this host.
func (s Status) hostFindings() []Diagnostic {
	var found []Diagnostic
	if s.Node.Paused && !s.Bare() {
		found = append(found, diag.HostPaused(s.Node.Name))
	}
	if !s.Gate.Armed {
		found = append(found, diag.GateNotArmed(s.Node.Name, s.Gate.Error))
	}
	if s.Node.State == StateFault {
		found = append(found, s.withBackoff(diag.HostFault(s.Node.Name, s.Node.Reason)))
	}
	if s.Node.State == StateMaster && !s.VIP.Bound && s.Lease.Held {
		found = append(found, diag.VIPsNotBound())
	}
	if s.Node.State != StateMaster && s.VIP.Bound && !s.Lease.Held {
		found = append(found, diag.VIPsLeft())
	}
	return append(found, s.hookFindings()...)
}

// slowHook is how long the notify script may run before a warning says so.
const slowHook = Millis(time.Second)

// hookFindings says what is wrong with the notify script. A script that runs with MASTER starts the
// service.
func (s Status) hookFindings() []Diagnostic {
	switch h := s.Hooks; {
	case h.Running != "" && Millis(s.Time.Sub(h.Last)) > slowHook:
		return []Diagnostic{diag.HookSlow(h.Running, s.inZone(h.Last), s.Lease.Held)}
	case h.LastError == "":
		return nil
	case h.LastState == StateMaster && s.Node.Backoff != nil && s.reports(s.Node.Name, diag.CodeNoSuccessor, diag.CodeNoHolder):
		return nil // that diagnostic gives the error as its reason
	default:
		return []Diagnostic{diag.HookFailed(h.LastState, h.LastError)}
	}
}

// lateRenewal is the remaining certificate lifetime below which renewal must
// have failed. Renewal starts when two thirds of the certificate's year remain.
const lateRenewal = 60 * 24 * time.Hour

// trustFindings reports an expiring certificate and a stalled CA rotation.
func (s Status) trustFindings() []Diagnostic {
	var found []Diagnostic
	switch left := s.Trust.Ends.Sub(s.Time); {
	case s.Trust.Ends.IsZero():
	case left <= 0:
		found = append(found, diag.CertificateExpired())
	case left < lateRenewal:
		found = append(found, diag.CertificateExpiring(s.inZone(s.Trust.Ends)))
	}
	if s.Trust.Rotating && len(s.Trust.Waiting) > 0 {
		found = append(found, diag.RotationWaiting(s.Trust.Waiting))
	}
	return found
}

// frozenFindings says that an operator has frozen the cluster.
func (s Status) frozenFindings() []Diagnostic {
	f := s.Cluster.Frozen
	if f == nil || s.Bare() {
		return nil
	}
	return []Diagnostic{diag.Frozen(f.By, s.inZone(f.Time))}
}

// inZone returns t in the daemon's time zone.
func (s Status) inZone(t time.Time) time.Time { return t.In(s.Time.Location()) }

// memberFindings says what is wrong with the members.
func (s Status) memberFindings() []Diagnostic {
	// A leader that cannot write stops calling the members, so their silence says nothing about them.
	steppedDown := s.leader() == nil && s.reports(s.Node.Name, diag.CodeDiskTrouble)
	var found []Diagnostic
	for _, m := range s.Cluster.Members {
		switch {
		case m.Store != "": // see witnessFindings
		// A member that has stopped is silent too, and a silent member's health is out of date, so health comes last.
		case m.Stopped:
			found = append(found, diag.MemberStopped(m.Name))
		case m.Contact != nil && *m.Contact > s.Cluster.Detect:
			if !steppedDown {
				found = append(found, diag.MemberUnreachable(m.Name))
			}
		case m.Witness, m.Paused: // need not be healthy
		case s.reports(m.Name, diag.CodeVIPsDiffer): // that warning says why the member counts as unhealthy
		case !m.Self && s.leader() == nil: // its last report may be long out of date
		case !m.Healthy && !m.Excluded:
			found = append(found, s.withBackoff(diag.MemberUnhealthy(m.Name, m.Reason)).CriticalIf(s.isFailedHolder(m)))
		}
	}
	for _, m := range s.Cluster.Members {
		if m.StopFailure != "" && !m.Self && dirty.Untag(m.StopFailure) == "" { // hookFindings covers this host, and the daemon a resource
			found = append(found, diag.ServiceNotStopped(m.Name, m.StopFailure))
		}
		if m.Paused && !m.Self && !s.Bare() {
			found = append(found, diag.MemberPaused(m.Name))
		}
	}
	if v := s.versions(); len(v) > 1 {
		found = append(found, diag.VersionsDiffer(v))
	}
	return found
}

// isFailedHolder reports whether m holds although one of its checks fails, and no other member is about to take over.
func (s Status) isFailedHolder(m Member) bool {
	holds := s.Holder != nil && s.Holder.Name == m.Name
	fails := slices.ContainsFunc(m.Checks, func(c MemberCheck) bool { return c.Weight == 0 && !c.Healthy })
	hasSuccessor := slices.ContainsFunc(s.Cluster.Members, func(other Member) bool {
		gone := other.Stopped || (other.Contact != nil && *other.Contact > s.Cluster.Detect)
		return other.Healthy && other.Able && !other.Witness && !other.Paused && !gone
	})
	return holds && fails && (!hasSuccessor || s.Cluster.Frozen != nil)
}

// withBackoff adds the end of its back-off to a diagnostic about an unhealthy member.
func (s Status) withBackoff(d Diagnostic) Diagnostic {
	for _, m := range s.Cluster.Members {
		if m.Name == d.Subject && !m.RetryAt.IsZero() {
			return d.WithBackoff(m.Name, display.Clock(m.RetryAt, s.Time))
		}
	}
	return d
}

// standbyFindings warns if the service has failed on every host that could take over. Their back-off has ended, so
// they count as healthy, but nothing shows that the cause is gone.
func (s Status) standbyFindings() []Diagnostic {
	var failed []string
	for _, m := range s.Cluster.Members {
		switch gone := m.Contact != nil && *m.Contact > s.Cluster.Detect; {
		case m.Leader, m.Witness, m.Paused, gone, !m.Healthy && !m.Excluded:
		case !m.ServiceFailed:
			return nil
		default:
			failed = append(failed, m.Name)
		}
	}
	if len(failed) == 0 || s.leader() == nil || s.Stopped() {
		return nil
	}
	return []Diagnostic{diag.StandbysFailed(failed)}
}

// sizeFindings warns if the cluster is too small to tolerate a failure.
func (s Status) sizeFindings() []Diagnostic {
	if voters, witnesses := s.voters(); voters == 1 || (voters == 2 && !s.Cluster.Paired()) {
		return []Diagnostic{diag.TooFewVoters(len(s.Cluster.Members), voters, witnesses)}
	}
	return nil
}

func (s Status) voters() (all, witnesses int) {
	for _, m := range s.Cluster.Members {
		if m.Voter {
			all++
		}
		if m.Voter && m.Witness {
			witnesses++
		}
	}
	return all, witnesses
}

// versions returns the different versions that the members run, each with the names of its members.
// Members of unknown version are left out.
func (s Status) versions() []string {
	var order []string
	who := map[string][]string{}
	for _, m := range s.Cluster.Members {
		if m.Version == "" {
			continue
		}
		if who[m.Version] == nil {
			order = append(order, m.Version)
		}
		who[m.Version] = append(who[m.Version], m.Name)
	}
	for i, v := range order {
		order[i] = fmt.Sprintf("%s (%s)", v, strings.Join(who[v], ", "))
	}
	return order
}

// Because returns what with the reason why, if there is one.
func Because(what, why string) string {
	if why == "" {
		return what
	}
	return what + ": " + why
}
