package takeover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// While the peer is silent, a host looks for the peer on the networks of the VIPs, in rounds of [lan.Timeout]. A round
// sends one probe, an ARP or neighbour request, for each group that is due. The peer counts as absent from a group
// after several unanswered probes in a row, and only the most recent rounds justify a takeover.

const (
	// doubtfulQuestions is how many probes must fail after a silent peer has answered, or a few lost packets would do.
	doubtfulQuestions = 6
	// fenceQuestions is the same before a host is switched off.
	fenceQuestions = 10
	// packetGap is the average time between the probes of all groups while their results do not change.
	packetGap = 200 * time.Millisecond
	// verifyInterval limits how long a network that answers in the name of a dead peer can delay a takeover.
	verifyInterval = 2 * time.Second
)

// search is the state of one silence of the peer.
type search struct {
	contact  int64           // identifies the last contact, and so this silence
	failure  diag.Diagnostic // of the last attempt to take over
	rounds   int             // in a row, without a pause
	ended    time.Time       // when the last round ended
	hurry    bool            // the next round asks again for all that this host is about to take
	intends  bool            // the last round has told the peer that this host is about to take over
	doubtful bool            // the peer has answered for a VIP when a dead one's gate would have closed
	due      time.Time       // since when there has been something to take over; zero if there is nothing
	turn     int             // chooses the group whose probe stands for all, where the packet rate is limited

	wouldFence  bool // the last result of [wouldFence]
	fenceFailed bool // a fence of the peer has failed in this silence
	// fenceExpected is when this host has suspended its votes, or the peer has last said that it will fence this host.
	fenceExpected time.Time
	resumed       time.Time // when this host has taken suspended votes back
}

// isRecent reports whether the last round still counts. A slow host needs some time between its rounds, but after a
// longer stall the peer may have returned.
func (s search) isRecent() bool { return time.Since(s.ended) <= 2*lan.Timeout }

// isFresh reports whether the probes are enough, and recent enough, to act on.
func (s search) isFresh() bool { return s.rounds >= vip.Questions && s.isRecent() }

// sightings is a group's part of a [search].
type sightings struct {
	misses   int       // in a row
	lastSeen time.Time // zero if the peer was not seen
	probed   time.Time // the last probe
	next     time.Time // the next one; no later than the last while the result is inconclusive

	rivalSince  time.Time // zero unless both hosts hold
	rivalCutOff bool      // this host had just been without the clients' network at that time

	outrankedSince time.Time // since when the peer's bid has been the higher one; zero if it is not
}

// needed returns how many probes must fail.
func (h *Watcher) needed(mode pair.Mode) int {
	switch {
	case !h.search.doubtful:
		return vip.Questions
	case mode == pair.Fence:
		return fenceQuestions
	}
	return doubtfulQuestions
}

// sighting says whether the peer serves a group.
func (h *Watcher) sighting(w *watch, s pair.Status) sighting {
	switch {
	case s.OneWay && slices.Contains(s.Theirs.Holds, w.status.Name):
		return seen
	case s.OneWay:
		return absent
	case !w.canProbe(s):
		return unchecked
	case w.misses >= h.needed(s.Mode):
		return absent
	case h.search.doubtful && !w.lastSeen.IsZero():
		return seen
	}
	return unsure
}

func (w *watch) canProbe(s pair.Status) bool {
	return len(w.probes) > 0 && len(s.PeerMACs) > 0 && w.linkDown == nil
}

func (h *Watcher) seeks(s pair.Status) bool {
	return slices.ContainsFunc(h.watches, func(w *watch) bool { return w.isWanted(s) })
}

// isInconclusive reports whether the next round should follow at once.
func (h *Watcher) isInconclusive(s pair.Status) bool {
	isUnsure := slices.ContainsFunc(h.probed(s), func(w *watch) bool { return !w.status.Holds && !w.next.After(w.probed) })
	isFading := slices.ContainsFunc(h.watches, func(w *watch) bool { return w.network == fading && w.linkDown == nil })
	return isUnsure || isFading
}

// probed returns the groups in which the peer's answer matters.
func (h *Watcher) probed(s pair.Status) []*watch {
	seeks := h.seeks(s)
	return slices.DeleteFunc(slices.Clone(h.watches), func(w *watch) bool {
		matters := seeks
		if w.status.Holds {
			matters = s.Mode == pair.Available && s.Silent >= h.Detect()
		}
		return !matters || s.OneWay || !w.canProbe(s)
	})
}

// round sends the probes that are due. A round takes [lan.Timeout] even if this host cannot ask, so that a process that
// was stalled hears from its peer first.
func (h *Watcher) round(ctx context.Context, s pair.Status) {
	probed := h.probed(s)
	due := slices.DeleteFunc(slices.Clone(probed), func(w *watch) bool {
		again := h.search.hurry && !w.status.Holds && w.misses > 0
		return !again && time.Now().Before(w.next)
	})
	a := asker{Watcher: h, peerMACs: s.PeerMACs, silentPeer: &s, urgent: h.search.hurry || s.Silent < 3*h.Detect()}
	intents := h.intentsOfRound(s)
	if len(due) == 0 && !h.search.hurry {
		h.checkSegments(ctx, a, s, false)
		return
	}
	// Only rounds without a pause between them count as a series; see [search.isFresh].
	if !h.search.isRecent() || !h.search.hurry {
		h.search.rounds = 0
	}
	h.sendIntents(ctx, intents) // its wait under vip.announce_rate is part of the round, and no pause
	// The intents have left before the probes, so the peer can hear them while this host waits for answers.
	found := h.lookAll(ctx, a, s, due)
	h.search.rounds++
	for _, w := range due {
		h.note(w, s, slices.Contains(found, w), len(probed))
	}
	// The networks are checked after the results are noted, so that the check can discard the misses of probes that
	// were sent without a network.
	h.checkSegments(ctx, a, s, h.search.hurry && h.search.rounds == 1)
	h.search.ended = time.Now()
}

// lookAll returns the groups for which the peer answers.
func (h *Watcher) lookAll(ctx context.Context, a asker, s pair.Status, due []*watch) (found []*watch) {
	maxAge := verifyInterval
	if s.Silent < s.Mode.SilenceLimit(h.Detect()) { // a hung peer's gate is still open
		maxAge = forever
	}
	asked := h.sample(due)
	answered := make([]bool, len(asked))
	var looking sync.WaitGroup
	for i, w := range asked {
		looking.Go(func() { answered[i] = w.look(ctx, a, s, maxAge) })
	}
	// The sleep runs beside the probes, and gives the round its length even if they fail at once.
	wait.Sleep(ctx, lan.Timeout)
	looking.Wait()
	for i, w := range asked {
		if answered[i] {
			found = append(found, w)
		}
	}
	if len(asked) < len(due) && len(found) > 0 {
		return due
	}
	return found
}

// sample returns the groups to probe. Under vip.announce_rate, one after the other stands for all until the peer has
// been seen: the probes of many groups would delay a failover by seconds.
func (h *Watcher) sample(due []*watch) []*watch {
	limited := slices.ContainsFunc(due, func(w *watch) bool { return w.cfg.VIP.AnnounceRate > 0 })
	holds := slices.ContainsFunc(due, func(w *watch) bool { return w.status.Holds })
	if !limited || holds || h.search.doubtful || len(due) <= vip.Questions {
		return due
	}
	h.search.turn++
	return []*watch{due[h.search.turn%len(due)]}
}

// look reports whether the peer still holds a group, which it does as long as it answers on any segment. The peer
// itself judges whether it also serves, by what the offers say; see offer.go.
func (w *watch) look(ctx context.Context, a asker, s pair.Status, maxAge time.Duration) bool {
	// All offers are made before the first probe leaves. An offer reads the counts of the other networks, which the
	// goroutines below change.
	offers := make([]*lan.Offer, len(w.probes))
	for i, p := range w.probes {
		offers[i] = a.offerOn(w, p, s)
	}
	answered := make([]bool, len(w.probes))
	var looking sync.WaitGroup
	for i, p := range w.probes {
		looking.Go(func() {
			answered[i] = p.look(ctx, a, offers[i], maxAge)
			if !w.status.Holds {
				w.testService(p, answered[i], s)
			}
		})
	}
	looking.Wait()
	return slices.Contains(answered, true)
}

// note records the result of a probe, one of so many groups'.
func (h *Watcher) note(w *watch, s pair.Status, answered bool, groups int) {
	now := time.Now()
	w.probed = now
	w.next = now.Add(max(probeInterval(h.Detect()), time.Duration(groups)*packetGap) - lan.Timeout)
	if answered {
		w.misses = 0
		w.lastSeen = now
		h.search.doubtful = h.search.doubtful || s.Silent >= s.Mode.SilenceLimit(h.Detect())
	} else {
		w.misses++
	}
	for _, p := range w.probes {
		p.segment.hasWorked = p.segment.hasWorked || p.everSeen
	}
	if w.status.Holds {
		h.noteRival(w, s)
		return
	}
	inconclusive := w.misses < h.needed(s.Mode) && (!answered || !h.search.doubtful)
	if inconclusive || slices.ContainsFunc(w.probes, (*probe).isServiceUnsure) {
		w.next = now
	}
}

// noteRival follows a peer that holds too. When the rival has gone, the neighbours may still have its MAC address, so
// the first miss causes an announcement.
func (h *Watcher) noteRival(w *watch, s pair.Status) {
	switch {
	case w.misses == 0 && w.rivalSince.IsZero():
		w.rivalSince = w.lastSeen
		w.rivalCutOff = w.wasCutOff(h.Detect())
	case w.misses == 0:
		last := w.rivalSince.Add(turn(facts{Status: s, detect: h.Detect()}, h.groupFacts(w, s)) - lan.Timeout)
		if last.Before(w.next) {
			w.next = last
		}
	case w.rivalSince.IsZero():
	case w.misses == 1:
		w.Announce()
	case w.misses >= vip.Questions:
		w.rivalSince = time.Time{}
	}
}

// checkSegments renews the evidence that is a second old or fading, or with now all. The probes that were sent without a
// network prove nothing.
func (h *Watcher) checkSegments(ctx context.Context, a asker, s pair.Status, now bool) {
	if s.Mode == pair.Confirm {
		return
	}
	began := time.Now()
	for _, w := range h.watches {
		isUntried := !h.hasMet && w.isUntried()
		for _, segment := range w.segments {
			isOld := (now && segment.asked.Before(began)) || time.Since(segment.asked) >= time.Second
			isFading := segment.evidence() == fading && segment.asked.Before(began)
			if w.linkDown == nil && (isOld || isFading) {
				segment.check(ctx, a)
			}
			needsMore := w.status.Holds || isUntried || segment.evidence() == lost
			if needsMore && time.Now().After(segment.nextSurvey) {
				segment.survey(ctx, a, h.isOwn(s))
			}
		}
		was := w.network
		w.network = h.evidence(w, s)
		if w.network == lost || was == lost {
			w.troubled = time.Now()
		}
		isBack := w.network == reachable && (was == lost || was == fading)
		if !w.status.Holds && (isBack || w.linkDown != nil) {
			w.misses = 0
			w.next = time.Time{}
		}
	}
}
