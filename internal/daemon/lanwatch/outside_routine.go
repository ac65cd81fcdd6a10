package lanwatch

import (
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip/lan"
)

// This file schedules the regular test within the budget of [Outside]. Routine knocks use three or four of a host's
// five SYNs in a minute. The rest confirm a miss within seconds. The targets on one host take turns, so each is tested
// less often if there are many. A service's minor ports together get as many turns as its main one.

const (
	// testInterval is the time between two knocks at one target.
	testInterval = 20 * time.Second
	// restInterval replaces testInterval for a closed port about which nothing is reported. Each knock may be a line in
	// a log.
	restInterval = 2 * time.Minute
	// confirmations is how many knocks in a row must fail before a port counts as closed.
	confirmations = 3
	// retryPause is the least time between two knocks at one target.
	retryPause = time.Second
	// queueTime is how long a target keeps its place in the queue without being asked for again.
	queueTime = 10 * time.Second
)

// routine is the part of a [record] that schedules the regular test.
type routine struct {
	asked       time.Time // when anybody last wanted to know about the target
	queued      time.Time // when [Outside.Test] last found the target due, and could not send
	due         time.Time // when the next routine knock should be sent
	isMinor     bool      // see [Place]
	hasAnswered bool      // see [Order]
	isHurried   bool      // the last result may be outdated, so the next knock does not wait for its interval
	isRested    bool      // the last knock has been followed by restInterval
	isUnsent    bool      // the last knock could not be sent
}

// Place says which of a service's ports a target has. The first is the main one, and the others are minor.
type Place struct{ Index, Of int }

func (p Place) isMinor() bool { return p.Index > 0 }

// Order asks for the regular test of a target.
type Order struct {
	Target
	Place       Place
	From        netip.Addr // see [lan.Knock]
	MayRest     bool       // nothing would be reported if the target stayed closed
	Hurry       bool       // something has changed, so the last result may be outdated
	HasAnswered bool       // the port has, if only under another holder
	Yields      bool       // no knock is sent this time, since another target needs the budget
	// Responds reports whether the host answers on the peer port. If not, its silence is not a firewall's.
	Responds func() bool
}

// Result is what the knocks at a target have shown.
type Result struct {
	State hostreport.PortState
	// Pending says that a knock is due which may change the state.
	Pending bool
}

// Test knocks if that is due and within the budget, and returns the latest result. Call it every few seconds.
func (o *Outside) Test(order Order) Result {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := order.Target
	r := o.recordOf(t)
	r.isHurried = r.isHurried || order.Hurry || (r.isRested && !order.MayRest)
	r.isMinor = order.Place.isMinor()
	r.hasAnswered = order.HasAnswered
	o.schedule(order, r)
	switch idle := time.Since(r.tried); {
	case order.Yields:
	// An urgent knock passes the queue and the interval, but never exceeds the budget.
	case o.isUrgent(t, r) && idle >= retryPause && len(o.spent(t)) < budget:
		o.knock(order, r)
	case time.Since(r.due) >= 0 && o.hasTurn(t, r):
		o.knock(order, r)
	}
	r.isRested = r.isRested || (order.MayRest && o.isClosed(t, r))
	return Result{State: o.state(t, r), Pending: o.isUrgent(t, r)}
}

// The callers of the following methods hold o.mu.

// schedule sets when a target is due. The first knocks at a service's ports are spread out.
func (o *Outside) schedule(order Order, r *record) {
	interval := testInterval
	if r.isMinor {
		interval *= time.Duration(order.Place.Of - 1)
	}
	if order.MayRest && o.isClosed(order.Target, r) {
		interval = max(interval, restInterval)
	}
	if !r.tried.IsZero() {
		r.due = r.tried.Add(interval)
	} else if r.due.IsZero() {
		r.due = time.Now().Add(time.Duration(order.Place.Index-1) * testInterval)
	}
}

func (o *Outside) knock(order Order, r *record) {
	responds := true
	reply := o.send(order.Target, func() lan.Reply {
		reply := o.Knock(lan.Knock{From: order.From, To: order.At})
		// The peer port is asked after the silence, so that a host that has just died is not taken for a firewall.
		responds = reply != lan.Silence || order.Responds()
		return reply
	})
	if !responds {
		reply = lan.Unsent
	}
	r.queued = time.Time{}
	r.note(order.Target, reply)
}

// isUrgent reports whether a target lacks a result that can be relied on. A minor port that has never worked can wait:
// firewalls close many of those, and the main port needs the budget.
func (o *Outside) isUrgent(t Target, r *record) bool {
	isFirst := r.tried.IsZero() && !r.isMinor
	needsConfirmation := r.failures > 0 && !o.isClosed(t, r) && (!r.isMinor || r.hasWorked || r.hasAnswered)
	return r.isHurried || isFirst || needsConfirmation
}

// isClosed reports whether enough knocks have failed. One is enough at an address that has never worked, if the same
// port is closed at another address of that host.
func (o *Outside) isClosed(t Target, r *record) bool {
	if r.failures == 0 || r.failures >= confirmations {
		return r.failures > 0
	}
	for other, known := range o.records {
		isSamePort := other.Host == t.Host && other.At.Port() == t.At.Port()
		if isSamePort && known.unanswered >= confirmations && !r.hasWorked {
			return true
		}
	}
	return false
}

// hasTurn reports whether a routine knock may be sent now. Otherwise the target waits in the queue, in which the one
// that has been due for longest is first.
func (o *Outside) hasTurn(t Target, r *record) bool {
	// The target joins the queue before any refusal, so that it keeps its place while the budget is spent.
	r.queued = time.Now()
	spent := o.spent(t)
	if len(spent) >= budget || (len(spent) > 0 && time.Since(spent[len(spent)-1].at) < silentInterval) {
		return false
	}
	for other, waiting := range o.records {
		if other.sharesBudget(t) && time.Since(waiting.queued) < queueTime && waiting.due.Before(r.due) {
			return false
		}
	}
	return true
}

func (o *Outside) state(t Target, r *record) hostreport.PortState {
	switch closed := o.isClosed(t, r); {
	case closed && r.isRested && !t.VIP:
		return hostreport.PortPrivate
	case closed:
		return hostreport.PortClosed
	case r.hasWorked && r.failures == 0 && !r.isUnsent && !r.isHurried:
		return hostreport.PortOpen
	}
	return ""
}
