package election

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/internal/pair"
)

// The hosts of a pair exchange their ledgers after a start, after a change, and while Raft is quiet.

//nolint:gochecknoglobals // never changed
var apiPair = endpoint[pairCall, pairReport]{path: "/pair", callers: certified, timeout: retryTimeout, survivesElection: true}

// pairCall names its recipient, because another member may have taken over the address.
type pairCall struct {
	To     raft.ServerID `json:"to"`
	Report pairReport    `json:"report"`
}

// pairReport is what a host tells its peer. It has the marks, so that a restored host knows that before it uses a vote.
type pairReport struct {
	Ledger  pair.Ledger           `json:"ledger"`
	Marks   markReport            `json:"marks"`
	Tenures map[string]pastTenure `json:"tenures,omitempty"` // by the ID of the group; only with [pair.Ledger.Forks]
	// Unable has the IDs of the groups whose logs the host could not give to its peer: it is not running them, as if they
	// are dormant, or has not caught up itself.
	Unable []string `json:"unable,omitempty"`
	Whole  bool     `json:"whole,omitempty"` // the host can use all votes, and is not about to give one away
}

// run keeps the ledgers of the two hosts alike until ctx is done. It may block on a hung disk.
func (p *pairing) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	n := p.host.cluster
	for urgent, next := false, n.now(); ; {
		p.writing.Lock()
		if err := p.begin(); err != nil {
			n.log.Debug("this host cannot use the votes of the pair", zap.Error(err))
		}
		p.writing.Unlock()
		pause := coalesce.Wait(time.Second)
		if s, isPair := p.current(); isPair {
			quiet := n.detect()/2 - p.silentFor(s)
			switch pause = quiet; {
			case quiet > 0 && p.isSettled(s) && !urgent:
			case urgent || n.now() >= next:
				// A lost SYN must not delay the next call, but more handshakes would only starve a slow peer.
				if urgent || p.talking.Load() == 0 {
					calls.Go(func() { p.talk(ctx) })
				}
				pause = p.callInterval(s)
				next = n.now().Add(pause)
			default:
				pause = next.Sub(n.now())
			}
		}
		select {
		case <-time.After(pause):
			urgent = false
		case <-p.due:
			urgent = true
		case <-ctx.Done():
			return
		}
	}
}

// talk makes an exchange, and counts it in p.talking while it has a connection.
func (p *pairing) talk(ctx context.Context) {
	var once sync.Once
	reached := func() { once.Do(func() { p.talking.Add(1) }) }
	_ = p.exchange(context.WithValue(ctx, reachedKey{}, reached)) // [pairing.run] repeats it
	reached()
	p.talking.Add(-1)
}

// isSettled reports whether an exchange would tell this host nothing.
func (p *pairing) isSettled(s *pairState) bool {
	mayFence := pair.ModeOf(s.Ledger.Voter) == pair.Fence && p.keepsNone(s)
	return s.active && s.Ledger.Agrees(s.theirs) && (!mayFence || p.fencesFirst(s))
}

// callInterval is short where two holders may be waiting to meet.
func (p *pairing) callInterval(s *pairState) time.Duration {
	detect := p.host.cluster.detect()
	if s.earlier && p.silentFor(s) < detect/2 || pair.ModeOf(s.Ledger.Voter) != pair.Available && p.silentFor(s) > 4*detect {
		return max(detect/4, time.Second)
	}
	return detect / 4
}

// exchange calls the peer. Only the answer to its own call activates a host: a call from the peer may be older than
// the peer's takeover (Rule "meet").
func (p *pairing) exchange(ctx context.Context) error {
	n := p.host.cluster
	peer, _, _ := n.find(string(p.peer(p.state.Load().Ledger)))
	sent := n.now()
	call := func() pairCall { return pairCall{peer.ID, p.report(peer.ID)} } // its tenures count back from now
	theirs, err := apiPair.callFresh(ctx, p.host.peers, string(peer.Address), call)
	if errors.Is(err, errLegacyPeer) {
		p.update(func(s *pairState) { s.heard, s.earlier = n.now(), true })
	}
	if err != nil {
		return err
	}
	p.writing.Lock()
	defer p.writing.Unlock()
	if err := p.learn(peer.ID, theirs); err != nil {
		return err
	}
	if s := p.state.Load(); s.Ledger.SamePair(theirs.Ledger) && s.Ledger.Takeover == theirs.Ledger.Takeover {
		p.update(func(s *pairState) {
			if s.active, s.whole = true, 0; theirs.Whole {
				s.whole = sent
			}
		})
		p.announce()
	}
	return nil
}

// answer serves [pairing.exchange], also on a host that has discarded its log and so knows no members.
func (p *pairing) answer(ctx context.Context, call pairCall) (pairReport, error) {
	from := raft.ServerID(callerOf(ctx).ID)
	if call.To != p.host.cluster.self {
		return pairReport{}, errUnexpectedPeer
	}
	p.writing.Lock()
	defer p.writing.Unlock()
	before := p.state.Load()
	if err := errors.Join(p.begin(), p.learn(from, call.Report)); err != nil {
		p.host.cluster.log.Debug("cannot take the votes that the other host reports", zap.Error(err))
	}
	if s := p.state.Load(); !s.active && (before.theirs.Voter == "" || before.Ledger.Takeover != s.Ledger.Takeover) {
		signal(p.due)
	}
	return p.report(from), nil
}

func (p *pairing) report(to raft.ServerID) pairReport {
	r := pairReport{Ledger: p.state.Load().Ledger, Marks: p.host.marks.fullReport(to)}
	r.Unable = p.unavailableLogs()
	r.Whole = !slices.ContainsFunc(p.host.logs(), func(g *raftGroup) bool { return g.casting.lacks() || g.leader() == to })
	if r.Ledger.Forks != nil {
		r.Tenures = make(map[string]pastTenure)
		for _, g := range p.host.logs() {
			r.Tenures[g.group.ID] = g.casting.tenures.lastTenure()
		}
	}
	return r
}

// learn merges the peer's ledger, and counts as a contact even if that fails. The caller must hold p.writing.
func (p *pairing) learn(from raft.ServerID, theirs pairReport) error {
	s := p.state.Load()
	if s.Ledger.Voter == "" || from != p.peer(s.Ledger) {
		return nil
	}
	p.host.marks.learn(from, theirs.Marks)
	p.update(func(s *pairState) {
		s.heard, s.theirs, s.earlier = p.host.cluster.now(), theirs.Ledger, false
	})
	_, isPair := p.current() // a restored peer may be in a pair that has ended
	switch merged := s.Ledger.Merge(theirs.Ledger); {
	case !isPair || !s.Ledger.SamePair(theirs.Ledger):
	case s.Ledger.LosesTo(theirs.Ledger) && leftOut(ruleYield):
	case s.Ledger.LosesTo(theirs.Ledger):
		return p.yield(theirs)
	case !merged.Agrees(s.Ledger) || len(merged.Forks) != len(s.Ledger.Forks):
		return p.store(s.with(merged), func(*pairState) {})
	}
	return nil
}

// pairGreeting is a pair's part of the welcome message.
type pairGreeting struct {
	Voter    string        `json:"voter"`
	Takeover pair.Takeover `json:"takeover"`
	Discard  bool          `json:"discard,omitempty"`
}

func (p *pairing) greeting() pairGreeting {
	if s, isPair := p.current(); isPair {
		return pairGreeting{s.Ledger.Voter, s.Ledger.Takeover, s.Discard}
	}
	return pairGreeting{}
}

var errNotYielded = errors.New("one of the two hosts has taken over, and the other has not recorded that yet")

// checkGreeting keeps Raft from mixing the logs of two takeovers (Rule "yield").
func (p *pairing) checkGreeting(theirs pairGreeting) error {
	if own := p.greeting(); own.Voter == theirs.Voter && (own != theirs || own.Discard) && !leftOut(ruleYield) {
		return errNotYielded
	}
	return nil
}
