// Package hint attaches advice for the operator to errors. An error has a hint
// if it, or an error that it wraps, has a method Hint() string.
//
// A hint is a single line without a full stop. If several errors in a chain
// have one, the outermost wins.
package hint

import "errors"

type hinted struct {
	text, hint string
	cause      error
}

func (e *hinted) Error() string { return e.text }

func (e *hinted) Hint() string { return e.hint }

func (e *hinted) Unwrap() error { return e.cause }

// New returns an error with a hint.
func New(text, hint string) error { return &hinted{text: text, hint: hint} }

// Add attaches a hint to err without changing its text.
func Add(err error, hint string) error { return Explain(err, err.Error(), hint) }

// Explain returns an error with its own text and hint. The error wraps cause, which may be nil.
func Explain(cause error, text, hint string) error { return &hinted{text, hint, cause} }

// Of returns the hint of err; "" if err has no hint.
func Of(err error) string {
	if h, ok := errors.AsType[interface {
		error
		Hint() string
	}](err); ok {
		return h.Hint()
	}
	return ""
}

// Text formats err and its hint as one string. It returns "" if err is nil.
func Text(err error) string {
	switch {
	case err == nil:
		return ""
	case Of(err) == "":
		return err.Error()
	}
	return err.Error() + " (hint: " + Of(err) + ")"
}
