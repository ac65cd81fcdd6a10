package events

import (
	"cmp"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// This file understands stored history and saved events that have only prose, and no codes or types.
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

// WithoutAdvice removes the advice at the end of a stored reason for a lost lease.
func WithoutAdvice(lost string) string {
	lost, _, _ = strings.Cut(lost, ": look at ")
	return lost
}

// HandOverReason returns the reason that the member from gave for a switchover.
func HandOverReason(reason, from string) string {
	return strings.TrimPrefix(reason, from+" handed over: ")
}

// EventType returns the type of an event that was saved without one. It
// returns "" for a plain log entry.
func EventType(message string) Type {
	return cmp.Or(reworded[message], TypeWithMessage(message))
}

// reworded holds the saved messages that differ from today's. To reword a message, add its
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
