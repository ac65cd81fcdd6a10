package health

import (
	"errors"
	"slices"
)

// One group may list a script, and another its negation: a writer's VIP where the database is the primary, and a
// reader's where it is not. Both are runs of the same command.

// Negate returns a command that succeeds when another fails, and the reverse.
func Negate(command []string) []string {
	return append([]string{"/bin/sh", "-c", `! "$@"`, "sh"}, command...)
}

// withoutNegation undoes [Negate], if command is its result.
func withoutNegation(command []string) (plain []string, negated bool) {
	prefix := Negate(nil)
	if len(command) > len(prefix) && slices.Equal(command[:len(prefix)], prefix) {
		return command[len(prefix):], true
	}
	return command, false
}

func isNegated(p Probe) bool {
	script, _ := p.(Script)
	_, negated := withoutNegation(script.Command)
	return negated
}

var errOpposite = errors.New("its negation has succeeded")

// exitError is the error of a script that has run to its end.
type exitError interface {
	error
	ExitCode() int
}

// opposite returns the result that the negation of a command would have had. A run that did not end, or not begin, fails
// for both.
func opposite(err error) error {
	if err == nil {
		return errOpposite
	}
	if _, exited := errors.AsType[exitError](err); exited {
		return nil
	}
	return err
}
