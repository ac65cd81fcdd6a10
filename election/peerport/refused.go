package peerport

import (
	"errors"

	"github.com/vipd/vipd/internal/hint"
)

// RefusedError says that another host refuses to talk to this host, or that this host refuses to talk to another host.
// Unlike a network error, it shows that the other end answers, and that repeating the call at once will not help.
type RefusedError struct{ error }

// Refuse returns a [RefusedError]. why is its cause: an error from package
// cluster or trust, or nil.
func Refuse(why error, text, advice string) *RefusedError {
	return &RefusedError{hint.Explain(why, text, advice)}
}

// Unwrap returns the error with its hint.
func (e *RefusedError) Unwrap() error { return e.error }

// Why returns the cause that was passed to Refuse.
func (e *RefusedError) Why() error { return errors.Unwrap(e.error) }
