package store

import (
	"context"
	"errors"
)

// This file states what the election may assume of an object store. A witness in a store is one such register, and its
// vote is safe only because two hosts cannot both replace the same version. A read may be stale without harm, since a
// write that is computed from it fails.

// Version identifies one content of a register. Different contents have
// different versions. Equal contents may share one, as in S3, so writers must
// make each content unique. The empty Version means no content.
type Version string

// Register is an object whose content is replaced atomically by
// compare-and-swap.
type Register interface {
	// Read returns the content and its version. It returns [ErrUnchanged] if the
	// version still equals unless, which may be empty, and [ErrNone] if the
	// register has no content. The result may be stale.
	Read(ctx context.Context, unless Version) ([]byte, Version, error)

	// Swap replaces the content if its version equals the argument is, and
	// returns the new version. An empty version creates the register. If the
	// register has another version, or none, Swap changes nothing and returns
	// [ErrConflict].
	//
	// After any other error, the write may have taken effect or may still do so
	// later; use [Register.Read] to find out. Swap never sends a write twice.
	Swap(ctx context.Context, is Version, content []byte) (Version, error)
}

// Errors that describe the state of a [Register].
var (
	ErrUnchanged = errors.New("the register has not changed")
	ErrNone      = errors.New("the register has no content")
	ErrConflict  = errors.New("the register has another version")
)
