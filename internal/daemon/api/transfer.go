package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/wait"
)

// settleTimeout is how long a transfer waits for its outcome. The notify script of the new holder may
// take minutes.
const settleTimeout = 10 * time.Second

// answerTimeout replaces settleTimeout while no new leader answers, as on starved hosts. The command would otherwise report
// a failure of a switchover that goes on.
const answerTimeout = time.Minute

// startWrites is how many writes, on either host, a new holder with fencing may wait for before it starts its service.
const startWrites = 12

// Transfer performs or schedules a switchover, and returns the outcome.
func (g *GroupServer) Transfer(ctx context.Context, t control.Transfer) (control.Moved, error) {
	s := g.Node.Ask(ctx)
	began := time.Now()
	switch {
	case s.Leader.ID == "" || s.Removed:
		return control.Moved{}, feature.WithExitCode(s.NoLeader())
	case t.Cancel:
		return control.Moved{}, feature.WithExitCode(g.Node.Orders.Appoint(ctx, cluster.Appointment{}))
	case !t.At.IsZero():
		return g.scheduleTransfer(ctx, t, s)
	case t.Node == s.Leader.Name || t.Node == s.Leader.ID:
		if _, holds := s.Holder(); holds && awaitsCloud(s) && !t.DryRun {
			pending := handOver{from: s.Leader.Name, to: s.Leader.Name, term: s.Term - 1, began: began, cloudTimeout: g.cloudTimeout()}
			return pending.awaitOutcome(ctx, g.Node.AskPatiently)
		}
		return alreadyLeader(s)
	case t.DryRun:
		to, err := agent.Successor(s, t.Node)
		return control.Moved{From: s.Leader.Name, To: to, Term: s.Term}, feature.WithExitCode(g.ExplainRefusal(ctx, err))
	}
	if err := s.CheckVoluntary(t.Node); err != nil {
		return control.Moved{}, feature.WithExitCode(err)
	}
	control.SetProgress(ctx, g.handOverWait(s.Leader.Name, t))
	moved, err := g.Node.Mover.Move(ctx, switchover.Move{Target: t.Node, Reason: "asked for by " + g.requester(ctx), Cause: cluster.ByOperator, Hasty: t.Hasty})
	if err != nil {
		return control.Moved{}, feature.WithExitCode(g.ExplainRefusal(ctx, err))
	}
	m := handOver{from: s.Leader.Name, to: moved.To, term: s.Term, began: began, cloudTimeout: g.cloudTimeout()}
	m.diskTime = startWrites * max(g.Node.DiskSpeed().Slowest, moved.WriteTime)
	answer, err := m.awaitOutcome(ctx, g.Node.AskPatiently)
	if err == nil && moved.HookErr != "" {
		err = &control.Error{
			Message: fmt.Sprintf("%s holds now, but %s has failed to stop the service: %s", answer.To, answer.From, moved.HookErr),
			Advice:  "check on " + answer.From + " whether the service still runs there", Code: control.CodeFailed,
		}
	}
	return answer, err
}

// handOverWait says what a switchover waits for until the holder has released, as far as this host's file tells.
func (g *GroupServer) handOverWait(from string, t control.Transfer) string {
	steps := cmp.Or(t.Node, "a successor") + " to be ready"
	if c := g.Settings(); !t.Hasty {
		if len(c.Hooks.Prepare) > 0 {
			steps += " and run its prepare hook"
		}
		if c.DrainTime > 0 {
			steps += ", for the drain_time of " + config.FormatDuration(c.DrainTime)
		}
	}
	return steps + ", and for " + from + " to stop the service"
}

// cloudTimeout returns how long a transfer waits for the cloud provider. A command may take five minutes.
func (g *GroupServer) cloudTimeout() time.Duration {
	if c := g.Settings().Cloud; c != nil {
		return min(c.Timeout, maxCloudWait)
	}
	return maxCloudWait
}

const maxCloudWait = 3 * time.Minute

// awaitsCloud reports whether the holder in s still expects the cloud provider's confirmation.
func awaitsCloud(s cluster.Status) bool {
	return s.Holding.Cloud == cloud.Pending && s.Holding.Failure == ""
}

// requester describes who issued a command, and on which member.
func (g *GroupServer) requester(ctx context.Context) string {
	return control.Asker(ctx) + " on " + g.Settings().Node.Name
}

// alreadyLeader answers a switchover request whose target is already the leader.
func alreadyLeader(s cluster.Status) (control.Moved, error) {
	if _, holds := s.Holder(); !holds {
		return control.Moved{}, &control.Error{
			Message: s.Leader.Name + " " + s.WhyLeader(), Advice: "`vipd status` shows who could hold", Code: control.CodeFailed,
		}
	}
	return control.Moved{From: s.Leader.Name, To: s.Leader.Name, Term: s.Term}, nil
}

// handOver is a switchover that the holder has performed, but whose outcome is
// not yet known.
type handOver struct {
	from  string    // the name of the previous holder
	to    string    // the name of the member that was told to take over; empty if not known
	term  uint64    // the term in which from held
	began time.Time // when the hand-over was requested

	cloudTimeout time.Duration
	diskTime     time.Duration // what slow disks add to the wait
	sawStart     bool          // the new holder has been seen starting the service
}

// awaitOutcome polls the status until the new holder has started its service and the cloud provider has confirmed, or
// something has failed. After [settleTimeout] it returns the outcome so far. Slow disks extend that time, and so do the
// waits for the provider and for a service that has been started and is not up yet.
func (h handOver) awaitOutcome(ctx context.Context, ask func(context.Context) cluster.Status) (control.Moved, error) {
	late := time.After(settleTimeout + h.diskTime)
	handedOver := time.Now()
	for n := 0; ; n++ {
		s := ask(ctx)
		if h.isOver(s) {
			return h.outcome(s)
		}
		control.SetProgress(ctx, h.awaited(s))
		if _, holds := s.Holder(); holds {
			h.sawStart = h.sawStart || (s.Term > h.term && s.Holding.Starting > 0)
			waited := time.Since(handedOver)
			cloudMayAnswer := awaitsCloud(s) && waited < h.cloudTimeout
			serviceMayComeUp := s.Holding.Service == cluster.ServiceStarting && waited < services.ListenTimeout
			if cloudMayAnswer || serviceMayComeUp {
				late = time.After(settleTimeout)
			}
		}
		if h.isUnknown(s) && time.Since(handedOver) < answerTimeout-settleTimeout {
			late = time.After(settleTimeout + h.diskTime)
		}
		select {
		case <-time.After(wait.Backoff(n, time.Millisecond, 100*time.Millisecond)):
		case <-late:
			return h.outcome(s)
		case <-ctx.Done():
			return control.Moved{}, fmt.Errorf("wait for the new holder: %w", context.Cause(ctx))
		}
	}
}

// isOver reports whether the outcome of the hand-over is known. A new holder that can't start the
// service will hand over itself.
func (h handOver) isOver(s cluster.Status) bool {
	holder, holds := s.Holder()
	switch {
	case !holds || s.Term <= h.term:
		return false
	case !h.wanted(holder):
		return s.History.Last().Term == s.Term // the last change then says why
	}
	return s.Holding.Starting == 0 && s.Holding.Failure == "" && !awaitsCloud(s)
}

// isUnknown reports whether s lacks the word of a leader since the hand-over.
func (h handOver) isUnknown(s cluster.Status) bool {
	return s.Leader.ID == "" || s.Term <= h.term || s.Unanswered()
}

// awaited says what is missing from the outcome in s.
func (h handOver) awaited(s cluster.Status) string {
	switch holder, holds := s.Holder(); {
	case !holds || s.Term <= h.term:
		return cmp.Or(h.to, "another host") + " to take over"
	case awaitsCloud(s):
		return "the cloud provider to move the VIP to " + holder.Name
	default:
		return holder.Name + " to start the service"
	}
}

func (h handOver) wanted(holder cluster.Member) bool { return h.to == "" || h.to == holder.Name }

// outcome returns the result of the switchover according to the status s.
func (h handOver) outcome(s cluster.Status) (control.Moved, error) {
	holder, holds := s.Holder()
	gaveUp := slices.IndexFunc(s.History, func(c cluster.Change) bool { return c.Term > h.term && c.From == h.to })
	failed := func(format string, args ...any) (control.Moved, error) {
		return control.Moved{}, &control.Error{Message: fmt.Sprintf(format, args...), Advice: "`vipd status` shows more", Code: control.CodeFailed}
	}
	switch {
	case h.isUnknown(s):
		return failed("%s has handed over, and it is not known here who holds now", h.from)
	case !holds:
		return failed("%s has handed over, and nobody holds yet: %s %s", h.from, s.Leader.Name, s.WhyLeader())
	case !h.wanted(holder) && gaveUp >= 0: // others may have held since
		return failed("%s holds now, and not %s: %s", holder.Name, h.to, s.History[gaveUp].Why())
	case !h.wanted(holder):
		return failed("%s holds now, and not %s, which did not take over in time", holder.Name, h.to)
	case s.Holding.Failure != "":
		return failed("%s holds now, but %s", holder.Name, s.Holding.Failure)
	case awaitsCloud(s):
		return failed("%s holds now, but %s", holder.Name, diag.Unconfirmed(holder.Name, s.Holding.CloudError))
	}
	took := time.Since(h.began)
	// If clients have had to wait for the provider or for the service, that wait has ended since the last question.
	// Otherwise they have been served since the VIPs were bound.
	waitedForService := h.sawStart && s.Holding.Starting == 0
	if s.Holding.Cloud == "" && !waitedForService {
		took -= s.Holding.For
	}
	return control.Moved{
		From: h.from, To: holder.Name, Term: s.Term, Starting: s.Holding.Starting > 0,
		Took: control.Millis(max(0, took)),
	}, nil
}
