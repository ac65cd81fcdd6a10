package lab

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// quietScript notes its calls as Apache's notify script does, takes a little time, and notes calls
// that overlap.
const quietScript = `#!/bin/sh
exec 9>>%[1]s/notify.lock
flock -n 9 || echo "$(date +%%s.%%N) $*" >>%[1]s/notify.overlaps
echo "$(date +%%s.%%N) $* term $VIPD_TERM" >>%[1]s/notify.log
sleep 0.02
`

// InstallNotify writes a notify script that starts no service, and returns the path.
// [Host.Notified] lists the calls.
func (h *Host) InstallNotify() (path string, err error) {
	return h.WriteFile("notify.sh", fmt.Sprintf(quietScript, h.Dir), 0o755)
}

// HooksOutOfOrder lists wrong calls of the script from InstallNotify: two calls at the same time,
// or two calls with MASTER in a row for the same term. A call between the two may have failed before the
// script began, for example for want of open files: only vipd's log has such a call.
func (h *Host) HooksOutOfOrder() ([]string, error) {
	overlaps, err := h.readFile("notify.overlaps")
	if err != nil {
		return nil, err
	}
	calls, err := h.readFile("notify.log")
	failed := h.failedHooks()
	var wrong []string
	for line := range strings.Lines(overlaps) {
		wrong = append(wrong, h.Name+": called while another call was running: "+strings.TrimSpace(line))
	}
	var last, since string // the call without its time, and its time
	for line := range strings.Lines(calls) {
		at, call, _ := strings.Cut(strings.TrimSpace(line), " ")
		between := func(failed string) bool { return since < failed && failed < at }
		if call == last && strings.Contains(call, " MASTER ") && !slices.ContainsFunc(failed, between) {
			wrong = append(wrong, h.Name+": told MASTER twice in a row: "+strings.TrimSpace(line))
		}
		last, since = call, at
	}
	return wrong, err
}

// failedHooks returns when calls of the script have failed, as the script writes the time.
func (h *Host) failedHooks() (times []string) {
	log, _ := h.readFile("vipd.log")
	for line := range strings.Lines(log) {
		at, what, _ := strings.Cut(line, " ")
		if t, err := time.Parse(time.RFC3339Nano, at); err == nil && strings.HasPrefix(what, "ERROR hook failed ") {
			times = append(times, fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond()))
		}
	}
	return times
}
