package rollout

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hint"
)

// Send delivers an order to the host that it names. After an error, the host may or may not have obeyed.
type Send func(context.Context, Order) (Answer, error)

// State says how far a host has come.
type State string

// The states. Only a host that is Applied or Unknown may have changed.
const (
	Valid       State = "valid"       // the host has accepted its file, and not applied it
	Refused     State = "refused"     // the host cannot apply its file
	Unreachable State = "unreachable" // the host has not answered
	Applied     State = "applied"
	Unknown     State = "unknown" // the host got the order to apply its file, and the outcome is not known
)

// Participant is one host in a rollout.
type Participant struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	Error string `json:"error,omitempty"` // why the host has not answered
	Answer
}

// Rollout is the state of a reload on all hosts.
type Rollout struct {
	Hosts     []Participant `json:"hosts"`     // in the order in which they apply their files
	Forecasts []Forecast    `json:"forecasts"` // for each group that has a holder; none unless [Rollout.MayApply]
	// NewDifferences are the differences between the files that the running configurations do not have. They stop the
	// rollout.
	NewDifferences []drift.Difference `json:"new_differences"`
	// OldDifferences are the differences that the hosts have now, and would keep. Neither list has what may_differ
	// covers.
	OldDifferences []drift.Difference `json:"old_differences"`
	Skipped        []drift.Skipped    `json:"skipped"` // the hosts whose files were not compared in full
}

// MayApply reports whether all hosts have accepted their files, and the files bring no new difference.
func (r *Rollout) MayApply() bool { return r.All(Valid) && len(r.NewDifferences) == 0 }

// Outlook returns what a host expects in a group.
func (h Participant) Outlook(group string) (_ Outlook, found bool) {
	i := slices.IndexFunc(h.Groups, func(o Outlook) bool { return o.Group == group })
	if i < 0 {
		return Outlook{}, false
	}
	return h.Groups[i], true
}

// Validate has each of the named hosts validate its file. It changes nothing. The caller compares the files, and
// adds the forecasts.
func Validate(ctx context.Context, names []string, send Send) *Rollout {
	r := &Rollout{
		Hosts: make([]Participant, len(names)), Forecasts: []Forecast{},
		NewDifferences: []drift.Difference{}, OldDifferences: []drift.Difference{}, Skipped: []drift.Skipped{},
	}
	var asking sync.WaitGroup
	for i, name := range names {
		asking.Go(func() { r.Hosts[i] = validate(ctx, name, send) })
	}
	asking.Wait()
	// Only the answers say who holds, so the hosts are sorted afterwards.
	slices.SortStableFunc(r.Hosts, func(a, b Participant) int { return cmp.Compare(a.turn(), b.turn()) })
	return r
}

func validate(ctx context.Context, name string, send Send) Participant {
	answer, err := send(ctx, Order{Node: name, DryRun: true})
	h := Participant{Name: name, State: Valid, Answer: answer.Complete()}
	switch {
	case err != nil:
		h.State = Unreachable
		h.Error = hint.Text(err)
	case len(answer.Refusals) > 0:
		h.State = Refused
	}
	return h
}

// turn orders the hosts: standbys, then holders, and last the holders of a group that gains a VIP from another. Such a
// holder refuses its file until the other hosts have reloaded.
func (h Participant) turn() (turn int) {
	for _, g := range h.Groups {
		switch {
		case g.Holds && g.Gains:
			return 2
		case g.Holds:
			turn = 1
		}
	}
	return turn
}

// Named returns the names of the hosts that are in one of the states.
func (r *Rollout) Named(states ...State) (names []string) {
	for _, h := range r.Hosts {
		if slices.Contains(states, h.State) {
			names = append(names, h.Name)
		}
	}
	return names
}

// All reports whether every host is in the state.
func (r *Rollout) All(s State) bool { return len(r.Named(s)) == len(r.Hosts) }

// Apply has the hosts apply their files in turn, if [Rollout.MayApply]. Apply stops at the first host that fails, so
// the holders keep their configuration if a standby fails. It also stops when ctx ends. done is called for each host
// that got the order.
func (r *Rollout) Apply(ctx context.Context, send Send, done func(Participant)) {
	if !r.MayApply() {
		return
	}
	for i := range r.Hosts {
		if ctx.Err() != nil {
			return
		}
		h := &r.Hosts[i]
		h.apply(ctx, send)
		done(*h)
		if h.State != Applied {
			return
		}
	}
}

func (h *Participant) apply(ctx context.Context, send Send) {
	answer, err := send(ctx, Order{Node: h.Name, Plan: h.Plan})
	if err != nil {
		h.Error = hint.Text(err)
		h.State = h.stateAfterError(ctx, send)
		return
	}
	h.Warnings = answer.Complete().Warnings
	h.Refusals = answer.Complete().Refusals
	h.HalfApplied = answer.HalfApplied
	switch {
	// A host that has applied half of its file has refusals too, but may have changed, so this case comes first.
	case answer.HalfApplied:
		h.State = Unknown
	case len(answer.Refusals) > 0:
		h.State = Refused
	default:
		h.State = Applied
	}
}

// recheckTimeout limits the dry run that finds out what a host has done.
const recheckTimeout = 5 * time.Second

// stateAfterError finds out whether a host has applied its file although its answer was lost, also after an interrupt.
// A dry run waits for a reload that is in progress, and finds no changes after one that has succeeded.
func (h *Participant) stateAfterError(ctx context.Context, send Send) State {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recheckTimeout)
	defer cancel()
	now := validate(ctx, h.Name, send)
	switch {
	case now.State != Valid:
		return Unknown
	case len(now.Changes) == 0:
		return Applied
	case now.Plan == h.Plan:
		return Valid
	}
	return Unknown
}

// Verdict says what a rollout does to the VIPs of a group.
type Verdict string

// The verdicts.
const (
	Stays    Verdict = "stays"
	MayMove  Verdict = "may_move"
	Moves    Verdict = "moves"
	Released Verdict = "released" // no host holds afterwards
)

// Forecast is the verdict for one group. This package predicts nothing: see internal/daemon/reload/forecast.go.
type Forecast struct {
	Group   string  `json:"group"` // "" is the default group
	Holder  string  `json:"holder"`
	Verdict Verdict `json:"verdict"`
	Why     string  `json:"why,omitempty"`
}

// Forecast asks predict for the verdict of each group that has a holder, provided that the rollout may be applied.
func (r *Rollout) Forecast(predict func(group, holder string) (verdict Verdict, why string)) {
	if !r.MayApply() {
		return
	}
	for _, h := range r.Hosts {
		for _, o := range h.Groups {
			if o.Holds {
				verdict, why := predict(o.Group, h.Name)
				r.Forecasts = append(r.Forecasts, Forecast{Group: o.Group, Holder: h.Name, Verdict: verdict, Why: why})
			}
		}
	}
}
