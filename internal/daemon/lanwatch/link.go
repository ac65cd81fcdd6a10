package lanwatch

import (
	"slices"
	"time"

	"github.com/vipd/vipd/vip"
)

const (
	// defaultRate is the limit without vip.announce_rate, in packets per second. Cisco's ARP inspection disables a
	// port above 15, and the host also answers requests.
	defaultRate = 8
	// window is the period to which a rate applies. It exceeds a second, since packets may be delayed unequally.
	window = 1050 * time.Millisecond
	// tick is the shortest wait. Higher rates are sent in batches.
	tick = 50 * time.Millisecond
)

// limit is how fast packets may leave an interface.
type limit struct {
	rate   int  // packets per window
	strict bool // the rate is configured, and also applies to first announcements
}

// burst is how many packets may leave without a gap.
func (l limit) burst() int {
	batch := 1 + l.rate/int(window/tick)
	if l.strict {
		return batch
	}
	return max(batch, defaultRate)
}

// kind is the purpose of a packet.
type kind int

const (
	request kind = iota // a gratuitous ARP request, or a neighbour advertisement
	reply               // a gratuitous ARP reply
	probe               // of the duplicate check
	kinds
)

// packet is a packet that waits for its turn.
type queuedPacket struct {
	from    *Sender
	address vip.Address
	kind    kind
	turn    chan struct{} // instead of the other fields, see [Queues.Await]
}

// link is the queue of one interface. [Queues.mu] guards it.
type link struct {
	limit
	first, rest []queuedPacket // the first announcements since a move, and all other packets
	queued      map[queuedPacket]bool
	sent        []time.Time // within the last window
	paid        time.Time   // when the packets sent so far would have left at an even rate
	timer       *time.Timer
}

// add queues a packet, unless the same one is waiting.
func (l *link) add(p queuedPacket, first bool) {
	switch {
	case first:
		if l.queued[p] {
			l.remove(func(other queuedPacket) bool { return other == p })
		}
		l.first = append(l.first, p)
	case !l.queued[p]:
		l.rest = append(l.rest, p)
	}
	l.queued[p] = true
}

// remove drops the matching packets.
func (l *link) remove(matches func(queuedPacket) bool) {
	drop := func(p queuedPacket) bool {
		if matches(p) {
			delete(l.queued, p)
		}
		return matches(p)
	}
	l.first = slices.DeleteFunc(l.first, drop)
	l.rest = slices.DeleteFunc(l.rest, drop)
}

// take returns the packets that may leave now.
func (l *link) take(now time.Time) (due []queuedPacket) {
	l.sent = slices.DeleteFunc(l.sent, func(at time.Time) bool { return now.Sub(at) >= window })
	if l.paid.Before(now) {
		l.paid = now
	}
	gap := window / time.Duration(l.rate)
	for len(l.first)+len(l.rest) > 0 {
		queue := &l.rest
		room := l.rate
		ahead := l.burst()
		if len(l.first) > 0 {
			queue = &l.first
			ahead++
		} else if l.strict && l.rate > 1 {
			room-- // so that the first announcement of a single VIP need not wait
		}
		if exempt := len(l.first) > 0 && !l.strict; !exempt && (len(l.sent) >= room || l.paid.Sub(now) > time.Duration(ahead-1)*gap) {
			break
		}
		p := (*queue)[0]
		*queue = (*queue)[1:]
		due = append(due, p)
		delete(l.queued, p)
		l.sent = append(l.sent, now)
		l.paid = l.paid.Add(gap)
	}
	return due
}
