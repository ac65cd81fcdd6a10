package fitness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// WhyLost explains why this host lost its last lease and what to check. It
// returns "" if that is unknown or the lease was given up. It runs on every
// host.
func (r *Reporter) WhyLost() string {
	_, text := r.LossReason()
	return text
}

// LostCode returns the code of [Reporter.WhyLost], or "".
func (r *Reporter) LostCode() string {
	code, _ := r.LossReason()
	return code
}

// LossReason returns the code and the text of why this host lost its last lease. Both are empty if that is unknown.
func (r *Reporter) LossReason() (code, text string) {
	released := r.vote.WhyReleased()
	switch l := r.group.Protocol.LastLoss(); {
	case released != "":
		return diag.LostNoQuorum, released
	case l.Ended == 0:
		return "", ""
	case l.Silent:
		return diag.LostDiskHung, cmp.Or(strings.Join(r.store.Trouble(), "; "), "data directory: a write hung")
	case l.Late:
		return diag.LostClockStopped,
			"the others continued without this host: this host was probably suspended, and its clock stood still; did the hypervisor suspend or move it?"
	case l.Unable:
		return diag.LostIneligible, "this host can't hold the VIPs: " + r.Reported().Reason
	case r.stall(l) > r.group.Detect()/5: // while the peers answer, a lease always has that much left
		const stalled = "this host stalled for about %d ms: vipd was frozen, or starved of CPU by load or the hypervisor"
		return diag.LostStalled, fmt.Sprintf(stalled, r.stall(l).Milliseconds())
	default:
		text = r.describeUnreachable(l)
		if text != "" {
			code = diag.LostNoQuorum
		}
		return code, text
	}
}

// stall returns for how long this process did not run at the end of a lease, or 0. One that runs looks at its lease just
// before that expires.
func (r *Reporter) stall(l lease.Loss) time.Duration {
	if l.Looked >= l.Ended.Add(-r.group.NearEnd()) {
		return 0
	}
	lastRan := slices.Max(append(slices.Collect(maps.Values(l.Acked)), l.Looked))
	return l.Noticed.Sub(lastRan)
}

// describeUnreachable names the voters whose acknowledgements were too old to sustain the
// lease, or returns "" if there are none.
func (r *Reporter) describeUnreachable(l lease.Loss) string {
	var silent []string
	for _, id := range r.group.View.Voters() {
		// A member with no acknowledgement in this term has been unreachable at
		// least since it began.
		heard := max(l.Acked[id], r.group.Protocol.LedSince())
		if id != r.group.Self && !pair.IsVoter(id) && heard.Add(r.group.Protocol.Length()) <= l.Ended {
			_, m, _ := r.group.Find(string(id))
			silent = append(silent, fmt.Sprintf("%s since %s", m.Name, r.formatInstant(heard)))
		}
	}
	if len(silent) == 0 {
		return ""
	}
	return hint.Text(hint.New("no answer from "+strings.Join(silent, " and "), "check the network, and that the other hosts are running"))
}

// formatInstant formats an instant as local wall-clock time, with the date if it was
// long ago.
func (r *Reporter) formatInstant(at lease.Instant) string {
	ago := r.group.Now().Sub(at)
	if layout := "15:04:05.000"; ago < 12*time.Hour {
		return time.Now().Add(-ago).Format(layout)
	}
	return time.Now().Add(-ago).Format(time.DateTime)
}
