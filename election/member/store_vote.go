package member

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/witness"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// This file runs a group's witness in an object store on this host: a [StoreVote] follows the witness that the cluster
// has configured, opens its object, and gives Raft a voter for it. Package witness has the protocol of that voter.

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiWitness      = rpc.Endpoint[rpc.None, cluster.WitnessStatus]{Path: "/witness"}
	apiTryStore     = rpc.Command[string]{Path: "/witness/try", Timeout: rpc.NoTimeout} // the store's URL
	ReadWitnessCall = rpc.Command[cluster.Witness]{Path: "/witness/read"}
)

// StoreVote is the tiebreaker for two hosts: an object in an object store that
// all members can reach. Its exported methods may be called on any host.
type StoreVote struct {
	group    *group.Group
	peers    *rpc.Peers
	store    *datadir.Store
	casting  castingVote
	ownLog   func() datadir.LineageLog                   // see [witness.Config]
	tryStore func(ctx context.Context, url string) error // tests a store from this host

	present atomic.Pointer[currentWitness]
}

// NewStoreVote returns the witness of a group. tryStore tests from this host whether a store is suitable.
func NewStoreVote(
	g *group.Group, peers *rpc.Peers, casting castingVote, ownLog func() datadir.LineageLog, tryStore func(ctx context.Context, url string) error,
) *StoreVote {
	return &StoreVote{group: g, peers: peers, store: g.Data, casting: casting, ownLog: ownLog, tryStore: tryStore}
}

// castingVote is the casting vote of a pair, which takes the place of a witness.
type castingVote interface {
	// IsKept reports whether this host may use the vote.
	IsKept() bool
}

// Route registers the peer calls of the host. Call it only for the default group.
func (w *StoreVote) Route(r *rpc.Router) {
	apiWitness.Handle(r, func(context.Context, rpc.None) (cluster.WitnessStatus, error) { return w.Status(), nil })
	apiTryStore.Handle(r, w.tryStore)
	ReadWitnessCall.Handle(r, w.answerRead)
}

// currentWitness is the cluster's current witness.
type currentWitness struct {
	cluster.Witness
	voter *witness.Voter // nil if this host can't open the object
	err   error          // why the object cannot be opened
	end   context.CancelFunc
}

// Voter returns the witness's Raft peer, or nil if there is no witness or this
// host cannot open its object.
func (w *StoreVote) Voter() *witness.Voter {
	if p := w.present.Load(); p != nil {
		return p.voter
	}
	return nil
}

// IsReachable reports whether the object is readable. It blocks for at most a few
// seconds.
func (w *StoreVote) IsReachable() bool {
	if w.isCasting() {
		return !w.Fails()
	}
	v := w.Voter()
	return v != nil && v.Answers()
}

// isCasting reports whether the witness is the casting vote of a pair, which has no object.
func (w *StoreVote) isCasting() bool {
	return slices.ContainsFunc(group.IDs(w.group.View.Configuration().Servers), pair.IsVoter)
}

// Fails reports whether this host cannot use the witness now.
func (w *StoreVote) Fails() bool {
	if w.isCasting() {
		return !w.casting.IsKept()
	}
	return w.Status().Trouble != ""
}

// Run maintains a voter for the current witness until ctx is done.
func (w *StoreVote) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		changed := w.group.Host.Cluster.Changed.Next()
		w.refresh(ctx, &running)
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// refresh switches to the current witness if it has changed or could not be
// opened.
func (w *StoreVote) refresh(ctx context.Context, running *sync.WaitGroup) {
	was := w.present.Load()
	now := w.group.Role.Witness()
	stillNone := was == nil && now.ID == ""
	stillOpen := was != nil && was.ID == now.ID && was.err == nil
	if stillNone || stillOpen {
		return
	}
	if was == nil {
		defer w.group.Changed.Send() // [StoreVote.Status] begins to show a witness
	}
	if was != nil {
		was.end()
	}
	if now.ID == "" {
		w.present.Store(nil)
		return
	}
	p := &currentWitness{Witness: now, end: func() {}}
	if pair.IsVoter(now.ID) {
		w.present.Store(p)
		return
	}
	if err := w.group.Protocol.Stored.Timers(w.group.Raft); err != nil {
		w.group.Log.Error("cannot raise the election timeout for the witness", zap.Error(err))
	}
	ctx, p.end = context.WithCancel(ctx)
	var r store.Register
	r, p.err = w.Register(now.URL)
	if p.err == nil {
		p.voter = witness.New(witness.Config{
			ID: raft.ServerID(now.ID), Key: now.Key, Register: r, Self: w.group.Self, Now: w.group.Now, OwnLog: w.ownLog,
			Protocol: w.group.Protocol, Raft: w.group.View, Receive: w.group.Guard.Receive, Leading: w.group.Leading, CaughtUp: w.caughtUp, Log: w.group.Log,
		})
		running.Go(func() { p.voter.Run(ctx) })
	} else if was == nil || was.err == nil {
		w.group.Log.Warn("this host can't use the witness", zap.Error(p.err))
	}
	w.present.Store(p)
}

// Configured returns the witness that the Raft configuration names. A host that has just started needs the witness to
// elect a leader, but applies its log only after the election, and so has to search the log. The witness's entry always
// precedes the configuration that names it.
func (w *StoreVote) Configured() cluster.Witness {
	now := w.group.Machine.State().Witness
	for _, s := range w.group.View.Configuration().Servers {
		if !lease.IsStored(s.ID) || string(s.ID) == now.ID {
			continue
		}
		if p := w.present.Load(); p != nil && p.ID == string(s.ID) {
			return p.Witness
		}
		return w.findInLog(string(s.ID))
	}
	return now
}

// findInLog searches this host's log for a witness.
func (w *StoreVote) findInLog(id string) (found cluster.Witness) {
	for c := range w.store.Logged() {
		if c.Witness != nil && c.Witness.ID == id {
			found = *c.Witness
		}
	}
	return found
}

var errNoStore = hint.New("this host was built to reach no store", "give witness.credentials_file, or an identity that may read and write the object")

// Register opens the object at a URL with this host's credentials.
func (w *StoreVote) Register(at string) (store.Register, error) {
	if w.group.Host.OpenStore == nil {
		return nil, errNoStore
	}
	return w.group.Host.OpenStore(at)
}

// caughtUp reports whether all other voting hosts have all committed entries.
func (w *StoreVote) caughtUp() bool {
	return !slices.ContainsFunc(w.group.Candidates(), func(id raft.ServerID) bool {
		return !lease.IsStored(id) && w.group.Guard.Matched(id) < w.group.Raft.CommitIndex()
	})
}

// Probe reads the object, unless that was just done, so that [StoreVote.Status] is current. It may block for 2 s.
func (w *StoreVote) Probe(ctx context.Context) {
	if p := w.present.Load(); p != nil && p.voter != nil {
		p.voter.Refresh(ctx)
	}
}

// Status returns this host's local view of the witness. The ID is empty if
// there is none.
func (w *StoreVote) Status() cluster.WitnessStatus {
	p := w.present.Load()
	if p == nil {
		return cluster.WitnessStatus{}
	}
	s := cluster.WitnessStatus{Contact: -1, Write: -1}
	if p.voter != nil {
		s = p.voter.Status()
	} else if p.err != nil {
		s.Trouble = hint.Text(p.err)
	}
	s.ID = p.ID
	s.URL = p.URL
	s.Voter = w.group.IsVoter(raft.ServerID(p.ID))
	if _, m, ok := w.group.Find(s.Promised); ok {
		s.Promised = m.Name
	}
	last := w.group.Raft.LastIndex()
	has := w.group.Guard.Matched(raft.ServerID(p.ID))
	if w.group.Leading() && last > has {
		s.Behind = last - has
	}
	return s
}

// Prepare creates this group's object unless an earlier leader has. Call it
// before adding the witness to the group.
func (w *StoreVote) Prepare(ctx context.Context) error {
	now := w.group.Role.Witness()
	if pair.IsVoter(now.ID) {
		return nil
	}
	r, err := w.Register(now.URL)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, group.CommitTimeout) // no other change of members goes on meanwhile
	defer cancel()
	if err := witness.Create(ctx, r, raft.ServerID(now.ID), now.Key); !errors.Is(err, store.ErrConflict) {
		return err
	}
	return nil
}

// CreateInitialObject creates the object for a group that is about to be bootstrapped
// with the witness.
func (w *StoreVote) CreateInitialObject(ctx context.Context, g cluster.GroupInfo) error {
	now := w.group.Role.Witness().For(g.ID)
	if pair.IsVoter(now.ID) {
		return nil
	}
	r, err := w.Register(now.URL)
	if err != nil {
		return err
	}
	return witness.CreateFounder(ctx, r, raft.ServerID(now.ID), now.Key, group.InitialConfiguration(g))
}

// answerRead tells the leader whether this host can read an object.
func (w *StoreVote) answerRead(ctx context.Context, made cluster.Witness) error {
	r, err := w.Register(made.URL)
	if err != nil {
		return err
	}
	return witness.Check(ctx, r, raft.ServerID(made.ID), made.Key)
}
