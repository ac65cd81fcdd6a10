package daemon

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/daemon/internal/poll"
	"github.com/vipd/vipd/internal/event"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/store"
)

// OpenObject opens the object at a URL with the credentials in a file, or without a file with the
// identity of this machine.
func OpenObject(location, credentialsFile string) (store.Register, error) {
	in, name := cutObject(location)
	s, err := store.Open(in, credentialsFile)
	if err != nil {
		return nil, err
	}
	return s.Register(name), nil
}

// witness looks after the witness in a store, if the cluster has one or is to have one.
type witness struct {
	cfg     *Config
	node    *election.Node
	refused atomic.Pointer[string] // why the witness of the configuration can't be added yet; nil if that is not so
	without atomic.Pointer[string] // which other host can't use the witness, and why; nil if all can
}

// add adds a witness when all hosts have tried the store.
func (w *witness) add(ctx context.Context, at string) error {
	if err := w.node.TryStore(ctx, at); err != nil {
		return err
	}
	return w.node.Witness.Add(ctx, at)
}

// try tests from this host whether a store can keep a witness.
func (w *witness) try(ctx context.Context, at string) error {
	if w.cfg.TryStore != nil {
		return w.cfg.TryStore(ctx, at)
	}
	s, err := store.Open(at, w.cfg.settings().Witness.CredentialsFile)
	if err != nil {
		return err
	}
	defer s.Close()
	_, err = s.Try(ctx)
	return err
}

// watch adds the witness of the configuration when the cluster
// has two hosts. It does so once: an operator may remove the witness for good. A trial of a store costs
// hundreds of requests, so after each failure the next trial waits longer, up to a minute.
func (w *witness) watch(ctx context.Context) error {
	var next, asked time.Time
	for wait := time.Second; poll.Sleep(ctx, coalesce.Wait(time.Second)); {
		now, at := w.node.Witness.Status(), w.cfg.settings().Witness.URL
		if time.Since(asked) > askInterval {
			w.without.Store(w.ask(ctx, now))
			asked = time.Now()
		}
		switch {
		case at == "" || !w.isMissing():
			w.refused.Store(nil)
			wait = time.Second
		case time.Now().After(next):
			w.provide(ctx, at)
			next, wait = time.Now().Add(wait), min(2*wait, time.Minute)
		}
	}
	return nil
}

// askInterval is the time after which a host asks the others whether they can use the witness. They look at
// the store as often.
const askInterval = 30 * time.Second

// ask returns which other host can't use the store of the witness though this host can: a host
// that has joined without the credentials, for example. It returns nil if there is none.
func (w *witness) ask(ctx context.Context, now cluster.WitnessStatus) *string {
	if now.ID == "" || now.Trouble != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	for _, m := range w.node.Status().Hosts() {
		if s, err := w.node.WitnessOf(ctx, m.ID); err == nil && s.Trouble != "" {
			return new(fmt.Sprintf("%[1]s can't use the store of the witness: if another host is lost, %[1]s may not hold the addresses: %[2]s", m.Name, s.Trouble))
		}
	}
	return nil
}

// provide tries to add the witness of the configuration, and notes why it can't be added.
func (w *witness) provide(ctx context.Context, at string) {
	err := w.add(ctx, at)
	if err == nil || ctx.Err() != nil {
		return
	}
	text := hint.Text(err)
	if before := w.refused.Swap(&text); before == nil || *before != text {
		w.cfg.Log.Warn("the witness of the configuration can't be added yet", zap.String("url", at), zap.Error(err), zap.String("hint", hint.Of(err)))
	}
}

// isMissing reports whether this host leads two hosts or more that are all in contact, and never had a
// witness in a store.
func (w *witness) isMissing() bool {
	s := w.node.Status()
	return s.Leading && len(s.Members) > 1 && !w.node.Witness.HadOne() &&
		!slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.Contact < 0 || m.Contact > s.Detect })
}

// witnessLog logs what becomes of a group's object in the store.
type witnessLog struct {
	cfg  *Config
	node *election.Node
}

func (w witnessLog) watch(ctx context.Context) error {
	var before cluster.WitnessStatus
	for promised := ""; poll.Sleep(ctx, coalesce.Wait(time.Second)); {
		now := w.node.Witness.Status()
		if now.Lost && !now.Voter { // the leader of a group makes the object just before it gives it a vote
			continue
		}
		w.log(before, now)
		before, promised = now, w.logPromise(promised, now)
	}
	return nil
}

// log logs how the witness has changed for this host.
func (w witnessLog) log(before, now cluster.WitnessStatus) {
	if now.ID == "" {
		return
	}
	log := w.cfg.Log.With(zap.String("url", now.URL))
	switch {
	case now.Lost && !before.Lost:
		event.WitnessLost.Warn(log, zap.String("hint", "while all hosts are up, type `vipd witness remove`, then `vipd witness add`"))
	case now.Trouble != "" && before.Trouble == "":
		event.StoreUnusable.Warn(log, zap.String("reason", now.Trouble))
	case now.Trouble == "" && before.Trouble != "":
		event.StoreUsable.Info(log)
	}
	switch {
	case now.Degraded && !before.Degraded:
		event.WitnessNeeded.Warn(log, zap.String("hint", "bring the other host back"))
	case before.Degraded && !now.Degraded && w.node.Leading(): // a host that has lost its lease is not degraded either
		event.WitnessNotNeeded.Info(log)
	}
}

// logPromise logs for whom the vote of the witness is kept while this host knows of no leader. It returns the
// name of that member, or "". before is what it returned last.
func (w witnessLog) logPromise(before string, now cluster.WitnessStatus) string {
	if now.Promised == "" || now.Promised == w.cfg.settings().Node.Name || w.node.Status().Leader.ID != "" {
		return ""
	}
	if before == "" {
		event.WitnessAwaited.Info(w.cfg.Log, zap.String("reason", "it is promised to "+now.Promised))
	}
	return now.Promised
}
