package azure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// View is a member's input to [Decide].
type View struct {
	Now        time.Time // also sets the time zone for messages
	Read       []Event   // the events from this host's metadata service
	Hosts      []Host    // all members, including this host; best successor first
	Needed     int       // quorum size
	Frozen     bool      // switchovers are blocked
	Undrained  bool      // a load balancer still sends new connections to this host, which relays them
	HandedOver []string  // the Occasion of each earlier switchover, see [HandOver]
}

// Host is a member of the cluster.
type Host struct {
	Name   string
	VM     string // the name of its virtual machine; empty if unknown
	Self   bool   // this host
	Leads  bool   // holds the VIPs or is about to
	Fit    bool   // eligible to take over the VIPs
	Voter  bool
	Heard  bool    // reachable
	Mute   bool    // unreachable for a long time
	Turn   bool    // has the maintenance lock, which the cluster gives to one member at a time
	Events []Event // the events that the member has reported
}

// Plan lists the actions that this host should take now.
type Plan struct {
	Report     []Event   // events to report to the other members
	Endangered bool      // an event affects this host, which should rank last among the healthy members
	Imminent   bool      // such an event is near, so load balancers should drain this host
	Turn       bool      // request the maintenance lock
	HandOver   *HandOver // nil if no switchover is due
	Approve    []string  // IDs of the events to approve
	Notices    []Notice  // one for each event that affects members, sorted by ID
}

// HandOver is a switchover to the member To because of Event.
type HandOver struct {
	To       string
	Reason   string
	Occasion string // deduplication key: one switchover per occasion
	Drained  bool   // To has an event too, so load balancers have yet to take it back
	Event
}

// Notice tells operators about an event and vipd's response. The text is stable
// while nothing changes.
type Notice struct {
	Event
	Text string
}

const (
	distantThreshold = time.Hour   // the usual notice is up to 15 min; days for failing hardware
	lastCall         = time.Minute // before the start of an event, which can then wait no longer
	maxReported      = 8           // events per host, since each goes into the replicated state
)

// danger is how imminent a host's interruption is.
type danger int

const (
	none    danger = iota
	distant        // the hardware may fail, or the event is days away
	near
	evicted // the machine is about to be removed
)

// danger returns how imminent an event is. A distant event eventually becomes
// near.
func (v View) danger(e Event) danger {
	if !e.Started && e.NotBefore.Sub(v.Now) > distantThreshold {
		return distant
	}
	if e.Kind == "Preempt" || e.Kind == "Terminate" {
		return evicted
	}
	return near
}

func (e Event) affects(h Host) bool {
	return h.VM != "" && slices.ContainsFunc(e.VMs, func(vm string) bool { return strings.EqualFold(vm, h.VM) })
}

// decision is a View with the events of all members merged.
type decision struct {
	View
	known []Event
}

// Decide returns this host's response to the events that it or another member
// has read.
//
// An affected holder hands over to a host at lower risk: once when the event is
// announced, and again when a distant event becomes near. Until the event is
// over, the host ranks last among the healthy members. Azure lists a started
// event for up to ten minutes, so a host that is eligible again has probably got
// through it. Such a host takes over if the holder's own event cannot wait.
//
// An event is approved once the members that it interrupts hold nothing. Only
// the one member with the maintenance lock may be interrupted, and a quorum
// must remain, so of two events for two of three voters, the second waits.
// Events that were announced far in advance, or that also affect machines
// outside the cluster, are left to Azure.
func Decide(v View) Plan {
	v.Read = v.ofMembers()
	d := decision{v, v.all()}
	self := d.self()
	p := Plan{
		Report: v.Read, Endangered: d.threat(self) > none, Imminent: d.threat(self) >= near, Turn: d.wantsLock(self), HandOver: d.handOver(self),
	}
	for _, e := range d.known {
		approved, outcome := d.judge(e)
		if approved && contains(v.Read, e.ID) {
			p.Approve = append(p.Approve, e.ID)
		}
		p.Notices = append(p.Notices, Notice{e, d.text(e) + outcome})
	}
	return p
}

func (v View) self() Host {
	for _, h := range v.Hosts {
		if h.Self {
			return h
		}
	}
	return Host{}
}

// wantsLock reports whether a host should request the maintenance lock: it is
// not the holder, and is being interrupted or would be after an approval. No
// member approves an event before its host has the lock, so a relaying host
// asks only once it is drained.
func (d decision) wantsLock(h Host) bool {
	return !h.Leads && slices.ContainsFunc(d.known, func(e Event) bool {
		approvable := !e.Distant && !e.Others && (h.Turn || !d.Undrained)
		return e.affects(h) && (e.Started || approvable)
	})
}

func contains(events []Event, id string) bool {
	return slices.ContainsFunc(events, func(e Event) bool { return e.ID == id })
}

// ofMembers returns this host's events that affect members, without the names
// of other machines.
func (v View) ofMembers() []Event {
	var events []Event
	for _, e := range v.Read {
		all := len(e.VMs)
		e.VMs = slices.DeleteFunc(slices.Clone(e.VMs), func(vm string) bool {
			return !slices.ContainsFunc(v.Hosts, func(h Host) bool { return strings.EqualFold(h.VM, vm) })
		})
		e.Others = len(e.VMs) < all
		e.Distant = v.danger(e) == distant || v.wasDistant(e.ID)
		if len(e.VMs) > 0 && !contains(events, e.ID) {
			events = append(events, e)
		}
	}
	slices.SortFunc(events, byStart)
	events = events[:min(len(events), maxReported)]
	slices.SortFunc(events, byID)
	return events
}

// byStart puts the earliest event first. One that has started has no NotBefore.
func byStart(a, b Event) int { return cmp.Or(a.NotBefore.Compare(b.NotBefore), byID(a, b)) }

func byID(a, b Event) int { return strings.Compare(a.ID, b.ID) }

// wasDistant reports whether any member, including this host, has reported the
// event as distant.
func (v View) wasDistant(id string) bool {
	return slices.ContainsFunc(v.Hosts, func(h Host) bool {
		return slices.ContainsFunc(h.Events, func(e Event) bool { return e.ID == id && e.Distant })
	})
}

// all merges this host's events with those of the other members. An unreachable
// member's events count only for that member.
func (v View) all() []Event {
	known := slices.Clone(v.Read)
	for _, h := range v.Hosts {
		for _, e := range h.Events {
			if h.Self || contains(known, e.ID) || (!h.Heard && !e.affects(h)) {
				continue
			}
			if !h.Heard {
				e.VMs = []string{h.VM}
			}
			known = append(known, e)
		}
	}
	slices.SortFunc(known, byID)
	return known
}

// threat returns the greatest danger for a host.
func (d decision) threat(h Host) danger {
	most := none
	for _, e := range d.known {
		if e.affects(h) {
			most = max(most, d.danger(e))
		}
	}
	return most
}

// handOver returns the hand-over that is due; nil if none is.
func (d decision) handOver(self Host) *HandOver {
	to, found := d.successor(self)
	if !self.Leads || !found || d.Frozen {
		return nil
	}
	for _, e := range slices.SortedFunc(slices.Values(d.known), byStart) {
		occasion := fmt.Sprint(e.ID, " ", d.danger(e))
		if e.affects(self) && d.danger(e) == d.threat(self) && !slices.Contains(d.HandedOver, occasion) {
			return &HandOver{to.Name, d.text(e), occasion, d.threat(to) >= near, e}
		}
	}
	return nil
}

// successor returns the best host at lower risk than the holder, if there is one.
func (d decision) successor(holder Host) (Host, bool) {
	threat := d.threat(holder)
	for _, suits := range []func(Host) bool{
		func(h Host) bool { return d.threat(h) < min(near, threat) },
		func(h Host) bool { return d.threat(h) < threat && !d.interrupted(h) }, // an evicted host gives way to one that has a near event
		func(h Host) bool { return d.threat(h) < threat },
		func(h Host) bool { return d.isDue(holder) && d.isThrough(h) },
	} {
		if to, found := d.standby(holder, suits); found {
			return to, true
		}
	}
	return Host{}, false
}

// standby returns the best eligible host other than holder that suits.
func (d decision) standby(holder Host, suits func(Host) bool) (Host, bool) {
	for _, h := range d.Hosts {
		if h.Name != holder.Name && h.Fit && suits(h) {
			return h, true
		}
	}
	return Host{}, false
}

// isDue reports whether an event for a host is about to start.
func (d decision) isDue(h Host) bool {
	return slices.ContainsFunc(d.known, func(e Event) bool { return e.affects(h) && !e.Started && e.NotBefore.Sub(d.Now) <= lastCall })
}

// isThrough reports whether a host stays, and has no near event that is still to start.
func (d decision) isThrough(h Host) bool {
	awaitsEvent := slices.ContainsFunc(d.known, func(e Event) bool { return e.affects(h) && !e.Started && d.danger(e) >= near })
	return d.threat(h) < evicted && !awaitsEvent
}

// interrupted reports whether an event for a host has started.
func (d decision) interrupted(h Host) bool {
	return slices.ContainsFunc(d.known, func(e Event) bool { return e.Started && e.affects(h) })
}

// members returns the members that an event affects.
func (d decision) members(e Event) []Host {
	return slices.DeleteFunc(slices.Clone(d.Hosts), func(h Host) bool { return !e.affects(h) })
}

func (d decision) text(e Event) string {
	var names []string
	for _, h := range d.members(e) {
		names = append(names, h.Name)
	}
	slices.Sort(names)
	return e.text(strings.Join(names, " and "), d.Now.Location())
}

// judge reports whether e may be approved, with an explanation.
func (d decision) judge(e Event) (approved bool, outcome string) {
	switch {
	case e.Started:
		return false, ""
	case e.Distant:
		return false, "; its hardware may fail before: redeploy it yourself when that suits you"
	case e.Others:
		return false, "; vipd leaves that to Azure, since machines outside the cluster are concerned as well"
	}
	var live []Host
	for _, h := range d.members(e) {
		switch {
		case h.Leads:
			return false, d.whyHeld(h)
		case !h.Mute:
			live = append(live, h)
		case !e.User: // a user's event may be meant to recover an unreachable host
			return false, "; vipd leaves that to Azure, since " + h.Name + " is unreachable"
		}
	}
	switch {
	case len(live) > 1:
		return false, "; vipd leaves that to Azure, since several members are concerned"
	case d.remaining(e) < d.Needed:
		return false, "; vipd leaves that to Azure, since too few voters would remain"
	}
	for _, h := range d.Hosts {
		if len(live) > 0 && h.Turn && h.Name != live[0].Name {
			return false, "; vipd approves that when the event for " + h.Name + " is over"
		}
	}
	if len(live) > 0 && live[0].Self && !live[0].Turn && d.Undrained {
		return false, "; vipd approves that when the load balancer has taken " + live[0].Name + " out"
	}
	return len(live) == 0 || live[0].Turn, "; vipd approves that, so it may come at any moment"
}

// whyHeld says why an event for the holder is not approved.
func (d decision) whyHeld(holder Host) string {
	_, handsOver := d.successor(holder)
	later, waits := d.standby(holder, d.isThrough)
	switch {
	case d.Frozen:
		return "; " + holder.Name + " keeps the VIPs, since the cluster is frozen"
	case handsOver:
		return "; vipd approves that when " + holder.Name + " has handed over"
	case waits:
		return "; " + holder.Name + " keeps the VIPs until the event for " + later.Name + " is over, or its own is due"
	}
	return "; " + holder.Name + " keeps the VIPs, since no other host can take over"
}

// remaining counts the reachable voters that neither e nor a started event
// interrupts.
func (d decision) remaining(e Event) int {
	n := 0
	for _, h := range d.Hosts {
		if h.Voter && h.Heard && !e.affects(h) && !d.interrupted(h) {
			n++
		}
	}
	return n
}
