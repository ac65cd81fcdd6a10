package readiness

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent/successor"
	"github.com/vipd/vipd/internal/control"
)

// addOutlook completes a ready failover with the successor's last run, and with what it would wait for.
func (g *GroupCheck) addOutlook(s cluster.Status, f *control.Failover) {
	if f.State != control.FailoverReady {
		return
	}
	var runs []successor.Run
	for _, r := range g.Node.Tenures.Ledger().Runs {
		runs = append(runs, successor.Run{Host: r.Host, Term: r.Term, Began: r.Began, Ended: r.Ended})
	}
	f.LastRun = (*control.LastRun)(successor.LastRunOf(f.Successor, runs, s.History))
	log, _ := g.Verifier.Cluster.Dirty()
	facts := successor.Facts{Status: s, Group: g.Name, Reports: g.Verifier.Knowledge(s.ID).Reports}
	waits := facts.Waits(f.Successor, log.Records())
	add := func(cause string, wait time.Duration) {
		if wait > 0 {
			f.Waits = append(f.Waits, control.FailoverWait{Cause: cause, Time: control.Millis(wait)})
		}
	}
	add(control.WaitFenceTurn, waits.FenceTurn)
	add(control.WaitWatchdog, waits.Watchdog)
	add(control.WaitStop, waits.Stop)
}
