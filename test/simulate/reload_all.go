package simulate

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
)

// An operator edits the files of a calm cluster, and runs `vipd reload --all`. What the command has said about the VIP
// must then happen.

// readyCheck is the name of the check that the operator adds. It fails on a host while [host.notReady] is set.
const readyCheck = "ready"

// checkReady is the result of [readyCheck], in a dry run and afterwards.
func (h *host) checkReady() error {
	if h.notReady.Load() {
		return errors.New("/run/ready does not exist")
	}
	return nil
}

// failsReadyCheck reports whether the file of h has [readyCheck], and that fails.
func (h *host) failsReadyCheck(file config.Config) bool {
	return h.notReady.Load() && slices.ContainsFunc(file.Checks, func(c health.Check) bool { return c.Name == readyCheck })
}

// checkReloadForecast draws an edit for all hosts, judges the forecast for it, and takes the edit back.
func (w *world) checkReloadForecast(c *random) {
	isHeldDown := func(h *host) bool { return !w.waitsUntil(h).IsZero() } // then a preemption may take an hour
	if w.failed() || !w.isNear() || !w.awaitCalm() || slices.ContainsFunc(w.hosts, isHeldDown) {
		return
	}
	w.drawEdits(c)
	w.judgeReloadOfAll()
	for _, h := range w.hosts {
		h.edit.Store(nil)
		h.notReady.Store(false)
		if d := h.session(); d != nil {
			ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
			w.timeline.add(h.name, "operator: takes the edit back: %s", orDone(d.reload(ctx)))
			cancel()
		}
	}
	w.settled()
}

// drawEdits gives some hosts another priority, and may add a check to all, which fails on some.
func (w *world) drawEdits(c *random) {
	var added []health.Check
	if !c.in(3) {
		check := w.hosts[0].checks()[0]
		check.Name = readyCheck
		check.Probe = health.File{Path: "/run/ready"}
		check.Weight = pick(c, []int{0, 0, 0, -120, 120})
		if c.in(4) { // which a dry run cannot try
			check.Probe = health.Script{Command: []string{readyCheck}}
		}
		added = append(added, check)
	}
	for _, h := range w.hosts {
		if h.settings.Node.Witness {
			continue
		}
		priority := h.settings.Node.Priority
		preempts := h.settings.Preempt
		if c.in(2) {
			priority = 25 * (1 + c.below(10))
			preempts = c.in(2)
		}
		h.notReady.Store(c.in(2))
		const format = "operator: writes priority %d, preempt %t and the checks %v; not ready: %t"
		w.timeline.add(h.name, format, priority, preempts, added, h.notReady.Load())
		h.edit.Store(new(func(file *config.Config) {
			file.Node.Priority = priority
			file.Preempt = preempts
			file.Checks = append(file.Checks, added...)
		}))
	}
}

// judgeReloadOfAll runs `vipd reload --all`, and compares the default group's forecast with what then happens. It
// returns the verdict, or "" if the files were not applied.
func (w *world) judgeReloadOfAll() rollout.Verdict {
	holder := w.serving(true)
	d := w.hosts[len(w.hosts)-1].session()
	if holder == nil || d == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(len(w.hosts))*w.commandTimeout())
	defer cancel()
	plan, err := d.operators.PlanReload(ctx)
	plan.Apply(ctx, sendFrom(d.host), func(rollout.Participant) {})
	i := slices.IndexFunc(plan.Forecasts, func(f rollout.Forecast) bool { return f.Group == "" })
	w.timeline.add(d.host.name, "operator: reloads all hosts: %s; %+v", orDone(err), plan.Forecasts)
	if i < 0 || !plan.All(rollout.Applied) {
		return ""
	}
	forecast := plan.Forecasts[i]
	if outcome := w.outcomeOfReload(holder, forecast); forecast.Verdict != rollout.MayMove {
		w.judge(invReloadForecast, outcome == forecast.Verdict).
			orFail("the forecast of the reload was %+v, and the outcome is %s", forecast, outcome)
	}
	return forecast.Verdict
}

// outcomeOfReload watches the VIP for as long as the slowest preemption may take. That includes a hold-down only if
// the forecast has named one.
func (w *world) outcomeOfReload(holder *vipd, forecast rollout.Forecast) rollout.Verdict {
	var bound time.Duration
	for _, h := range w.hosts {
		bound = max(bound, w.preemptBound(h))
	}
	if strings.Contains(forecast.Why, "hold-down") {
		bound += longestHoldDown(holder)
	}
	outcome := rollout.Stays
	for end := time.Now().Add(bound); time.Now().Before(end); time.Sleep(w.detect / 4) {
		if d := w.serving(false); d != nil && d != holder {
			outcome = rollout.Moves
		}
	}
	if w.serving(false) == nil {
		return rollout.Released
	}
	return outcome
}

// longestHoldDown returns how long the last hold-down in d's group still lasts.
func longestHoldDown(d *vipd) (longest time.Duration) {
	for _, m := range d.node.Outline().Members {
		longest = max(longest, time.Until(m.HoldDown))
	}
	return longest
}

// sendFrom returns the function with which `vipd reload --all` on h reaches the members.
func sendFrom(h *host) rollout.Send {
	return func(ctx context.Context, o rollout.Order) (rollout.Answer, error) {
		return h.session().operators.ReloadMember(ctx, control.MemberReload(o))
	}
}
