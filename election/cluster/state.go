package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// Holder identifies a holder by the name and address that it had when it took
// over the VIPs.
type Holder struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Intent announces a switchover: why the holder of a term is about to hand
// over.
type Intent struct {
	Term   uint64 `json:"term"`
	Reason string `json:"reason"`
	Cause  Cause  `json:"cause,omitempty"`
}

// State is the replicated state. It is small and never modified in place, so a
// copy can be read without a lock.
type State struct {
	Cluster string        `json:"cluster"`
	Detect  time.Duration `json:"detect"`          // nanoseconds
	Timing  Timing        `json:"timing,omitzero"` // zero until detect is changed
	Members []Member      `json:"members"`
	History History       `json:"history"`
	Past    Past          `json:"past"` // changes older than History
	// Total downtime. A more accurate measurement never reduces it.
	Unheld time.Duration `json:"unheld,omitempty"`
	// The last two intents: a new one may arrive before the previous one has led
	// to a change.
	Intents []Intent `json:"intents"`
	Frozen  *Freeze  `json:"frozen,omitempty"`
	Drills  []Drill  `json:"drills,omitempty"` // the last ten, the newest last

	Appointment Appointment `json:"appointment,omitzero"` // the scheduled switchover
	Witness     Witness     `json:"witness,omitzero"`     // the object-store witness

	// Only in the default group's log: the named groups, and the member that is
	// about to be removed. The groups remove that member first, while it can
	// still acknowledge the change.
	Groups  []GroupInfo `json:"groups,omitempty"`
	Leaving string      `json:"leaving,omitempty"` // a member ID
	Claims  []Claim     `json:"claims,omitempty"`

	// Only in a named group's log: the value of [GroupInfo.MissedFreezes] that Frozen
	// reflects.
	FreezesSeen uint64 `json:"freezes_seen,omitempty"`

	Authority trust.Authority `json:"authority,omitzero"`
	Tokens    []Token         `json:"tokens,omitempty"`   // the newest last
	Enrolled  []Enrolment     `json:"enrolled,omitempty"` // hosts that have a join certificate but are not members yet
	Removed   []string        `json:"removed,omitempty"`  // ids of the last 1,000 removed members

	// The next three fields are only used with fencing.

	// The holder of the last term in the history; nil if it does not use fencing.
	Holder *Holder `json:"holder,omitempty"`
	// The last term whose holder gracefully stopped the service and released the
	// VIPs.
	Released uint64 `json:"released,omitempty"`
	// Unfenced lists the earlier holders that did not release gracefully and are not known to be fenced, oldest first.
	Unfenced []Holder `json:"unfenced,omitempty"`
}

// Command is one entry of the replicated log. Exactly one field is set, apart
// from the modifiers By, Idle, Term and FreezesSeen.
type Command struct {
	Found  *State  `json:"found,omitempty"`
	Member *Member `json:"member,omitempty"`
	Forget string  `json:"forget,omitempty"` // the id of a removed member
	Intent *Intent `json:"intent,omitempty"`
	Holder *Change `json:"holder,omitempty"`
	Freeze *Freeze `json:"freeze,omitempty"`
	Thaw   bool    `json:"thaw,omitempty"`
	Fenced *Holder `json:"fenced,omitempty"` // with Term: fenced by the holder of that term
	Drill  *Drill  `json:"drill,omitempty"`  // adds or updates a drill
	// Replaces the scheduled switchover; the zero value cancels it.
	Appoint *Appointment `json:"appoint,omitempty"`
	Group   *GroupInfo   `json:"group,omitempty"`   // bootstraps a group or marks it dormant
	Leaving *string      `json:"leaving,omitempty"` // ID of the member being removed; "" cancels the removal
	Claim   *Claim       `json:"claim,omitempty"`   // replaces an earlier claim of that member
	Witness *Witness     `json:"witness,omitempty"` // replaces the object-store witness; the zero value removes it

	Authority *trust.Authority `json:"authority,omitempty"`
	Token     *Token           `json:"token,omitempty"`  // a new token
	Revoke    string           `json:"revoke,omitempty"` // the id of a token
	Enrol     *Enrolment       `json:"enrol,omitempty"`

	Timing *Timing `json:"timing,omitempty"` // a step of a change of detect

	Measurement *Measurement `json:"measurement,omitempty"` // for the last change of holder or an earlier one

	Split *Split `json:"split,omitempty"` // amends a change of holder

	// A member that the next holder has to fence, since it may still run the service of a group that this one replaces.
	Unstopped *Holder `json:"unstopped,omitempty"`

	Released bool    `json:"released,omitempty"` // with Term: the holder of that term has released the VIPs
	By       *Holder `json:"by,omitempty"`       // with Holder: the new holder, if it uses fencing
	Idle     bool    `json:"idle,omitempty"`     // with Holder: the new holder runs no service yet, and leaves the fencing to whoever does
	Term     uint64  `json:"term,omitempty"`

	FreezesSeen uint64 `json:"freezes_seen,omitempty"` // with Freeze or Thaw, see [State.FreezesSeen]
}

// Apply returns the state after c.
func (s State) Apply(c Command) State {
	next := s.execute(c)
	if next.Holder == nil && s.configured() && !next.configured() {
		next.Unfenced = nil // or they would be fenced when the group is configured again, however much later
	}
	return next
}

// configured reports whether the group is in the file of any member.
func (s State) configured() bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool { return len(m.Addresses) > 0 || m.NoAddress })
}

func (s State) execute(c Command) State {
	switch {
	case c.Found != nil:
		if s.Cluster == "" {
			s.Cluster = c.Found.Cluster
			s.Detect = c.Found.Detect
			s.Authority = c.Found.Authority
			s.Witness = c.Found.Witness
		}
	case c.Member != nil:
		s.Members = append(without(s.Members, c.Member.ID), s.withMaintenanceLock(*c.Member))
		slices.SortFunc(s.Members, func(a, b Member) int { return CompareNames(a.Name, b.Name) })
		s.Enrolled = s.enrolmentsExcept(c.Member.ID)
	case c.Timing != nil:
		s = s.withTiming(*c.Timing)
	case c.Group != nil:
		s = s.withGroup(*c.Group)
	case c.Claim != nil:
		s = s.withClaim(*c.Claim)
	case c.Leaving != nil:
		s.Leaving = *c.Leaving
	case c.Forget != "":
		s.Leaving = ""
		s.Members = without(s.Members, c.Forget)
		s.Enrolled = s.enrolmentsExcept(c.Forget)
		s = s.withoutClaim(c.Forget)
		s.Removed = lastOf(append(slices.Clone(s.Removed), c.Forget), maxRemoved)
	case c.Authority != nil:
		s = s.withAuthority(*c.Authority)
	case c.Token != nil:
		s.Tokens = s.withToken(*c.Token)
	case c.Revoke != "":
		s = s.revoke(c.Revoke)
	case c.Enrol != nil:
		s = s.enrol(*c.Enrol)
	case c.Intent != nil:
		s.Intents = append(slices.Clone(s.Intents[max(0, len(s.Intents)-1):]), *c.Intent)
	case c.Holder != nil:
		s = s.record(*c.Holder, c.By, c.Idle)
	case c.Fenced != nil && s.holds(c.Term):
		s.Unfenced = slices.DeleteFunc(slices.Clone(s.Unfenced), func(p Holder) bool { return p == *c.Fenced })
	case c.Unstopped != nil && !slices.Contains(s.Unfenced, *c.Unstopped):
		s.Unfenced = append(slices.Clone(s.Unfenced), *c.Unstopped)
	case c.Measurement != nil:
		s = s.withMeasurement(*c.Measurement)
	case c.Split != nil:
		s = s.withSplit(*c.Split)
	case c.Released:
		s.Released = max(s.Released, c.Term)
	case c.Freeze != nil:
		s = s.withFreeze(cmp.Or(s.Frozen, c.Freeze), c.FreezesSeen)
	case c.Thaw:
		s = s.withFreeze(nil, c.FreezesSeen)
	case c.Drill != nil:
		s.Drills = s.withDrill(*c.Drill)
	case c.Appoint != nil:
		s.Appointment = *c.Appoint
	case c.Witness != nil:
		s.Witness = *c.Witness
	}
	return s
}

// holds reports whether the last holder in the history is that of term. Once
// another member has taken over, reports from the earlier holder are ignored.
func (s State) holds(term uint64) bool {
	n := len(s.History)
	return n > 0 && s.History[n-1].Term == term
}

// record appends a change of holder, filling in the previous holder and the
// reason that it gave for a switchover. A term has one holder, so a second
// record for it is ignored. by is the new holder if it uses fencing, and nil
// otherwise. It never has to fence itself, or an earlier host at its address.
func (s State) record(c Change, by *Holder, idle bool) State {
	var before uint64
	if n := len(s.History); n > 0 {
		before = s.History[n-1].Term
		if before >= c.Term {
			return s
		}
		c.From = s.History[n-1].To
	}
	for _, i := range s.Intents {
		if i.Term == before && (i.Term+1 == c.Term || i.Cause == ByRecovery) { // ignore intents of leaders that never held; a recovery skips terms
			c.Reason = i.Reason
			c.Asked = i.Cause == ByOperator
			c.Cloud = i.Cause == ByCloud
			c.Planned = i.Cause != ByRecovery
			c.ReasonCode = i.Cause.code()
		}
	}
	c = s.markDrill(c, before)
	switch {
	case by != nil:
		s.Unfenced = slices.DeleteFunc(s.toFence(c, s.Released == before), by.replaces)
	case idle && s.configured() && (s.Holder != nil || len(s.Unfenced) > 0):
		self := s.holderNamed(c.To)
		s.Unfenced = slices.DeleteFunc(s.toFence(c, s.Released == before), self.replaces)
	default:
		s.Unfenced = nil
	}
	s.Holder = by
	s.Unheld += max(0, c.Unheld) // only a restart comes with its downtime
	return s.appendHistory(c)
}

// toFence returns the hosts that may still run the service at the change c: those
// still unfenced, plus the last holder unless it released the VIPs.
func (s State) toFence(c Change, released bool) []Holder {
	last := s.Holder
	if last == nil && c.From != "" { // without fencing, the last holder did not record a release
		last = new(s.holderNamed(c.From))
		released = c.Planned
	}
	owed := slices.Clone(s.Unfenced)
	if last != nil && !released && !slices.Contains(owed, *last) {
		owed = append(owed, *last)
	}
	return owed
}

// holderNamed returns the member of that name. One that was removed from the cluster has its name as its ID.
func (s State) holderNamed(name string) Holder {
	if m, known := s.find(func(m Member) bool { return m.Name == name }); known {
		return Holder{m.ID, m.Name, m.Address}
	}
	return Holder{ID: name, Name: name}
}

// replaces reports whether p is h, or an earlier host at its address.
func (h Holder) replaces(p Holder) bool {
	return p.ID == h.ID || (p.Address == h.Address && h.Address != "")
}

// Member returns the member with the given id.
func (s State) Member(id string) (Member, bool) {
	return s.find(func(m Member) bool { return m.ID == id })
}

func (s State) find(match func(Member) bool) (Member, bool) {
	i := slices.IndexFunc(s.Members, match)
	if i < 0 {
		return Member{}, false
	}
	return s.Members[i], true
}

// Namesake returns another member with the same name as m, ignoring case.
func (s State) Namesake(m Member) (Member, bool) {
	return s.find(func(o Member) bool { return o.ID != m.ID && strings.EqualFold(o.Name, m.Name) })
}

// Versions lists each member's version. When the list changes, another version
// may have dropped unknown fields from other members' records.
func (s State) Versions() (text string) {
	for _, m := range s.Members {
		text += m.ID + " " + m.Version + "\n"
	}
	return text
}

// lastOf returns the last n of a list.
func lastOf[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

// withAuthority returns s after a CA change. It ignores a CA that is not the direct
// successor of the current one. Each change revokes all tokens, because they
// either name the old CA or were created while it was trusted. The start of a
// rotation also cancels pending enrolments, whose certificates come from the
// old CA.
func (s State) withAuthority(a trust.Authority) State {
	if !a.Follows(s.Authority) {
		return s
	}
	s.Authority = a
	s.Tokens = nil
	if a.Changing() {
		s.Enrolled = nil
	}
	return s
}
