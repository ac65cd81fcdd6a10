package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
)

// maxRows is the maximum number of events in the text output. With -o json
// there is no limit.
const maxRows = 40

// timeline returns a row for each event that matters to an operator: the time,
// the delay since the previous row, the member and the event.
func (i Incident) timeline(f facts, zone *time.Location) [][]string {
	from := f.stages.gained.Add(-4*time.Second - 4*i.Detect.Duration())
	to := f.stages.end().Add(time.Second)
	if h := f.handOver; h.by != "" && h.Time.Before(from) {
		from = h.Time.Add(-time.Second)
	}
	if begin := f.loss.Time.Add(-10 * time.Second); f.loss.by != "" && !f.lost && begin.Before(from) {
		from = begin // a holder may keep going this long without its witness's store
	}
	if i.Change.To == "" {
		to = i.Change.Time
	}
	var rows [][]string
	var before time.Time
	told := make(map[string]time.Time) // raft may ask for the same vote twice
	for _, s := range f.events {
		what := s.sentence()
		if (i.Change.From == "" || f.elected) && s.has(events.ElectionStarted) { // there was no leader to lose
			continue
		}
		if s.Time.Sub(told[s.by+what]) < time.Second {
			continue
		}
		told[s.by+what] = s.Time
		tooLate := s.Time.After(to) && s.Number != f.loss.Number && s.Number != f.restart.Number
		if what == "" || s.Time.Before(from) || tooLate {
			continue
		}
		later := ""
		if !before.IsZero() {
			later = "+" + display.Span(s.Time.Sub(before))
		}
		before = s.Time
		rows = append(rows, []string{s.Time.In(zone).Format("15:04:05.000"), later, s.by, what})
	}
	return rows[max(0, len(rows)-maxRows):]
}

// sentence describes an event, or returns "" if it is only of interest to
// developers.
func (s memberEvent) sentence() string {
	d := func(name string) string { return withoutAdvice(s.Detail(name)) }
	switch s.eventType() {
	case events.OperatorCommand:
		return s.command()
	case events.CheckChanged:
		if d("healthy") == "true" {
			return ""
		}
		return fmt.Sprintf("the check %s fails: %s", d("check"), d("reason"))
	case events.SwitchoverStarted:
		return "begins to hand over: " + d("reason")
	case events.Draining:
		return "drains connections for " + s.span("for")
	case events.HookStarted:
		return "runs the hook for " + d("state")
	case events.HookFinished:
		return fmt.Sprintf("the hook for %s has finished", d("state"))
	case events.HookFailed, events.PrepareHookFailed:
		return "the hook failed: " + d("error")
	case events.UnitStarted:
		return fmt.Sprintf("has started %s in %s", d("unit"), s.span("took"))
	case events.UnitStopped:
		return fmt.Sprintf("has stopped %s in %s", d("unit"), s.span("took"))
	case events.UnitRestarting:
		return d("unit") + " is " + d("reason")
	case events.UnitOnStandby:
		return "finds " + d("unit") + " running on a standby"
	case events.UnitFailed:
		return d("error")
	case events.ElectionStarted:
		return "detects that the leader is unreachable"
	case events.Voted:
		return "votes for " + d("member")
	case events.LateAcknowledgement:
		return fmt.Sprintf("%s answered late, after %s", d("member"), s.span("took"))
	case events.DiagnosticRaised, events.StatusCritical: // other events tell the same, and at the right time
		return ""
	case events.LateRenewal:
		return "nearly lost the lease"
	case events.Stalled:
		return "stalled for " + s.span("for")
	default:
		return s.notable(d)
	}
}

// command describes an operator's command. It returns "" for a request that changes nothing: a dry run, the plan of
// a reload, or the port test of `vipd doctor`.
func (s memberEvent) command() string {
	var arguments struct {
		DryRun bool   `json:"dry_run"`
		Node   string `json:"node"`
	}
	_ = json.Unmarshal([]byte(s.Detail("arguments")), &arguments) // some commands have none
	route := strings.TrimPrefix(s.Detail("order"), "/v1/")
	switch {
	// This case comes first, since `vipd reload --all` may send its dry runs to reload-member too.
	case arguments.DryRun, route == "test-ports", route == "reload-plan":
		return ""
	case route == "reload-member": // the command sends one such request for each host
		return "an operator ran vipd reload --all, reloading " + cmp.Or(arguments.Node, "this host")
	}
	return "an operator ran vipd " + strings.ReplaceAll(route, "/", " ")
}

// notable is [memberEvent.sentence] for events that have a kind.
func (s memberEvent) notable(d func(string) string) string {
	switch s.Kind {
	case "lease_gained":
		return "acquires the lease and takes over the VIP"
	case "lease_lost":
		return strings.TrimSuffix("has lost the lease: "+d("reason"), ": ")
	case "lease_given_up":
		return "has given up the lease"
	case "cannot_hold":
		return "can't hold: " + d("error")
	case "address_conflict":
		return "ANOTHER HOST ANSWERS: " + d("host")
	case "fencing":
		return "fences " + d("previous")
	case "member_silent":
		return "cannot reach " + d("member")
	case "member_stopped":
		return d("member") + " was stopped"
	case "witness_changed":
		return control.Because(s.Message, d("reason"))
	case "disk_hangs":
		return "a write to the disk hangs"
	case "started":
		return "vipd was started"
	case "":
		if s.Level == "warn" || s.Level == "error" { // of the kernel, the disk, other programs
			return strings.TrimSuffix(s.Message+": "+cmp.Or(d("error"), d("what"), d("reason")), ": ")
		}
	}
	return ""
}

// span formats a detail that is a duration.
func (s memberEvent) span(name string) string {
	d, err := time.ParseDuration(s.Detail(name))
	if err != nil {
		return "some time"
	}
	return display.Span(d)
}

// duration returns a detail that is a duration, or 0.
func (s memberEvent) duration(name string) time.Duration {
	d, _ := time.ParseDuration(s.Detail(name))
	return d
}
