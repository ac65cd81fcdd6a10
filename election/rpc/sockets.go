package rpc

import (
	"errors"
	"slices"
	"syscall"
)

// IsOutOfSockets reports whether a call has failed because this host can open no connection. That says
// nothing about the peer, and the connections that Raft has keep working.
func IsOutOfSockets(err error) bool {
	failed, ok := errors.AsType[*UnreachableError](err)
	if !ok {
		return false
	}
	errno, ok := errors.AsType[syscall.Errno](failed.err)
	return ok && slices.Contains([]syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM}, errno)
}
