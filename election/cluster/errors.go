package cluster

import (
	"fmt"

	"github.com/vipd/vipd/internal/hint"
)

// MistakeError means that this host cannot be a member until an operator fixes
// its configuration or data directory.
type MistakeError struct{ error }

// Unwrap returns the error with its hint.
func (e *MistakeError) Unwrap() error { return e.error }

// Mistake returns a [MistakeError].
func Mistake(text, advice string) error { return &MistakeError{hint.New(text, advice)} }

// UnknownError means that a member or check does not exist, or that an address
// or token is malformed.
type UnknownError struct{ error }

// Unwrap returns the error with its hint.
func (e *UnknownError) Unwrap() error { return e.error }

// Unknown returns an [UnknownError].
func Unknown(text, advice string) error { return &UnknownError{hint.New(text, advice)} }

// UnknownMember returns the error for an unknown member name or ID.
func UnknownMember(name string) error {
	return Unknown(fmt.Sprintf("there is no member %q", name), "`vipd status` lists the members")
}

// ErrNoLeader says that the cluster has no leader now.
var ErrNoLeader = hint.New("there is no leader now",
	"an election takes about the detect time; if this lasts, too few members reach each other: see `vipd status`; "+
		"after permanent quorum loss: `vipd recover --help`")

// ErrNotMember says that this host belongs to no cluster.
var ErrNotMember = hint.New("this host belongs to no cluster",
	"to join one, `vipd token create` on a member prints the command to run here; `vipd status` says more")

// ErrRemoved is the response to a host that was removed from the cluster. A
// removed ID can never rejoin.
var ErrRemoved = hint.New("the host that calls was removed from this cluster",
	"`vipd leave` on the removed host resets it; then it may join again, with a token")

// ErrWasRemoved replaces [ErrNoLeader] on a host that knows that it was removed.
var ErrWasRemoved = hint.Explain(ErrNoLeader, "this host was removed from its cluster", "`vipd leave` resets it; then it may join again, with a token")
