package lease

import (
	"cmp"
	"slices"
	"time"

	"go.uber.org/zap"
)

// stages records when each stage of a failover to this member ended. It serves
// only diagnostics.
type stages struct {
	mu   Mutex
	last failover
}

// failover is the timeline of the campaign after one leader failure.
type failover struct {
	heard    Instant // last contact with the failed leader; 0 if there is no failover
	detected Instant
	preVoted Instant
	voted    Instant
	term     uint64 // of the last candidacy
}

func (s *stages) update(change func(*failover)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.last)
}

// detected records that a campaign runs for a leader that was last heard at heard.
func (s *stages) detected(heard, now Instant) {
	s.update(func(f *failover) {
		if f.heard != heard {
			*f = failover{heard: heard, detected: now}
		}
	})
}

// preVoted records a granted pre-vote. Repeated elections count as voting.
func (s *stages) preVoted(now Instant) {
	s.update(func(f *failover) {
		if f.term == 0 {
			f.preVoted = now
		}
	})
}

// campaigned records a candidacy. A leadership transfer is no failover.
func (s *stages) campaigned(term uint64, transfer bool) {
	s.update(func(f *failover) {
		f.term = term
		if transfer {
			*f = failover{}
		}
	})
}

// voted records a granted vote.
func (s *stages) voted(term uint64, now Instant) {
	s.update(func(f *failover) {
		if f.term == term {
			f.voted = now
		}
	})
}

// stage is one part of a failover.
type stage struct {
	name       string
	took, over time.Duration // over is the part beyond what the stage must take
	hint       string
}

// split returns the stages of a failover whose leader was first acknowledged at
// led, and that ends now.
func (f failover) split(detect time.Duration, led, now Instant) []stage {
	from := f.heard
	until := func(name string, end Instant, due time.Duration, hint string) stage {
		took := max(0, end.Sub(from))
		from = from.Add(took)
		return stage{name, took, took - due, hint}
	}
	// Raft may start its campaign early, but no pre-vote is sent before the promise ends.
	return []stage{
		until("detection", max(f.detected, f.heard.Add(promiseFor(detect))), detect, "this host was paused or short of CPU time"),
		until("pre_vote", f.preVoted, 0, "a majority was unreachable or had just started, or this host was unhealthy"),
		until("vote", min(f.voted, led), 0, "a disk or the witness's store was slow, or the election was repeated"),
		until("acknowledgement", led, 0, "a disk or the network was slow"),
		until("activation", now, 0, "this host waited for its checks or for fencing, or was slow to bind the VIPs"),
	}
}

// LogSlowFailover is called when this member has bound the VIPs in term. If
// that ends a failover of more than 1.3 T, it logs the duration of each stage.
func (g *Guard) LogSlowFailover(term uint64) {
	var f failover
	g.stages.update(func(last *failover) {
		if last.term == term {
			f = *last
			*last = failover{}
		}
	})
	now := g.protocol.now()
	detect := g.protocol.Detect()
	if f.heard == 0 || now.Sub(f.heard) <= detect*13/10 {
		return
	}
	all := f.split(detect, g.protocol.LedSince(), now)
	slowest := slices.MaxFunc(all, func(a, b stage) int { return cmp.Compare(a.over, b.over) })
	fields := []zap.Field{zap.Duration("took", now.Sub(f.heard).Round(time.Millisecond)), zap.String("slow_stage", slowest.name)}
	for _, s := range all {
		fields = append(fields, zap.Duration(s.name, s.took.Round(time.Millisecond)))
	}
	g.log.Warn("slow failover", append(fields, zap.Uint64("term", term), zap.String("hint", slowest.hint))...)
}
