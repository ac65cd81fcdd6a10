package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/view"
)

// harm is a state of a group in which no host may say that all is well. world.mu guards it.
type harm struct {
	what  string
	since time.Time
	asked time.Time // when the hosts were last asked about it
}

// inspectVerdicts asks all hosts for the verdict of `vipd status --check` when clients have been harmed for long
// enough that vipd must have noticed. The harm is judged from the hosts, not from the daemons. The caller holds w.mu.
func (w *world) inspectVerdicts() {
	if what := w.harmNow(); what != w.harm.what {
		w.harm = harm{what, time.Now(), time.Now()}
	}
	if w.harm.what == "" || time.Since(w.harm.asked) <= w.noticeTime() {
		return
	}
	w.harm.asked = time.Now()
	began := w.harm.since
	for _, d := range w.aliveLocked() {
		w.running.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
			defer cancel()
			s, err := d.operators.Status(ctx)
			w.mu.Lock()
			defer w.mu.Unlock()
			if err == nil && !d.process.dead.Load() && w.harm.since.Equal(began) && w.harmNow() == w.harm.what {
				w.judgeLocked(invVerdictIsTrue, view.VerdictOf(s.Complete()) != view.OK).
					orFail("%s says that all is well, and for %s %s", d.host.name, time.Since(began), w.harm.what)
			}
		})
	}
}

// noticeTime is how long vipd may take to notice that clients are harmed.
func (w *world) noticeTime() time.Duration {
	c := w.holderCheck()
	return c.StartPeriod + time.Duration(c.Fall+1)*c.Interval + hookTimeout + 2*w.tolerance()
}

// harmNow says how clients are harmed, or returns "". The caller holds w.mu.
func (w *world) harmNow() string {
	if !slices.ContainsFunc(w.hosts, (*host).hasGroupInFile) { // as when all VIPs are in named groups
		return ""
	}
	i := slices.IndexFunc(w.hosts, func(h *host) bool { return h.kernel.isOpen(h.clock.now()) })
	if i < 0 {
		return "no gate has been open"
	}
	holder := w.hosts[i]
	if holder.daemon == nil || !holder.daemon.ready.Load() {
		return ""
	}
	file := holder.daemon.settings.Load()
	if slices.ContainsFunc(file.Checks, func(c health.Check) bool { return c.Holder }) && !holder.service.answers() {
		return "the service has not answered on " + holder.name
	}
	for _, item := range file.Services {
		if !holder.runsItem(item.Unit) {
			return item.Unit + " has not run on " + holder.name
		}
		for _, o := range w.hosts {
			if o != holder && o.lists(item.Unit) && o.runsItem(item.Unit) {
				return item.Unit + " has run on " + holder.name + " and " + o.name
			}
		}
	}
	return ""
}

// hasGroupInFile reports whether the file of h's machine has the group of h. A group in no file has no clients.
func (h *host) hasGroupInFile() bool {
	l := h.machine().layout.Load()
	return l == nil || l.has(h.settings.Group)
}

// lists reports whether h is a member whose running daemon has the unit in its list. The caller holds world.mu.
func (h *host) lists(unit string) bool {
	d := h.daemon
	return d != nil && d.ready.Load() && d.member && slices.ContainsFunc(d.settings.Load().Services, func(s config.Service) bool { return s.Unit == unit })
}
