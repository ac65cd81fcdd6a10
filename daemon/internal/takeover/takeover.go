// Package takeover finds the ground on which one host of a pair takes the votes of the other; see package pair.
package takeover

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/daemon/internal/feature"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// Group is what a takeover needs of a group.
type Group struct {
	Active   func() *config.Config
	Holds    func() bool // this host has the lease
	Led      func() bool // the group has a leader
	Owners   func([]vip.Address) ([]vip.Owner, error)
	Stations func() ([]vip.Station, error)
	Fence    func(context.Context, pair.Host) error
	IsOff    func(context.Context, pair.Host) (bool, error)
}

// Host watches the peer. All exported fields but Gateway are required.
type Host struct {
	Votes   pair.Votes
	Detect  func() time.Duration
	File    func() *config.Config
	Groups  func() []*Group
	Gateway func(context.Context) error // see daemon.Config
	Log     *zap.Logger

	fencing    atomic.Bool                     // the fence agent runs, or [Host.Postpone] keeps it from that
	waits      atomic.Pointer[diag.Diagnostic] // what a takeover waits for; nil if none is due
	doubts     atomic.Pointer[[]diag.Diagnostic]
	probeFails atomic.Bool // the last probe for the VIPs could not be sent

	search  search    // only [Host.run] uses it, like the next two
	audited time.Time // see [Host.audit]
	misses  int       // of the gateway, in a row
}

// search is the state of one silence of the peer.
type search struct {
	quiet    int       // probes in a row that nobody has answered
	cutOff   error     // why the gateway did not answer before the first of them; nil if it did
	doubtful bool      // the gateway has been silent, or a VIP was answered for when a dead peer's gate would have closed
	due      time.Time // since when the VIPs are free; zero if they are not
}

// Feature returns the feature of the host.
func (h *Host) Feature() feature.Feature {
	return feature.Feature{Name: "takeover", Run: h.run, Diagnose: feature.Local(h.diagnose)}
}

func (h *Host) diagnose() (all []diag.Diagnostic) {
	silent, isPair := h.Votes.Silence()
	if d := h.waits.Load(); d != nil && isPair && silent >= h.Detect() {
		all = append(all, *d)
	}
	if doubts := h.doubts.Load(); doubts != nil && isPair {
		all = append(all, *doubts...)
	}
	return all
}

// Obstacles returns what would keep this host from taking over, for its readiness report.
func (h *Host) Obstacles(context.Context) (found []readiness.Problem) {
	for _, d := range h.diagnose() {
		if d.Code == diag.PairBlocked {
			found = append(found, readiness.Problem{Diagnostic: d, Effect: readiness.NoHold})
		}
	}
	return found
}

// Postpone keeps this host from fencing its peer until end is called. It returns false if a fence is in progress. An agent
// that outlived its process could switch the peer off after the hosts have met again.
func (h *Host) Postpone() (end func(), ok bool) {
	return func() { h.fencing.Store(false) }, h.fencing.CompareAndSwap(false, true)
}

func (h *Host) run(ctx context.Context) error {
	for {
		select {
		case <-time.After(h.step(ctx)):
		case <-ctx.Done():
			return nil
		}
	}
}

// step does what is due, and returns the delay until the next one. The probes begin early enough to end at detect.
func (h *Host) step(ctx context.Context) time.Duration {
	detect := h.Detect()
	silent, isPair := h.Votes.Silence()
	if suspect := max(detect-vip.Questions*probeTime, detect*2/5); !isPair || silent < suspect {
		h.search, h.misses = search{}, 0
		h.waits.Store(nil)
		if !isPair {
			h.audited = time.Time{}
			return coalesce.Wait(time.Second)
		}
		began := time.Now()
		h.audit(ctx)
		return min(suspect-silent, time.Second) - time.Since(began)
	}
	s := h.Votes.Status()
	if s.Mode == pair.Available && s.Active {
		h.watchGateway(ctx)
	}
	if !h.seeks(s) {
		h.search = search{}
		h.waits.Store(nil)
		return min(detect/4, time.Second)
	}
	if pause, free := h.awaitVIPs(ctx, s); !free {
		return pause
	}
	return h.takeOver(ctx)
}

// seeks reports whether this host looks for a ground. An unhealthy one does as far as all_unhealthy lets it hold.
func (h *Host) seeks(s pair.Status) bool {
	return !s.Restarts && (s.Wants || slices.ContainsFunc(h.Groups(), func(g *Group) bool {
		return !g.Active().ReleaseUnwell && slices.Contains(s.LastResort, g.Active().Group)
	}))
}

// awaitVIPs probes once, and reports whether the peer has given up the VIPs. In doubt they must stay quiet for longer,
// or a few lost packets would do, or the moment in which this host's network comes back.
func (h *Host) awaitVIPs(ctx context.Context, s pair.Status) (pause time.Duration, free bool) {
	if h.search.quiet == 0 && s.Mode != pair.Confirm {
		h.search.cutOff = h.askGateway(ctx, vip.Questions)
	}
	if len(h.probe(ctx)) > 0 {
		h.search = search{doubtful: h.search.doubtful || s.Silent > h.Detect()}
		if !h.search.doubtful {
			return 0, false
		}
		h.waits.Store(new(diag.PeerStillHolds(s.Peer.Name)))
		return min(h.Detect()/2, time.Second), false
	}
	needed := vip.Questions
	if h.search.doubtful {
		needed = doubtfulQuestions
	}
	h.search.quiet++
	return 0, h.search.quiet >= needed
}

const (
	doubtfulQuestions = 10
	// retryInterval is the time between two calls of a fence agent.
	retryInterval = 2 * time.Second
)

// takeOver seeks the ground of the mode.
func (h *Host) takeOver(ctx context.Context) (pause time.Duration) {
	s := h.Votes.Status()
	if s.Silent < h.Detect() || !h.seeks(s) {
		return min(max(h.Detect()-s.Silent, 0), probeTime)
	}
	if h.search.due.IsZero() {
		h.search.due = time.Now()
	}
	seeking, cancel := h.whileSeeking(ctx)
	defer cancel()
	reason, waits := h.ground(seeking, s)
	if seeking.Err() != nil && ctx.Err() == nil {
		h.search = search{}
		h.waits.Store(nil)
		return probeTime
	}
	if reason != "" {
		err := h.Votes.TakeOver(s.Contact, reason)
		if err == nil {
			h.search = search{}
			h.waits.Store(nil)
			return probeTime
		}
		waits = diag.TakeoverFailed(s.Peer.Name, hint.Text(err))
	}
	h.waits.Store(&waits)
	if h.search.quiet = 0; s.Mode == pair.Available { // the pause outdates the probes
		return probeTime
	}
	return retryInterval
}

// whileSeeking returns a context that ends when the peer answers, or this host needs no ground any more, as after a
// confirmation. A fence agent that waits for its device would otherwise switch off a peer that has come back.
func (h *Host) whileSeeking(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for wait.Sleep(ctx, probeTime) {
			if s := h.Votes.Status(); s.Silent < h.Detect() || !h.seeks(s) {
				cancel()
			}
		}
	}()
	return ctx, cancel
}

// ground returns why this host may take over, or else what it waits for.
func (h *Host) ground(ctx context.Context, s pair.Status) (reason string, waits diag.Diagnostic) {
	peer := s.Peer.Name
	if s.Mode == pair.Confirm {
		return "", diag.AwaitsConfirmation(peer)
	}
	if err := conf.CheckPair(s.Mode, h.File()); err != nil {
		return "", diag.TakeoverFailed(peer, err.Error())
	}
	if s.Mode == pair.Fence {
		return h.fence(ctx, s)
	}
	if err := h.checkNetwork(ctx); err != nil {
		return "", diag.AwaitsGateway(peer, err.Error())
	}
	return peer + " was silent, and nobody answered for the VIPs", waits
}

// checkNetwork returns nil if the gateway has answered before the probes for the VIPs, and answers after them.
func (h *Host) checkNetwork(ctx context.Context) error {
	err := h.search.cutOff
	if err == nil {
		err = h.askGateway(ctx, vip.Questions)
	}
	h.search.doubtful = h.search.doubtful || err != nil
	return err
}

// fence switches the peer off, unless that could start a race or a loop, or replace a healthy holder by an unhealthy one.
// Then only a peer that is off will do.
func (h *Host) fence(ctx context.Context, s pair.Status) (reason string, waits diag.Diagnostic) {
	peer, groups := s.Peer.Name, h.Groups()
	i := slices.IndexFunc(groups, func(g *Group) bool { return g.Active().Hooks.Agent != nil })
	if i < 0 {
		return "", diag.TakeoverFailed(peer, "no group has a fence agent on this host")
	}
	g := groups[i]
	switch device := g.Active().Hooks.Agent; {
	case !s.Active:
		waits = diag.AwaitsPeerAfterStart(peer)
	case !s.Wants:
		waits = diag.AwaitsHealth(peer)
	case !s.First && device != nil && time.Since(h.search.due) < device.Timeout+h.Detect():
		waits = diag.AwaitsTurnToFence(peer, device.Timeout)
	default:
		if err := h.checkNetwork(ctx); err != nil {
			waits = diag.AwaitsGateway(peer, err.Error())
			break
		}
		end, free := h.Postpone()
		if !free {
			return "", diag.TakeoverFailed(peer, "vipd is restarting")
		}
		defer end()
		if h.waits.Load() == nil {
			h.waits.Store(new(diag.FencingPeer(peer)))
		}
		h.Log.Warn("switching the other host off", zap.String("member", peer))
		if err := g.Fence(ctx, s.Peer); err != nil {
			return "", diag.TakeoverFailed(peer, "its fence has failed: "+err.Error())
		}
		return peer + " was silent, and was switched off", waits
	}
	h.waits.Store(new(waits))
	if off, _ := g.IsOff(ctx, s.Peer); off { // the readiness reports a device that fails
		return peer + " was silent, and its fence device reported it as off", waits
	}
	return "", waits
}
