package control

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// findings derives warnings from the status alone, most severe first. A
// warning's text stays the same while its fault lasts, so that a new text means
// a new fault.
func (s Status) findings() []string {
	if s.Cluster.ID == "" || len(s.Cluster.Members) == 0 {
		return s.localFindings()
	}
	found := append(s.formingFindings(), s.holderFindings()...)
	s.Warnings = slices.Concat(s.Warnings, found)
	return append(found, s.localFindings()...)
}

// localFindings returns the findings that need no information from the leader.
func (s Status) localFindings() []string {
	if s.Cluster.ID == "" {
		return append([]string{s.noClusterFinding()}, s.hostFindings()...)
	}
	if len(s.Cluster.Members) == 0 { // removed or not yet admitted: the daemon warns
		return append(s.formingFindings(), s.hostFindings()...)
	}
	return slices.Concat(s.hostFindings(), s.weightFindings(), s.trustFindings(), s.frozenFindings(), s.witnessFindings(), s.memberFindings(), s.sizeFindings())
}

// formingFindings says what keeps this host from bootstrapping with the hosts
// of cluster.expect.
func (s Status) formingFindings() []string {
	if s.Cluster.Forming == "" {
		return nil
	}
	return []string{s.noClusterFinding()}
}

// weightFindings names the weighted checks that fail on the holder. They only lower its priority, so the VIP
// may stay on a host whose service is down.
func (s Status) weightFindings() []string {
	var found []string
	for _, m := range s.Cluster.Members {
		for _, c := range m.Checks {
			if s.Holder != nil && s.Holder.Name == m.Name && c.Weight != 0 && !c.Healthy && c.Reason != "" {
				found = append(found, fmt.Sprintf("check %s fails on the holder %s: %s; it has a weight, so the VIP moves only if a host with a higher priority preempts", c.Name, m.Name, c.Reason))
			}
		}
	}
	return found
}

// noClusterFinding describes a host that is in no cluster, and how it can join one.
func (s Status) noClusterFinding() string {
	if s.Cluster.Forming != "" {
		return "this host is bootstrapping a cluster with the hosts in cluster.expect: " + s.Cluster.Forming
	}
	if s.Cluster.Claimant != "" {
		return fmt.Sprintf("THIS HOST HAS LOST ITS DATA: %s knows it as a member of a cluster; to let it join again, `vipd token create` on a member prints the command to run here", s.Cluster.Claimant)
	}
	return "this host is in no cluster: to join one, `vipd token create` on a member prints the command to run here; only if there is none yet, `vipd init` bootstraps one"
}

// holderFindings reports a missing holder or quorum, and problems of a holder
// on another host.
func (s Status) holderFindings() []string {
	var found []string
	if q := s.Cluster.Quorum; q.Reachable != nil && *q.Reachable < q.Needed {
		found = append(found, fmt.Sprintf("%s can be reached and %d are needed: nobody can hold the VIPs",
			voters(*q.Reachable), q.Needed))
	}
	if s.Holder != nil {
		found = append(found, s.Holder.serviceFindings()...)
	}
	switch leader := s.leader(); {
	case s.Bare() && leader != nil: // no VIPs to hold
	case s.Holder != nil && s.Holder.Name != s.Node.Name:
		return append(found, s.Holder.findings(leader)...)
	case s.Holder != nil || s.Node.State == StateMaster: // hostFindings says more about this host
	case leader != nil && leader.Witness:
		found = append(found, "nobody is known to hold the VIPs: "+s.whyNotHeld())
	case leader != nil:
		found = append(found, fmt.Sprintf("nobody is known to hold the VIPs: %s %s", leader.Name, leader.Why))
	case s.promiseFinding() != "":
		found = append(found, s.promiseFinding())
	default:
		found = append(found, "no leader is known here: too few members reach each other, or an election is under way; members that this host cannot reach may have one")
	}
	return found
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
func (h Holder) findings(leader *Member) []string {
	switch {
	case h.Failure != "":
		return []string{fmt.Sprintf("%s holds, but %s", h.Name, h.Failure)}
	case h.Starting > slowHook && leader != nil && leader.SlowHook != "":
		return []string{fmt.Sprintf("the notify script (%s) of %s still runs, so the service has not been started yet", leader.SlowHook, h.Name)}
	case h.Starting > slowHook && h.Service == "":
		return []string{fmt.Sprintf("%s is still starting the service, so it may not be up yet", h.Name)}
	}
	return nil
}

// hostFindings says what is wrong on this host.
func (s Status) hostFindings() []string {
	var found []string
	if s.Node.Paused && !s.Bare() {
		found = append(found, "THIS HOST IS PAUSED and does not take over the VIPs: `vipd resume` after the maintenance")
	}
	if !s.Gate.Armed {
		found = append(found, Because("the gate is not armed, so this host cannot become the leader", s.Gate.Error))
	}
	if leader := s.leader(); s.Node.State == StateFault && s.Gate.Armed && !(leader != nil && leader.Self && s.warns(s.Node.Reason)) {
		found = append(found, Because("this host is in FAULT", s.Node.Reason))
	}
	if s.Node.State == StateMaster && !s.VIP.Bound {
		found = append(found, "this host holds the lease but the VIPs are not bound")
	}
	if s.Node.State != StateMaster && s.VIP.Bound {
		found = append(found, "the VIPs are bound though this host does not hold them (the gate blocks their traffic)")
	}
	return append(found, s.hookFindings()...)
}

// slowHook is how long the notify script may run before a warning says so.
const slowHook = Millis(time.Second)

// hookFindings says what is wrong with the notify script. A script that runs with MASTER starts the
// service.
func (s Status) hookFindings() []string {
	h := s.Hooks
	took, since := Millis(s.Time.Sub(h.Last)), s.clock(h.Last)
	switch {
	case h.Running == StateMaster && took > slowHook:
		return []string{fmt.Sprintf("the notify script (MASTER) has been running since %s, so the service may not be up yet", since)}
	case h.Running != "" && took > slowHook && s.Lease.Held:
		return []string{fmt.Sprintf("the notify script (%s) has been running since %s; the switchover waits for it", h.Running, since)}
	case h.Running != "" && took > slowHook:
		return []string{fmt.Sprintf("the notify script (%s) has been running since %s", h.Running, since)}
	case slices.ContainsFunc(s.Warnings, func(w string) bool { return h.LastError != "" && strings.Contains(w, h.LastError) }):
		return nil // another warning already includes the error
	case h.Running == "" && h.LastError != "":
		return []string{Because("the last run of the notify script ("+h.LastState+") failed", h.LastError)}
	}
	return nil
}

// lateRenewal is the remaining certificate lifetime below which renewal must
// have failed. Renewal starts when two thirds of the certificate's year remain.
const lateRenewal = 60 * 24 * time.Hour

// trustFindings reports an expiring certificate and a stalled CA rotation.
func (s Status) trustFindings() []string {
	var found []string
	switch left := s.Trust.Ends.Sub(s.Time); {
	case s.Trust.Ends.IsZero():
	case left <= 0:
		found = append(found, "the certificate of this host has expired according to its clock, and is being replaced: is the clock right (`timedatectl`)? if this stays, `journalctl -u vipd` says why")
	case left < lateRenewal:
		found = append(found, fmt.Sprintf("the certificate of this host expires on %s and was not renewed: `journalctl -u vipd` says why", s.Trust.Ends.In(s.Time.Location()).Format(time.DateOnly)))
	}
	if s.Trust.Rotating && len(s.Trust.Waiting) > 0 {
		found = append(found, fmt.Sprintf("the certification authority is being replaced, and that waits for %s: start vipd there, or `vipd remove` those that will not return",
			strings.Join(s.Trust.Waiting, ", ")))
	}
	return found
}

// frozenFindings says that an operator has frozen the cluster.
func (s Status) frozenFindings() []string {
	f := s.Cluster.Frozen
	if f == nil || s.Bare() {
		return nil
	}
	return []string{fmt.Sprintf("%s froze the cluster at %s: the VIPs move only if their holder fails, is stopped, or cannot hold at all; `vipd thaw` ends it",
		f.By, f.Time.In(s.Time.Location()).Format("2006-01-02 15:04"))} // without the seconds: groups are frozen one by one
}

// clock formats t in the daemon's time zone.
func (s Status) clock(t time.Time) string {
	return t.In(s.Time.Location()).Format(time.DateTime)
}

// memberFindings says what is wrong with the members.
func (s Status) memberFindings() []string {
	var found []string
	for _, m := range s.Cluster.Members {
		switch {
		case m.Store != "": // see witnessFindings
		case m.Stopped:
			found = append(found, fmt.Sprintf("vipd was stopped on %s: `systemctl start vipd` there after the maintenance", m.Name))
		case m.Contact != nil && *m.Contact > s.Cluster.Detect:
			found = append(found, m.Name+" is unreachable: check that host, vipd on it, and the network")
		case m.Witness, m.Paused: // need not be healthy
		case s.otherAddresses(m) != "":
			found = append(found, fmt.Sprintf("%s has different VIPs: %s; it takes over only if no other host can. Change its file, and run `vipd reload` there", m.Name, s.otherAddresses(m)))
		case !m.Healthy && !m.Excluded && !(m.Self && s.Node.State == StateFault) && !((m.Self || m.Leader) && s.warns(m.Reason)):
			found = append(found, Because(m.Name+" is not healthy", m.Reason))
		}
	}
	for _, m := range s.Cluster.Members {
		if m.StopFailure != "" && !m.Self { // hookFindings covers this host
			found = append(found, fmt.Sprintf("the service may still run on %s, where %s", m.Name, m.StopFailure))
		}
		if m.Paused && !m.Self && !s.Bare() {
			found = append(found, fmt.Sprintf("%s is paused: `vipd resume %[1]s` after the maintenance", m.Name))
		}
	}
	if v := s.versions(); len(v) > 1 {
		found = append(found, "the members run different versions: "+strings.Join(v, ", "))
	}
	return found
}

// otherAddresses describes how a member's configured VIPs differ from the
// leader's; "" if they do not, or if that is unknown.
func (s Status) otherAddresses(m Member) string {
	leader := s.leader()
	if leader == nil || !leader.reportsAddresses() || !m.reportsAddresses() {
		return ""
	}
	var parts []string
	if missing := without(leader.Addresses, m.Addresses); len(missing) > 0 {
		parts = append(parts, fmt.Sprintf("not %s, as %s has", strings.Join(missing, ", "), leader.Name))
	}
	if more := without(m.Addresses, leader.Addresses); len(more) > 0 {
		parts = append(parts, fmt.Sprintf("%s, which %s lacks", strings.Join(more, ", "), leader.Name))
	}
	return strings.Join(parts, ", and ")
}

// without returns the texts of list that other lacks.
func without(list, other []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(text string) bool { return slices.Contains(other, text) })
}

// warns reports whether a warning of the daemon contains that text already.
func (s Status) warns(of string) bool {
	return of != "" && slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, of) })
}

// sizeFindings warns if the cluster is too small to tolerate a failure.
func (s Status) sizeFindings() []string {
	voters, witnesses := s.voters()
	switch {
	case voters == 1 && len(s.Cluster.Members) == 1:
		return []string{"one voter: losing this host causes an outage; join two more, or one and a witness"}
	case voters == 1 && len(s.Cluster.Members) == 2:
		return []string{"only one of the two members has a vote, and losing it causes an outage; join a third, or run `vipd witness add`, and all have one"}
	case voters == 1:
		return []string{"only one member has a vote, and losing it causes an outage until the others have caught up and have theirs"}
	case voters == 2 && len(s.Cluster.Members) > 2:
		return []string{"two members have a vote, and the loss of either stops the service until another one has caught up and has its vote"}
	case voters == 2 && witnesses == 0:
		return []string{"with two hosts that vote the loss of either stops the service; add a third, or a witness: `vipd witness add` needs no machine"}
	case voters == 2:
		return []string{"with one host and a witness the loss of either stops the service; add a host"}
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

func voters(n int) string {
	if n == 1 {
		return "one voter"
	}
	return fmt.Sprintf("%d voters", n)
}

// Because returns what with the reason why, if there is one.
func Because(what, why string) string {
	if why == "" {
		return what
	}
	return what + ": " + why
}
