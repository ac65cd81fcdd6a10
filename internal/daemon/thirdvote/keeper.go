package thirdvote

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// Provider adds the cluster's witness, and checks that all hosts can use it.
type Provider struct {
	Node     *election.Node // of the default group
	Settings func() *config.Config
	TryStore func(ctx context.Context, url string) error
	Log      *zap.Logger

	refused     atomic.Pointer[diag.Diagnostic] // why the configured witness cannot be added yet, or nil
	peerWarning atomic.Pointer[diag.Diagnostic] // which other host can't use the witness, and why; nil if all can
}

// Add adds a witness after all hosts have tested the store.
func (w *Provider) Add(ctx context.Context, at string) error {
	if err := w.Node.Witness.TryStore(ctx, at); err != nil {
		return err
	}
	return w.Node.Membership.AddWitness(ctx, at)
}

// Try tests from this host whether a store can keep a witness, or whether its file allows the mode of a pair.
func (w *Provider) Try(ctx context.Context, at string) error {
	if pair.IsURL(at) {
		mode, err := pair.ParseURL(at)
		if err != nil {
			return err
		}
		return w.Settings().PairMisfit(mode)
	}
	return w.TryStore(ctx, at)
}

// Run adds the configured witness once the cluster has two hosts. It does so
// only once, so that an operator can remove the witness permanently. Testing a
// store costs hundreds of requests, so retries back off, up to a minute.
func (w *Provider) Run(ctx context.Context) error {
	var next, asked time.Time
	attempts := 0
	for wait.Poll(ctx, w.Node.NextChange, w.isInUse) {
		now := w.Node.Witness.Status()
		at := w.Settings().Witness.URL
		if since := time.Since(asked); since > witnessCheckInterval || (w.peerWarning.Load() != nil && since > queryTimeout) {
			w.peerWarning.Store(w.checkPeers(ctx, now))
			asked = time.Now()
		}
		switch {
		case at == "" || !w.isMissing(ctx, at):
			w.refused.Store(nil)
			attempts = 0
		case time.Now().After(next):
			w.addConfigured(ctx, at)
			next = time.Now().Add(wait.Backoff(attempts, time.Second, time.Minute))
			attempts++
		}
	}
	return nil
}

// isInUse reports whether there is a witness in the file or in the cluster, or still a warning about one.
func (w *Provider) isInUse() bool {
	return w.Settings().Witness.URL != "" || w.Node.Witness.Status().ID != "" || len(w.Diagnostics()) > 0
}

// queryTimeout limits the questions to the other hosts.
const queryTimeout = 2 * time.Second

// witnessCheckInterval is how often a host asks the others whether they can use the
// witness. They read the store at the same interval. While one cannot, it is asked more often.
const witnessCheckInterval = 30 * time.Second

// checkPeers returns a warning if another host cannot use the witness's store although
// this host can, for example because it joined without credentials. Otherwise
// it returns nil.
func (w *Provider) checkPeers(ctx context.Context, now cluster.WitnessStatus) *diag.Diagnostic {
	if now.ID == "" || now.Trouble != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	for _, m := range w.Node.Status().Hosts() {
		if s, err := w.Node.Witness.WitnessOf(ctx, m.ID); err == nil && s.Trouble != "" {
			return new(diag.WitnessUnusableFor(m.Name, s.Trouble))
		}
	}
	return nil
}

// addConfigured tries to add the configured witness, and records any failure.
func (w *Provider) addConfigured(ctx context.Context, at string) {
	err := w.Add(ctx, at)
	if err == nil || ctx.Err() != nil {
		return
	}
	d := diag.WitnessNotAdded(err.Error(), hint.Of(err))
	if before := w.refused.Swap(&d); before == nil || *before != d {
		w.Log.Warn("the configured witness can't be added yet", zap.String("url", at), zap.Error(err), zap.String("hint", hint.Of(err)))
	}
}

// isMissing reports whether this host leads a cluster of at least two hosts,
// all reachable, to which the witness at a URL has yet to be added.
func (w *Provider) isMissing(ctx context.Context, at string) bool {
	s := w.Node.Status()
	allReachable := !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.Contact < 0 || m.Contact > s.Detect })
	return s.Leading && len(s.Members) > 1 && w.Node.Membership.IsWitnessDue(ctx, at) && allReachable
}

// Diagnostics reports a witness that cannot be added, or that another host cannot use.
func (w *Provider) Diagnostics() (all []diag.Diagnostic) {
	for _, d := range []*diag.Diagnostic{w.refused.Load(), w.peerWarning.Load()} {
		if d != nil {
			all = append(all, *d)
		}
	}
	return all
}

// Logger logs the changes of a group's witness.
type Logger struct {
	Node     *election.Node
	Settings func() *config.Config
	Log      *zap.Logger
}

// Run logs until ctx is done.
func (w Logger) Run(ctx context.Context) error {
	var before cluster.WitnessStatus
	hasWitness := func() bool { return before.ID != "" || w.Node.Witness.Status().ID != "" }
	promised := ""
	for wait.Poll(ctx, w.Node.NextChange, hasWitness) {
		now := w.Node.Witness.Status()
		if now.Lost && !now.Voter { // a group's leader creates the object just before making it a voter
			continue
		}
		w.logChange(before, now)
		before = now
		promised = w.logPromise(promised, now)
	}
	return nil
}

// logChange logs how the witness has changed for this host.
func (w Logger) logChange(before, now cluster.WitnessStatus) {
	if now.ID == "" {
		return
	}
	log := w.Log.With(zap.String("url", now.URL))
	switch {
	case now.Lost && !before.Lost:
		events.WitnessLost.Warn(log, zap.String("hint", "while all hosts are up, run `vipd witness remove`, then `vipd witness add`"))
	case now.Trouble != "" && before.Trouble == "":
		events.StoreUnusable.Warn(log, zap.String("reason", now.Trouble))
	case now.Trouble == "" && before.Trouble != "":
		events.StoreUsable.Info(log)
	}
	switch {
	case now.Degraded && !before.Degraded:
		events.WitnessNeeded.Warn(log, zap.String("hint", "bring the other host back"))
	case before.Degraded && !now.Degraded && w.Node.Leading(): // a host that has lost its lease is not degraded either
		events.WitnessNotNeeded.Info(log)
	}
}

// logPromise logs to whom the witness's vote is promised while this host knows
// no leader. It returns that member's name, or "". before is its previous
// result.
func (w Logger) logPromise(before string, now cluster.WitnessStatus) string {
	if now.Promised == "" || now.Promised == w.Settings().Node.Name || w.Node.Status().Leader.ID != "" {
		return ""
	}
	if before == "" {
		events.WitnessAwaited.Info(w.Log, zap.String("reason", "it is promised to "+now.Promised))
	}
	return now.Promised
}
