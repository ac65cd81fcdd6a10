package lanwatch

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/vip/lan"
)

// Outside alone decides what this host sends to the service ports of the other hosts, and how often. A firewall takes
// repeated attempts on closed ports for a scan, and its ban would cut the peer link too. The firewall counts by sender,
// so all groups and all callers share one budget for each host:
//
//   - [Outside.Test] is the regular test, for the status; see outside_routine.go.
//   - [Outside.Try] runs drill.probe.
//   - [Outside.Answers] is a pair's ping, for its takeover.
//
// An Outside is safe for concurrent use.
type Outside struct {
	Ping  func(lan.Ping) bool
	Knock func(lan.Knock) lan.Reply
	Once  func(context.Context, health.Probe) error

	mu      sync.Mutex // never held while a reply is awaited
	records map[Target]*record
	sent    []packet // within budgetWindow, oldest first
}

// Target is a port on another host.
type Target struct {
	Host string // the member's ID
	At   netip.AddrPort
	// VIP says that the service listens there, so that a reset is a failure. At a host's own address, a reset has
	// passed the firewall.
	VIP bool
}

// sharesBudget reports whether a firewall would add up the packets for two targets. Echo requests are no port scan.
func (t Target) sharesBudget(other Target) bool {
	if t.At.Port() == lan.Echo || other.At.Port() == lan.Echo {
		return t == other
	}
	return t.Host == other.Host
}

// record is what the attempts on one target have shown.
type record struct {
	tried      time.Time
	failures   int       // attempts in a row that a client would not have been served by
	unanswered int       // attempts in a row without any reply
	hasWorked  bool      // some attempt has succeeded
	timeouts   int       // runs of drill.probe in a row that have failed slowly, or were held back by silence
	timedOut   time.Time // when the last of those was
	pinged     time.Time // when a pair's ping was last answered
	routine
}

// packet is a SYN or an echo request that counts against a budget. A packet counts as unanswered from the moment it is
// sent.
type packet struct {
	to       Target
	at       time.Time
	answered bool
}

const (
	// budget is how many SYNs another host gets in budgetWindow. Five closed ports in a minute are a common limit.
	budget       = 5
	budgetWindow = time.Minute
	// maxUnanswered attempts in a row may go unanswered at any rate. More follow at silentInterval.
	maxUnanswered  = 3
	silentInterval = 15 * time.Second
	// openInterval is the time between two SYNs of a pair's ping that are answered.
	openInterval = 10 * time.Second
	// slowFailure is how long a failed drill.probe must have taken to count as unanswered. A refusal comes at once.
	slowFailure = 500 * time.Millisecond
	// recordLifetime is how long a record outlasts the last interest in its target.
	recordLifetime = time.Minute
)

var errUnanswered = errors.New("its last attempts got no answer")

// Answers reports whether a host answers an echo request, or else a SYN to p.Port. p.Port must be a port on which the
// group's service listens, or [lan.Echo] if none is known. The server notices neither.
//
// A takeover waits for the result, so an answer to the regular test never stands in for the ping, and answered SYNs
// never hold the ping back. The regular test pauses while the hosts are apart.
func (o *Outside) Answers(host string, p lan.Ping) bool {
	// The echo request comes first, since an answer to it saves a SYN of the budget.
	echo := p
	echo.Port = lan.Echo
	if o.Ping(echo) {
		return true
	}
	if p.Port == lan.Echo {
		return false
	}
	t := Target{Host: host, At: netip.AddrPortFrom(p.Target, p.Port), VIP: true}
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.recordOf(t)
	if r.unanswered == 0 && time.Since(r.pinged) < openInterval {
		return true
	}
	wasAnswered := r.hasWorked && r.unanswered == 0
	if !wasAnswered && !o.mayRetry(t, r) {
		return false
	}
	reply := o.send(t, func() lan.Reply {
		if o.Ping(p) {
			return lan.Accepted
		}
		return lan.Silence
	})
	r.note(t, reply)
	if reply == lan.Accepted {
		r.pinged = time.Now()
	}
	return reply == lan.Accepted
}

// Try runs drill.probe, which is aimed at a target. While the target answers, the probe runs as often as the caller
// asks. After a timeout, knocks take the probe's place until one is answered. Knocks tell a firewall from a server that
// is slow.
func (o *Outside) Try(ctx context.Context, probe health.Probe, t Target) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.recordOf(t)
	if r.timeouts > 0 || r.unanswered > 0 {
		isEarly := r.timeouts >= maxUnanswered && time.Since(r.timedOut) < silentInterval
		if isEarly || !o.mayRetry(t, r) {
			return errUnanswered
		}
		reply := o.send(t, func() lan.Reply { return o.Knock(lan.Knock{To: t.At}) })
		r.note(t, reply)
		if reply == lan.Silence {
			if r.timeouts == 1 { // so the connection's SYN was dropped too
				r.failures++
				r.unanswered++
			}
			r.timeouts++
			r.timedOut = time.Now()
			return errUnanswered
		}
		if r.timeouts == 1 { // the server was slow, and no firewall has dropped that SYN
			o.sent = slices.DeleteFunc(o.sent, func(p packet) bool { return p.to == t && !p.answered })
		}
	}
	began := time.Now()
	// The probe's SYN is charged beforehand, since other callers use the budget while o.mu is released. The charge is
	// taken back below, unless the probe fails slowly.
	if r.timeouts == 0 {
		o.sent = append(o.sent, packet{to: t, at: began})
	}
	o.mu.Unlock()
	err := o.Once(ctx, probe)
	o.mu.Lock()
	if err != nil && time.Since(began) >= slowFailure {
		r.timeouts++
		r.timedOut = time.Now()
		return err
	}
	o.sent = slices.DeleteFunc(o.sent, func(p packet) bool { return p.to == t && p.at.Equal(began) && !p.answered })
	r.timeouts = 0
	if err == nil { // which saves the regular test its SYN
		r.note(t, lan.Accepted)
	}
	return err
}

// Forget drops what is known about a VIP, which has a new holder with a firewall of its own. The budgets stay.
func (o *Outside) Forget(vip netip.Addr) {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.records, func(t Target, _ *record) bool { return t.At.Addr() == vip })
}

// The callers of the following methods hold o.mu.

// recordOf returns the record of a target, and drops what has expired.
func (o *Outside) recordOf(t Target) *record {
	o.sent = slices.DeleteFunc(o.sent, func(p packet) bool { return time.Since(p.at) >= budgetWindow })
	maps.DeleteFunc(o.records, func(_ Target, r *record) bool { return time.Since(r.asked) >= recordLifetime })
	if o.records == nil {
		o.records = make(map[Target]*record)
	}
	if o.records[t] == nil {
		o.records[t] = new(record)
	}
	o.records[t].asked = time.Now()
	return o.records[t]
}

// spent returns the packets that count against the budget of a target, oldest first.
func (o *Outside) spent(t Target) []packet {
	return slices.DeleteFunc(slices.Clone(o.sent), func(p packet) bool { return !p.to.sharesBudget(t) })
}

// mayRetry reports whether a target may get a SYN that will probably go unanswered.
func (o *Outside) mayRetry(t Target, r *record) bool {
	unanswered := slices.DeleteFunc(o.spent(t), func(p packet) bool { return p.answered })
	isEarly := r.unanswered >= maxUnanswered && time.Since(r.tried) < silentInterval
	return len(unanswered) < budget && !isEarly
}

// send charges one packet to the budget, and releases o.mu while transmit waits for the reply. The charge comes first,
// so that concurrent callers cannot all spend the last packet.
func (o *Outside) send(t Target, transmit func() lan.Reply) lan.Reply {
	sent := packet{to: t, at: time.Now()}
	o.sent = append(o.sent, sent)
	o.mu.Unlock()
	reply := transmit()
	o.mu.Lock()
	// The packet is looked up again, because other callers may have changed the list meanwhile.
	if i := slices.Index(o.sent, sent); i >= 0 {
		o.sent[i].answered = reply != lan.Silence
	}
	return reply
}

// note records the reply to an attempt on t.
func (r *record) note(t Target, reply lan.Reply) {
	r.tried = time.Now()
	r.isHurried = false
	r.isRested = false
	r.isUnsent = reply == lan.Unsent
	switch {
	case reply == lan.Unsent:
		r.failures = 0
		r.unanswered = 0
	case reply == lan.Silence:
		r.failures++
		r.unanswered++
	case reply == lan.Refused && t.VIP:
		r.failures++
		r.unanswered = 0
	default:
		r.failures = 0
		r.unanswered = 0
		r.hasWorked = true
	}
}
