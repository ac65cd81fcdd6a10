package dirty

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnlistedItemLeavesTheRecordOnlyAfterItsVerifiedStop(t *testing.T) {
	for name, c := range map[string]struct {
		earlier Report // the last report of the earlier process
		group   string // the group that probes
		next    Report
		before  string
		after   string
	}{
		"it ends":              {serving(), "", hooksOnly(clean()), "left : disk", ""},
		"its stop has failed":  {failed(), "", hooksOnly(clean()), "left : disk (busy)", "left : disk (busy)"},
		"it is still listed":   {serving(), "", changed(unprobed(), func(r *Report) { r.Service = Stopped }), "left : disk", "left : disk"},
		"another group probes": {serving(), "web", hooksOnly(clean()), "left : disk", "left : disk"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", c.earlier)
				s.vm1.start("first")
				var stopped atomic.Bool
				g := s.vm1.in(c.group)
				go func() {
					_ = g.ProbeUnlisted(s.t.Context(), func(context.Context, string) bool { return stopped.Load() }) // always nil
				}()
				synctest.Wait() // the record is read only after the probes have begun
				s.vm1.tell("", c.next)
				time.Sleep(3 * unlistedInterval)
				if got := describe(s.vm1.keeper.ownRuns()); got != c.before {
					s.t.Errorf("while the item runs, the record has %q", got)
				}
				stopped.Store(true)
				time.Sleep(2 * unlistedInterval)
				if got := describe(s.vm1.keeper.ownRuns()); got != c.after {
					s.t.Errorf("after the item has ended, the record has %q", got)
				}
			})
		})
	}
}

// The same run can be inherited twice: from the watchdog's note, and from the log.
func TestVerifiedStopCoversOnlyItsItemAndLasts(t *testing.T) {
	earlier := []Run{{Group: "a", Items: []string{"disk", "log"}}}
	o := newOwn()
	o.inherit(earlier, false)
	o.noteStopped("disk")
	if got := describe(o.runs(false)); got != "left a: log" {
		t.Errorf("after the stop, the record has %q", got)
	}
	o.inherit(earlier, false)
	if got := describe(o.runs(false)); got != "left a: log" {
		t.Errorf("after the run was inherited again, it has %q", got)
	}
}
