package events

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// This file understands the prose of earlier releases, which had no codes. That prose is in stored history and
// saved events, and peers and daemons that were not upgraded yet still send it.
//
// Nothing else may look into the text of a message. Callers come here only for data without a code.

// LostCode returns the code of a reason for a lost lease. For a reason without one it knows only
// [diag.LostClockStopped].
func LostCode(code, lost string) string {
	if code == "" && strings.Contains(lost, "its clock stood still") {
		return diag.LostClockStopped
	}
	return code
}

// WithoutAdvice removes the advice that earlier releases appended to the reason for a lost lease.
func WithoutAdvice(lost string) string {
	lost, _, _ = strings.Cut(lost, ": look at ")
	return lost
}

// WithoutRetryTime removes the end of the back-off, which earlier releases appended to a member's reason.
func WithoutRetryTime(reason string) string { return retryTime.ReplaceAllString(reason, "") }

var retryTime = regexp.MustCompile(`; may try again at [\d:]+`)

// HandOverReason returns the reason that the member from gave for a switchover.
func HandOverReason(reason, from string) string {
	return strings.TrimPrefix(reason, from+" handed over: ")
}

// IsProbeFailure reports whether a member's failure in the end-to-end check is that of drill.probe.
func IsProbeFailure(failure string) bool { return strings.HasPrefix(failure, "drill.probe fails on ") }

// Mentions reports whether one of a daemon's warnings contains a reason.
func Mentions(warnings []string, reason string) bool {
	return reason != "" && slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, reason) })
}

// IsUnsupportedRequest reports whether a daemon's error says that it does not know a route or a field.
func IsUnsupportedRequest(message string) bool {
	return strings.HasPrefix(message, "vipd has no ") || strings.HasPrefix(message, "read the request: json: unknown field")
}

// AsksForTwoVoters reports whether the hint of a daemon's error asks to confirm that two voters remain. Only
// release 0.2.0 does that.
func AsksForTwoVoters(advice string) bool {
	return strings.HasSuffix(advice, "type it again with --two-voters")
}

// EventType returns the type of an event that has none because an earlier release recorded or saved it. It
// returns "" for a plain log entry.
func EventType(message string) Type {
	return cmp.Or(reworded[message], TypeWithMessage(message))
}

// reworded holds the messages of earlier releases that differ from today's. To reword a message, add its
// old text here.
var reworded = map[string]Type{ //nolint:gochecknoglobals // a constant table
	"lease regained: addresses and service go on":                                                       LeaseRegained,
	"lease lost: addresses and service wait behind the closed gate":                                     LeaseInGrace,
	"this host can't hold the addresses":                                                                CannotHold,
	"ANOTHER HOST ANSWERS FOR THE ADDRESSES, and clients may reach either":                              AddressConflict,
	"fencing a holder before":                                                                           Fencing,
	"member is silent":                                                                                  MemberSilent,
	"the other hosts answer: this host needs the vote of the witness no more":                           WitnessNotNeeded,
	"a write to the data directory hangs; this host does not hold the VIPs until it completes":          DiskHangs,
	"a write to the data directory hangs; this host does not hold the addresses until it has come back": DiskHangs,
	"an operator gives an order":                                                                        OperatorCommand,
}
