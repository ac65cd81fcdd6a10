package takeover

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/vip/lan"
)

// hearOfClient has a network on which the kernel knows nobody, and the peer knows one machine.
func hearOfClient(w *world) {
	w.noNeighbours = true
	w.status.Theirs.References = map[netip.Addr][]netip.Addr{theVIP: {gateway}}
}

func TestStandbyUsesTheReferencesOfItsHolderThatAnswer(t *testing.T) {
	for _, hasLeft := range []bool{false, true} {
		runWith(t, pair.Available, func(w *world) {
			hearOfClient(w)
			w.crossover = true
			w.noGateway = hasLeft
		}, func(w *world) { w.heard = true }, func(w *world) {
			misses := w.sight.Misses[theVIP] == gateway
			tells := slices.Equal(w.sight.References[theVIP], []netip.Addr{gateway})
			if misses == hasLeft || tells == hasLeft || w.cutOff != nil {
				t.Errorf("the client has left: %t; the standby tells %+v, and its obstacle is %v", hasLeft, w.sight, w.cutOff)
			}
		})
	}
}

// No ARP passes between the hosts, so the standby misses the holder all the time. It notices a little later than the
// holder that their only reference has gone.
func TestHolderKeepsItsVIPWhenTheLastClientLeaves(t *testing.T) {
	const leaves, peerNotices = time.Minute, time.Minute + 1400*time.Millisecond
	runWith(t, pair.Available, func(w *world) { w.crossover = true }, func(w *world) {
		w.hold()
		w.heard = true
		w.status.Theirs.Misses = map[netip.Addr]netip.Addr{theVIP: gateway}
		w.after(leaves, func() { w.noGateway = true })
		w.after(peerNotices, func() {
			w.status.Theirs.Misses = nil
			if w.cutOff != nil {
				t.Errorf("the holder hands over: %v", w.cutOff)
			}
		})
	}, unchanged)
	runWith(t, pair.Fence, withSecondLeg, func(w *world) {
		w.hold()
		w.offer = &lan.Offer{MissedElsewhere: true}
		w.after(leaves, func() { w.legDead = true })
		w.after(peerNotices, func() { w.offer = nil })
	}, func(w *world) {
		if w.suspensions != 0 {
			t.Errorf("the holder has let itself be fenced after %s", w.released)
		}
	})
}

// The hosts still count as in contact for a moment after the cable has failed.
func TestStandbyDoesNotTakeItsOwnDeadPortForTheClientsDeparture(t *testing.T) {
	const slow = 5 * time.Second
	for dies := time.Minute; dies < time.Minute+auditInterval; dies += time.Second {
		runWith(t, pair.Fence, func(w *world) {
			hearOfClient(w)
			w.Detect = func() time.Duration { return slow }
		}, func(w *world) {
			w.heard = true
			w.answered = true
			w.after(dies, func() {
				w.began = time.Now()
				w.heard = false
				w.answered = false
				w.noGateway = true
			})
		}, func(w *world) {
			if w.fenced != 0 {
				t.Errorf("the port died after %s, and the standby has fenced the holder", dies)
			}
		})
	}
}
