package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/versus"
)

// row is a condition with what both sites have shown under it.
type row struct {
	name          string
	condition     condition
	vipd, control observation
	journals      string // of the sites that have gone wrong
}

// result judges the row.
func (r row) result() versus.Result {
	result := versus.Result{Name: r.name, Verdict: "ok", Figures: r.figures()}
	if flaws := r.flaws(); len(flaws) > 0 {
		result.Verdict = "VOID"
		result.Reasons = flaws
	} else if losses := r.losses(); len(losses) > 0 {
		result.Verdict = "LOST"
		result.Reasons = losses
	}
	return result
}

func (r row) figures() string {
	a := r.vipd
	b := r.control
	text := fmt.Sprintf("%3d requests, failed %d/%d, slowest %.1f/%.1f s, log lines %d/%d, switchover %.1f/%.1f s",
		r.condition.load.total(), a.failed, b.failed, a.slowest.Seconds(), b.slowest.Seconds(),
		len(a.log), len(b.log), a.switchover.Seconds(), b.switchover.Seconds())
	for _, code := range a.status.overload {
		text += ", " + string(code)
	}
	return text
}

// losses returns the reasons for which vipd loses the row.
func (r row) losses() (reasons []string) {
	ours := r.vipd
	if ours.failed > r.control.failed {
		reasons = append(reasons,
			fmt.Sprintf("%d requests failed, against %d (%v)", ours.failed, r.control.failed, ours.firstFailure))
	}
	if ours.broken > r.control.broken {
		reasons = append(reasons, fmt.Sprintf("%d connections broke, against %d", ours.broken, r.control.broken))
	}
	if len(ours.movedTo) > 0 {
		reasons = append(reasons, "the VIP moved to "+strings.Join(ours.movedTo, " and "))
	}
	if len(ours.status.wrong) > 0 {
		reasons = append(reasons, "the status was wrong: "+strings.Join(ours.status.wrong, " | "))
	}
	if fillsUp(len(ours.log), len(r.control.log)) {
		reasons = append(reasons, fmt.Sprintf("the log got %d lines, against %d, such as %q",
			len(ours.log), len(r.control.log), typicalExcess(ours.log, r.control.log)))
	}
	if ours.err != nil {
		reasons = append(reasons, ours.err.Error())
	}
	return reasons
}

// fillsUp reports whether a log has clearly more lines than the control's. The margin covers messages whose number
// depends on timing. A line for every second of an idle row exceeds it.
func fillsUp(lines, control int) bool { return lines > control+5+control/10 }

// flaws returns the reasons for which the control is no measure for this row.
func (r row) flaws() (reasons []string) {
	control := r.control
	l := r.condition.load
	if control.err != nil {
		return []string{"keepalived: " + control.err.Error()}
	}
	if len(control.movedTo) > 0 {
		reasons = append(reasons, "keepalived moved the VIP")
	}
	if control.failed == l.total() {
		reasons = append(reasons, fmt.Sprintf("no request was served under keepalived (%v)", control.firstFailure))
	}
	queued := control.slowest > l.serviceTime()+2*time.Second
	if r.condition.overflows && control.failed == 0 && !queued {
		reasons = append(reasons, "the server was not full: under keepalived no client was refused or had to wait")
	}
	if r.condition.limit != nil && !control.limited {
		reasons = append(reasons, "the limit is not in force: under keepalived a hasty client was served throughout")
	}
	return reasons
}
