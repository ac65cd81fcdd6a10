package control

import (
	"errors"
	"fmt"

	"github.com/vipd/vipd/hint"
)

// Exit codes of the commands, for scripts of operators.
const (
	CodeFailed   = 1 // the order or question failed
	CodeUsage    = 2 // a mistake in the command or in the configuration
	CodeNoLeader = 3 // there is no leader now

	CodeFinal = 78 // the daemon needs a repair by an operator (EX_CONFIG, sysexits.h(3head))
)

// Error is a refusal with a text for people. The daemon sends it to the command as JSON.
type Error struct {
	Message string `json:"error"`          // what went wrong, with which values; one sentence
	Advice  string `json:"hint,omitempty"` // what the operator can do
	// Details are further lines for people, if one sentence does not say it all.
	Details string `json:"details,omitempty"`
	Code    int    `json:"code"` // one of the Code constants
}

func (e *Error) Error() string { return e.Message }

// Hint says what the operator can do, "" if there is no advice.
func (e *Error) Hint() string { return e.Advice }

// ExitCode is the exit code of the command.
func (e *Error) ExitCode() int { return e.Code }

// TwoVotersRemain says that a cluster that survives one loss now would survive none without the named
// member. Daemons of the second release refuse the removal with this error unless [Leaving] allows it.
func TwoVotersRemain(name string) error {
	return &Error{
		Message: "without " + name + " two members have the only votes, and the loss of either would stop the service",
		Advice:  "let another host or a witness join first; if two are meant to remain, repeat the command with --two-voters", Code: CodeFailed,
	}
}

// ErrorOf returns err as an [Error]: the text of err, the hint if an error in the chain has a
// Hint() string, and the exit code if an error in the chain has an ExitCode() int that returns one
// of the Code constants. Otherwise the code is [CodeFailed].
func ErrorOf(err error) *Error {
	e := &Error{Message: err.Error(), Advice: hint.Of(err), Code: CodeFailed}
	if known, ok := errors.AsType[*Error](err); ok {
		e.Details = known.Details
	}
	if c, ok := errors.AsType[interface {
		error
		ExitCode() int
	}](err); ok && (c.ExitCode() >= CodeFailed && c.ExitCode() <= CodeNoLeader || c.ExitCode() == CodeFinal) {
		e.Code = c.ExitCode()
	}
	return e
}

// UsageError returns the refusal of a wrong request. advice says how to ask correctly.
func UsageError(advice, format string, args ...any) *Error {
	return &Error{Message: fmt.Sprintf(format, args...), Advice: advice, Code: CodeUsage}
}
