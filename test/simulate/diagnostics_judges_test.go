package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// This file holds the metrics and the history to the status, in every scene. Each may lag behind by usualLag.

// disagreements says since when a status has had a verdict that the metrics or the history lack. Each map is by the host
// of that status, and guarded by world.mu.
type disagreements struct{ ofMetrics, ofHistory map[*host]time.Time }

// meansNoService reports whether a diagnostic says that clients are not served. Other critical ones mean that data is at
// risk, or that a host knows too little.
func meansNoService(d diag.Diagnostic) bool {
	others := []diag.Code{
		diag.CodeAddressConflict, diag.CodeMemberTooOld, diag.CodeResourceNotStopped, diag.CodeWitnessLost,
		diag.CodeNoCluster, diag.CodeDataLost, diag.CodeRemoved, diag.CodeNotMember,
	}
	return d.Severity == diag.Critical && !slices.Contains(others, d.Code)
}

func (s *scene) compareJudges(v *host, status control.Status) {
	isAlerted := slices.ContainsFunc(s.alive(), func(d *vipd) bool { return isCritical(d.session.Scrape().Complete()) })
	isUnserved := slices.ContainsFunc(status.Diagnostics, meansNoService) && len(status.History) > 0
	s.mu.Lock()
	defer s.mu.Unlock()
	lasts := func(since map[*host]time.Time, differs bool) bool {
		if !differs {
			delete(since, v)
			return false
		}
		if since[v].IsZero() {
			since[v] = time.Now()
		}
		return time.Since(since[v]) > usualLag
	}
	if lasts(s.differs.ofMetrics, isCritical(status) && !isAlerted) {
		s.failLocked(fmt.Sprintf("no host's metrics are critical, although %s has %q", v.name, status.Warnings))
	}
	if lasts(s.differs.ofHistory, isUnserved && !hasOpenDowntime(status)) {
		s.failLocked(fmt.Sprintf("the history of %s has no downtime, although it has %q", v.name, status.Warnings))
	}
}

func TestCheckThatFailsOnAllHostsIsDowntime(t *testing.T) {
	for _, p := range []Profile{{}, {Nodes: 2, Pair: pair.Available}} {
		inScene(t, 1, p, func(s *scene) {
			var repairs []func()
			for _, h := range s.hosts {
				repairs = append(repairs, unhealthy(s, h))
			}
			s.observe(4 * usualLag)
			for _, repair := range repairs {
				repair()
			}
			time.Sleep(usualLag)
			total := *s.serving(false).session.Scrape().TotalDowntime
			if total < 3*usualLag || total > 4*usualLag+5*time.Second {
				s.fail("the history has %s of an outage of %s", total, 4*usualLag)
			}
		})
	}
}
