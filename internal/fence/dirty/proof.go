package dirty

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file writes the proofs that other hosts are clean, and tells a fence in progress whether it is still needed.
//
// A proof is about the record as it was read before the fence or the confirmation. A proof must not clear the record as
// it is afterwards: the host may have booted and started the service again in between.

// proof is somebody else's proof that a host was clean when its record was read.
type proof struct {
	// id is the member ID of the host.
	id string
	// record is the host's record as it was read. Only its runs can be cleared.
	record Record
	// covers selects the runs that the proof is about.
	covers func(Run) bool
	term   uint64 // the group's term at that time
	// exact says that the proof is void if the host has written since. That is needed for a watchdog, whose guard the
	// host may have released.
	exact bool

	// former is the ID under which the group's log has the host, if it has joined again since; otherwise "".
	former string
	// presumed says that nobody has seen the host go off: the proof is a confirmation, an expired watchdog or a
	// failed stop that has lapsed. If the host returns and finds its resources running, it records them again.
	presumed bool
}

// proof returns the proof that s is clean for what covers selects.
func (s suspect) proof(covers func(Run) bool, term uint64) proof {
	return proof{id: s.ID, former: s.former, record: s.record, covers: covers, term: term}
}

// recordRelease removes a host from the group's unreleased holders. A machine that has joined again is removed under
// both its IDs.
func (g *Access) recordRelease(ctx context.Context, p proof) error {
	if p.former != "" {
		if err := g.members.Acquit(ctx, p.former, p.term); err != nil {
			return err
		}
	}
	return g.members.Acquit(ctx, p.id, p.term)
}

// remember keeps what a fence of each suspect would prove.
func (g *Access) remember(list []*suspect, want Run) {
	surveyed := make(map[string]proof)
	term := g.members.Scope().Term
	for _, s := range list {
		surveyed[s.ID] = s.proof(func(r Run) bool { return r.blocks(want) }, term)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.surveyed = surveyed
}

// Fenced says that a host of the last survey is fenced. The proof is recorded in the background, with or without the
// lease.
func (g *Access) Fenced(id string) {
	g.mu.Lock()
	p, found := g.surveyed[id]
	g.mu.Unlock()
	if found {
		g.addProof(p)
	}
}

// addProof has a proof recorded in the background.
func (g *Access) addProof(p proof) {
	g.mu.Lock()
	g.proofs = append(g.proofs, &p)
	g.mu.Unlock()
	g.proved.Send()
}

// Run records the proofs until ctx is done.
func (g *Access) Run(ctx context.Context) error {
	for {
		var retry <-chan time.Time
		if g.recordProofs(ctx) != nil {
			retry = time.After(retryInterval / 4)
		}
		select {
		case <-g.proved:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
}

// recordProofs makes one attempt to record the fences so far.
func (g *Access) recordProofs(ctx context.Context) error {
	g.mu.Lock()
	proofs := slices.Clone(g.proofs)
	g.mu.Unlock()
	for _, p := range proofs {
		// A proof stays in the list until both logs have it, so that a failed write is repeated and costs no second
		// fence.
		if err := g.record(ctx, *p); err != nil {
			return fmt.Errorf("record a fence: %w", err)
		}
		g.mu.Lock()
		g.proofs = slices.DeleteFunc(g.proofs, func(o *proof) bool { return o == p })
		g.mu.Unlock()
	}
	return nil
}

// record writes a proof to the cluster's log and to the group's.
func (g *Access) record(ctx context.Context, p proof) error {
	return cmp.Or(g.keeper.clear(ctx, p), g.recordRelease(ctx, p))
}

// ErrNeeded is the error of a fence that would cost the quorum.
var ErrNeeded = errors.New("the quorum needs its vote")

// ErrWrongDevice is in the error of a fence whose device is known to belong to another machine.
var ErrWrongDevice = errors.New("its fence device belongs to another machine")

// ErrProved is the error of a fence that was given up, because other proof has reached the log.
var ErrProved = errors.New("the host is no longer dirty")

// ErrNotDue is the error of a fence that was given up, because the facts have changed since the survey.
var ErrNotDue = errors.New("the fence is not due")

// IsVoid reports whether the error of a fence is no failure, and only calls for a new survey.
func IsVoid(err error) bool { return errors.Is(err, ErrProved) || errors.Is(err, ErrNotDue) }

// CancelOnProof returns a context that ends with the cause [ErrProved] once this host's copies of the logs have lost
// what they have against a host now. If they have nothing, they may only lag, and the context does not end by itself.
// The caller must call stop.
func (g *Access) CancelOnProof(ctx context.Context, id string) (_ context.Context, stop func()) {
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	if g.onRecord(id) {
		watching.Go(func() {
			for wait.Sleep(ctx, briefAnswer) {
				// A wait for a watchdog may end during the fence, and is proof too.
				g.expire()
				if !g.onRecord(id) {
					cancel(ErrProved)
				}
			}
		})
	}
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// IsProvedSinceSurvey reports whether the log has lost what the last survey found against a host. The cluster's leader
// is asked, since this host's copy may lag. In doubt the result is false.
func (g *Access) IsProvedSinceSurvey(ctx context.Context, id string) bool {
	g.mu.Lock()
	surveyed := g.surveyed[id]
	g.mu.Unlock()
	if !slices.ContainsFunc(surveyed.record.Runs, surveyed.covers) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, briefAnswer)
	defer cancel()
	_, err := g.keeper.sync(ctx)
	return err == nil && !g.onRecord(id)
}

// onRecord reports whether this host's copies of the logs have anything against a host. It does not block.
func (g *Access) onRecord(id string) bool {
	want, _ := g.want()
	suspects := g.gather(g.keeper.Records(), g.members.Scope().Unreleased, want, true)
	return slices.ContainsFunc(suspects, func(s *suspect) bool {
		return s.ID == id && s.onRecord() && !s.stoppedInTenure(g.name)
	})
}

// clear writes a proof. What the host has written since under another boot or another term stays, because the host may
// have started those runs after the proof.
func (k *Keeper) clear(ctx context.Context, p proof) error {
	read := p.record
	covers := p.covers
	covered := filter(read.Runs, covers)
	proved := func(r Run) bool { return covers(r) && slices.ContainsFunc(covered, r.sameTenure) }
	// A lost compare-and-set returns the newer record. The proof is applied to the newer record as long as that record
	// is of the same boot and, for an exact proof, has no new report.
	r := read
	for attempt := 0; r.sameBoot(read.Writer) && (!p.exact || r.Report == read.Report) && slices.ContainsFunc(r.Runs, proved); attempt++ {
		if attempt == maxWrites {
			return errContended
		}
		r.Number++
		r.Runs = filter(r.Runs, func(run Run) bool { return !proved(run) })
		if p.presumed {
			r.Presumed = r.Number
		}
		all, err := k.log.Write(ctx, &r)
		if err != nil {
			return err
		}
		for _, now := range all {
			if now.Key == read.Key {
				r = now
			}
		}
		k.mu.Lock()
		k.seen = Newest(k.seen, r)
		k.mu.Unlock()
	}
	return nil
}
