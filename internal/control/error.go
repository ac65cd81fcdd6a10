package control

import (
	"errors"
	"fmt"

	"github.com/vipd/vipd/internal/hint"
)

// Exit codes of the commands.
const (
	CodeFailed   = 1 // the command failed
	CodeUsage    = 2 // invalid command or configuration
	CodeNoLeader = 3 // there is no leader now

	CodeFinal = 78 // an operator must fix something before the daemon can run (EX_CONFIG, sysexits.h(3head))
)

// Error is an error for an operator. The daemon sends it to the client as JSON.
type Error struct {
	Message string `json:"error"`          // what went wrong, with which values; one sentence
	Advice  string `json:"hint,omitempty"` // what the operator can do
	// Details holds further lines, if one sentence is not enough.
	Details string `json:"details,omitempty"`
	Code    int    `json:"code"` // one of the Code constants
}

func (e *Error) Error() string { return e.Message }

// Hint says what the operator can do, "" if there is no advice.
func (e *Error) Hint() string { return e.Advice }

// ExitCode is the exit code of the command.
func (e *Error) ExitCode() int { return e.Code }

// ErrorOf converts err to an [Error]. It takes the hint from a Hint() string
// method in the chain, and the exit code from an ExitCode() int method if that
// returns one of the Code constants. The default code is [CodeFailed].
func ErrorOf(err error) *Error {
	e := &Error{Message: err.Error(), Advice: hint.Of(err), Code: CodeFailed}
	if known, ok := errors.AsType[*Error](err); ok {
		e.Details = known.Details
	}
	if c, ok := errors.AsType[interface {
		error
		ExitCode() int
	}](err); ok && ((c.ExitCode() >= CodeFailed && c.ExitCode() <= CodeNoLeader) || c.ExitCode() == CodeFinal) {
		e.Code = c.ExitCode()
	}
	return e
}

// UsageError returns an error with [CodeUsage] for an invalid request. advice
// says how to correct it.
func UsageError(advice, format string, args ...any) *Error {
	return &Error{Message: fmt.Sprintf(format, args...), Advice: advice, Code: CodeUsage}
}
