package main

import (
	"context"

	"github.com/vipd/vipd/internal/control"
)

// interruptible returns the result of read, or an error as soon as ctx ends. A signal does not end a read
// from a terminal or a pipe, so read is abandoned, and ends with the process. It must change nothing.
func interruptible[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := read()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		var none T
		return none, &control.Error{Message: "interrupted", Code: control.CodeFailed}
	}
}
