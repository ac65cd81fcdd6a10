package health

import (
	"fmt"
	"strings"
)

// This file combines the results of the checks into a [Verdict], and keeps its reasons short.

// reasonLimit is the maximum length of a reason in bytes. An error may contain
// a server's response, and the reason is sent to every member.
const reasonLimit = 500

func reason(err error) string {
	if err == nil {
		return ""
	}
	text := strings.ToValidUTF8(err.Error(), "?")
	if len(text) <= reasonLimit {
		return text
	}
	return strings.ToValidUTF8(text[:reasonLimit], "") + "…"
}

// maxListedChecks is the maximum number of checks listed in a verdict's reason, which
// goes to the log, to scripts and to the whole cluster.
const maxListedChecks = 5

// summarize combines the results of all checks into a verdict.
func summarize(results []Result) Verdict {
	v := Verdict{Known: true, Healthy: true, Checks: results}
	var deciding, exclusive []Result
	for _, r := range results {
		if r.Weight != 0 || r.Holder {
			continue
		}
		v.Known = v.Known && (r.Known || r.Healthy)
		if r.Exclusive {
			exclusive = append(exclusive, r)
			continue
		}
		v.Healthy = v.Healthy && r.Healthy
		deciding = append(deciding, r)
	}
	v.Reason = reasons(deciding)
	v.Excluded = reasons(exclusive)
	return v
}

// reasons names the first unhealthy checks among results, with the reason of each.
func reasons(results []Result) string {
	var against []string
	for _, r := range results {
		switch {
		case !r.Known && !r.Healthy:
			against = append(against, r.Name+": has not run yet")
		case !r.Healthy && r.Reason == "":
			against = append(against, r.Name+": succeeds, but not often enough yet")
		case !r.Healthy:
			against = append(against, r.Name+": "+r.Reason)
		}
	}
	if more := len(against) - maxListedChecks; more > 0 {
		against = append(against[:maxListedChecks], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(against, "; ")
}
