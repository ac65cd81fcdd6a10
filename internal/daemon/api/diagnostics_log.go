package api

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

const diagnosticsInterval = 2 * time.Second

// LogDiagnostics logs each diagnostic when it is raised and when it is cleared. Like the metrics, it asks no other
// host, so only the leader logs the state of its service and its contact with the members.
func (h *HostServer) LogDiagnostics(ctx context.Context, stopping func() bool) {
	var before []groupDiagnostic
	var took time.Duration
	// A busy host looks less often, and leaves the CPU to the heartbeats.
	for wait.Sleep(ctx, wait.Coalesced(max(diagnosticsInterval, restFactor*took))) && !stopping() {
		began := time.Now()
		var all []control.Status
		for _, g := range h.Groups() {
			all = append(all, g.describeNow(g.Node.Status()))
		}
		all[0].Groups = all[1:]
		now := diagnosticsByGroup(all[0].Complete())
		softenTransitions(before, now)
		logChanges(h.Log, before, now)
		before = now
		took = min(time.Since(began), diagnosticsInterval)
	}
}

// restFactor is the least ratio of the pause to the time that describing all groups has taken.
const restFactor = 10

// groupDiagnostic is a diagnostic and the name of the group that has it.
type groupDiagnostic struct {
	diag.Diagnostic
	group string
	since time.Time // when it was first seen
}

// transitionTime is how long a start, a join or a switchover may leave a host without a holder before that is an error.
const transitionTime = time.Minute

// softenTransitions makes warnings of the states through which those pass. A step that fails logs its own error.
func softenTransitions(before, now []groupDiagnostic) {
	passing := []diag.Code{diag.CodeNotMember, diag.CodeNoQuorum, diag.CodeNoLeader, diag.CodeNoHolder, diag.CodeVIPsNotBound}
	for i := range now {
		d := &now[i]
		d.since = time.Now()
		if j := slices.IndexFunc(before, func(o groupDiagnostic) bool { return o.group == d.group && o.Code == d.Code }); j >= 0 {
			d.since = before[j].since
		}
		isPassing := slices.Contains(passing, d.Code) && time.Since(d.since) < transitionTime
		if isPassing || d.Code == diag.CodeNoCluster || d.Code == diag.CodeServiceStarting {
			d.Severity = diag.Warning
		}
	}
}

func diagnosticsByGroup(s control.Status) (all []groupDiagnostic) {
	parts := s.Parts()
	if s.Bare() {
		parts = append(parts, s)
	}
	for _, part := range parts {
		for _, d := range part.Diagnostics {
			if d.Code != diag.CodeHolderUnknown { // the leader was not asked
				all = append(all, groupDiagnostic{Diagnostic: d, group: part.GroupName()})
			}
		}
	}
	return all
}

// logChanges writes one entry for all groups in which a diagnostic was cleared or raised at once.
func logChanges(log *zap.Logger, before, now []groupDiagnostic) {
	for d, groups := range onlyIn(before, now) {
		events.DiagnosticCleared.Info(log, zap.String("code", string(d.Code)), zap.String("subject", d.Subject), zap.Strings("groups", groups))
	}
	raised := onlyIn(now, before)
	for d, groups := range raised {
		level := zap.WarnLevel
		if d.Severity == diag.Critical {
			level = zap.ErrorLevel
		}
		events.DiagnosticRaised.Log(log, level, zap.String("code", string(d.Code)), zap.String("subject", d.Subject),
			zap.String("text", d.Text), zap.String("hint", d.Hint), zap.Strings("groups", groups))
	}
	// One failure often raises several diagnostics, and should send one alert.
	for _, d := range now {
		if groups := raised[d.Diagnostic]; len(groups) > 0 && d.Severity == diag.Critical {
			events.StatusCritical.Log(log, zap.ErrorLevel, zap.String("code", string(d.Code)),
				zap.String("subject", d.Subject), zap.String("text", d.Text), zap.Strings("groups", groups))
			break
		}
	}
}

// onlyIn returns the diagnostics of a that b lacks, with their groups. A new text is no new diagnostic.
func onlyIn(a, b []groupDiagnostic) map[diag.Diagnostic][]string {
	found := make(map[diag.Diagnostic][]string)
	for _, d := range a {
		if !slices.ContainsFunc(b, func(o groupDiagnostic) bool {
			return o.group == d.group && o.Code == d.Code && o.Subject == d.Subject && o.Severity == d.Severity
		}) {
			found[d.Diagnostic] = append(found[d.Diagnostic], d.group)
		}
	}
	return found
}
