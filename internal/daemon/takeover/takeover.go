// Package takeover decides when one host of a pair takes over from the other, and when it lets go.
//
// A pair has no majority once its hosts lose each other. Each group therefore has a casting vote, which one host keeps;
// see package pair. To take over is to declare that this host keeps the votes, without the peer's consent. The peer is
// silent if its reports have stopped, which a crash and a blocked port cause alike. To tell them apart, a host sends
// probes: ARP or neighbour requests for the VIPs, which only a holder answers.
//
// decide.go and release.go have the rules, as functions without side effects. The other files observe and act.
package takeover

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// Watched is what a takeover needs of a group. It stays the same while the group runs.
type Watched struct {
	Active func() *config.Config      // the configuration in effect
	Led    func() bool                // the group has a leader
	Served func(context.Context) bool // that leader says that it has bound the VIPs
	// Answers reports whether the holder answers above ARP; see netcheck.Outside.
	Answers func(lan.Ping) bool
	// ServicePorts returns a new list of the TCP ports that are known to be the service's, the best one first.
	ServicePorts func() []uint16
	Announce     func()     // sends one announcement of the VIPs
	SetQuiet     func(bool) // stops and resumes the repeated announcements
	// SetCutOff makes this host unhealthy, as a lost carrier would, until it is called with nil. Clients may have
	// been without this host ever since attached.
	SetCutOff func(err error, attached time.Time)
	// SetUnplugged counts the time after attached as downtime, until it is called without a reason.
	SetUnplugged func(reason string, attached time.Time)
	IsStopped    func() bool // an operator has stopped the service
	MayStart     func() bool // the service needs no further write to the cluster's log
}

// Config holds the dependencies of a [Watcher]. All fields are required.
type Config struct {
	Votes   pair.Votes
	Changed func() <-chan struct{} // closed when the host joins a pair, and at other changes of the cluster
	Detect  func() time.Duration
	File    func() *config.Config
	Groups  func() []*Watched
	Network lan.Network
	Fencer  *fencer.Fencer
	// Pace waits until one more packet may leave an interface, and reports false if ctx is done first.
	Pace func(ctx context.Context, link string, urgent bool) bool
	Log  *zap.Logger
}

// Watcher watches the peer in one loop. While the two are in contact, it tests what a takeover would need (audit.go). Once
// the peer is silent, the host searches for the peer (search.go), and acts on what [decide] and [whyRelease] make of
// the results.
type Watcher struct {
	Config

	found      atomic.Pointer[findings] // of the last step, for the status; nil without a pair
	probeFails atomic.Bool              // the last probe for the VIPs could not be sent

	// Only [Watcher.run] uses these.
	search    search                  // of the present silence; zero while the hosts are in contact
	stalled   time.Time               // when this process last resumed after a stall, in which it may have missed reports
	hasMet    bool                    // this process has been in contact with the peer
	sockets   ownSockets              // for the peer's pings
	watches   []*watch                // one for each group with VIPs
	links     links                   // the interfaces as last read
	segments  map[segmentKey]*segment // the clients' networks, which the groups share
	intents   intents                 // of the peer, to take over as well
	listening sync.WaitGroup          // the goroutines that hear offers and intents, or send the latter
}

// New returns a host whose feature has yet to run.
func New(cfg Config) *Watcher {
	h := &Watcher{Config: cfg, links: links{network: cfg.Network}, segments: make(map[segmentKey]*segment)}
	h.intents.listeners = make(map[segmentKey]context.CancelFunc)
	return h
}

// Feature returns the feature of the host.
func (h *Watcher) Feature() feature.Feature {
	return feature.Feature{Name: "takeover", Run: h.run, Diagnose: feature.Local(h.diagnose)}
}

func (h *Watcher) run(ctx context.Context) error {
	defer h.listening.Wait()
	for ctx.Err() == nil {
		// The channels are taken before the status is read, so that no change in between is missed.
		proved := h.Fencer.Changed()
		changed := h.Changed()
		s := h.Votes.Status()
		if s.Mode != "" {
			changed = nil
		}
		pause := max(h.step(ctx, s), 0)
		due := time.Now().Add(pause)
		select {
		case <-time.After(pause):
		case <-proved:
		case <-changed:
		case <-ctx.Done():
		}
		// A late wakeup means that this process has stalled, and may have missed the peer's reports.
		if time.Since(due) > h.Detect()/2 {
			h.stalled = time.Now()
		}
	}
	return nil
}

// step does what is due, and returns the delay until the next one.
func (h *Watcher) step(ctx context.Context, s pair.Status) time.Duration {
	suspect := suspectAfter(s.Mode, h.Detect())
	h.hasMet = h.hasMet || s.OneWay || (s.Active && s.Silent < suspect) // the silence also counts from the start
	switch {
	case s.Mode == "":
		h.endSearch()
		for _, w := range h.watches {
			w.end()
		}
		h.watches = nil
		h.found.Store(nil)
		h.Votes.Tell(pair.Sight{Rank: fencer.RankOf(h.File())})
		return time.Hour
	case s.Silent < suspect && !s.OneWay:
		if h.stepInContact(ctx, s) {
			return min(lan.Timeout/10, suspect)
		}
		return min(suspect-s.Silent, time.Second)
	}
	return h.stepApart(ctx, s)
}

// endSearch forgets all that was observed during a silence, so that none of it counts as evidence in the next.
func (h *Watcher) endSearch() {
	h.search = search{}
	h.intents.listenOnly(nil)
	h.intents.last.Store(nil)
	for _, w := range h.watches {
		w.sightings = sightings{}
		if w.network == lost {
			w.troubled = time.Now()
		}
		w.network = unknown
		w.madeWay = time.Time{}
		w.endListening()
		w.clearUnplugged()
		for _, p := range w.probes {
			p.endSearch()
		}
	}
}

// stepInContact reports whether more may be due.
func (h *Watcher) stepInContact(ctx context.Context, s pair.Status) bool {
	h.endSearch()
	h.refresh(s, 2*time.Second)
	h.release(h.facts(s))
	// The release has come first, since a test may wait for an answer. The facts are collected again below, so that the
	// peer and the status get the result of the test.
	audited := h.audit(ctx, s)
	for _, w := range h.watches {
		if w.cutOff != nil && w.cutOff.evidence() != lost {
			w.clearCutOff()
		}
		w.announceAfterSplit(s)
	}
	h.publish(h.facts(s), diag.Diagnostic{})
	return audited
}

// firstProbeAt returns the silence at which the probes must begin, so that they end at [pair.Mode.SilenceLimit].
func firstProbeAt(mode pair.Mode, detect time.Duration) time.Duration {
	const margin = 10 * time.Millisecond // for what the rounds do besides waiting for replies
	return mode.SilenceLimit(detect) - vip.Questions*lan.Timeout - margin
}

// suspectAfter returns the silence at which a search begins. That is never before two heartbeats are missing.
func suspectAfter(mode pair.Mode, detect time.Duration) time.Duration {
	return max(min(detect*2/5, firstProbeAt(mode, detect)), detect*3/10)
}

// stepApart looks for the peer, and acts.
func (h *Watcher) stepApart(ctx context.Context, s pair.Status) time.Duration {
	detect := h.Detect()
	pause := min(max(detect/4, lan.Timeout/2), time.Second)
	// The peer has reported since the last step, so this is a new silence, and the old probes do not count.
	if s.Contact != h.search.contact && !s.OneWay {
		h.endSearch()
		h.search.contact = s.Contact
	}
	h.refresh(s, 0)
	limit := s.Mode.SilenceLimit(detect)
	for _, w := range h.watches {
		h.listen(ctx, w, s)
	}
	// This host listens before its own probes begin, since the peer's search may be ahead.
	h.listenForIntents(ctx, s)
	if early := firstProbeAt(s.Mode, detect) - s.Silent; early > 0 && !s.OneWay {
		h.release(h.facts(s))
		return min(early, pause, h.untilRelease(s))
	}
	// A round would delay the release for links that are down.
	if left := h.untilRelease(s); left < lan.Timeout && !s.OneWay {
		return left
	}
	if slices.ContainsFunc(h.watches, func(w *watch) bool { return w.linkDown != nil && w.status.Holds }) {
		h.release(h.facts(s))
	}
	h.search.hurry = h.search.hurry || (s.Silent < limit && !s.OneWay && h.seeks(s))
	h.round(ctx, s)
	if silent, _ := h.Votes.Silence(); h.search.isFresh() && limit-silent < lan.Timeout { // another round would be late
		wait.Sleep(ctx, limit-silent)
	}

	// The round took time. If the peer has reported meanwhile, the results of the round are void.
	s = h.Votes.Status()
	if ctx.Err() != nil || s.Mode == "" || (s.Contact != h.search.contact && !s.OneWay) {
		return 0
	}
	h.refresh(s, forever)
	f := h.facts(s)
	h.release(f)
	for _, w := range h.watches {
		h.noteUnplugged(w, s.Silent)
		if f.isApart() {
			w.clearCutOff() // nobody could take its place
			w.mayHaveRival = w.status.Holds
		}
	}
	// The decision is published before it is carried out, because a fence may take long.
	d := h.consider(f)
	if d.asksDevice {
		h.Fencer.Inquire(dirty.Identity(f.Peer))
	}
	switch {
	// In the mode available, the last round must also have carried the intent: each host sends before it decides.
	case d.action != stay && h.search.isFresh() && (h.search.intends || f.Mode != pair.Available):
		return h.act(ctx, f, d)
	case d.action != stay, h.isInconclusive(s): // the probes are too old or too few to act on
		h.search.hurry = true
		return 0
	case !f.isApart() && h.seeks(s):
		return 0
	}
	h.search.hurry = false
	if f.peerIntends {
		pause = min(pause, lan.Timeout)
	}
	for _, w := range h.probed(s) {
		pause = min(pause, time.Until(w.next))
	}
	return min(pause, h.untilRelease(s))
}

// consider decides, and says what this host waits for. The failure of the last attempt says more than the next one.
func (h *Watcher) consider(f facts) decision {
	d := decide(f)
	switch {
	case d.isDue && h.search.due.IsZero():
		h.search.due = time.Now()
	case !d.isDue && !f.has(unsure):
		h.search.due = time.Time{}
	}
	if d.action == stay || h.search.failure.Code == "" {
		h.publish(f, d.waits)
	} else {
		h.publish(f, h.search.failure)
	}
	return d
}

// retryInterval is the time between two calls of a fence agent.
const retryInterval = 2 * time.Second

// act takes over, once it has the proof that the decision needs.
func (h *Watcher) act(ctx context.Context, f facts, d decision) (pause time.Duration) {
	// The probes justify one attempt. The next attempt needs a new series.
	h.search.rounds = 0
	h.search.hurry = false
	h.search.failure = diag.Diagnostic{}
	var err error
	pause = probeInterval(f.detect)
	if d.action == fencePeer {
		d.reason, err = h.fence(ctx, dirty.Identity(f.Peer))
		pause = retryInterval
	}
	if err == nil {
		err = h.takeOver(ctx, f, d)
	}
	if err == nil || dirty.IsVoid(err) {
		h.search.due = time.Time{}
		h.publish(f, diag.Diagnostic{})
		return lan.Timeout
	}
	h.search.failure = diag.TakeoverFailed(f.Peer.Name, hint.Text(err))
	h.publish(f, h.search.failure)
	return pause
}

func (h *Watcher) takeOver(ctx context.Context, f facts, d decision) error {
	// The intents go on from before the write, so that a slow disk leaves no gap in which the peer takes over too.
	withdraw := h.extendIntent(ctx, f, d)
	err := h.Votes.TakeOver(f.Contact, d.reason, d.except...)
	if err != nil {
		withdraw()
	}
	return err
}

// fence asks the fencer for proof that the peer is off.
func (h *Watcher) fence(ctx context.Context, peer dirty.Identity) (proof string, _ error) {
	device, exists := h.Fencer.Agent(peer)
	if !exists {
		return "", errNoAgent
	}
	h.Log.Warn("switching the other host off", zap.String("member", peer.Name))
	if err := h.Fencer.Fence(ctx, device, dirty.Order{Host: peer, Reason: peer.Name + " is silent"}); err != nil {
		h.search.fenceFailed = h.search.fenceFailed || !dirty.IsVoid(err)
		h.Fencer.Inquire(peer)
		return "", fmt.Errorf("its fence has failed: %w", err)
	}
	proof = h.Fencer.Proof(peer.ID)
	if proof == "" { // the peer has answered meanwhile
		return "", dirty.ErrNotDue
	}
	return proof, nil
}

// release gives up what this host should not keep, and takes back what its peer has not taken.
func (h *Watcher) release(f facts) {
	if mayResume(f) {
		h.Log.Warn("the other host has not taken over, so this host serves again")
		h.Votes.Resume()
		h.search.resumed = time.Now()
	}
	if reason := whySuspend(f); reason != "" {
		h.Log.Warn("this host gives up its VIPs so that the other can take over", zap.String("reason", reason))
		h.Votes.Suspend()
		h.search.fenceExpected = time.Now()
	}
	for i, g := range f.groups {
		reason := whyRelease(f, g)
		w := h.watches[i]
		w.setQuiet(mustBeQuiet(f, g))
		if reason == "" {
			continue
		}
		h.Votes.Release(g.Name, reason)
		if g.offered {
			w.released = time.Now()
		}
		if reason == g.unserved {
			w.madeWay = time.Now()
		}
	}
}
