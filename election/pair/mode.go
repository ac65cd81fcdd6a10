// Package pair has the rules of two hosts without a witness; test/model/pair.pml has the same. The third voter of each group
// is a casting vote, which one of the two hosts keeps. The [Ledger] says which.
//
// The keeper of a vote is a quorum alone. The vote changes hands in two ways: its keeper gives it to the peer, or a
// host takes all votes from a silent peer, which is a takeover. The [Mode] says what a host must know before it may do
// that. The package does no I/O.
package pair

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Mode says when a host takes the votes of a silent peer. The zero value means that the cluster is no pair.
type Mode string

// The modes.
const (
	Confirm   Mode = "confirm"   // after an operator's confirmation
	Fence     Mode = "fence"     // after its fence agent has switched the peer off
	Available Mode = "available" // once the peer no longer answers for the VIPs
)

// Default is the mode of two hosts for which nobody has chosen one. It allows any configuration, and never two holders.
const Default = Confirm

// Modes returns all modes.
func Modes() []Mode { return []Mode{Confirm, Fence, Available} }

// SilenceLimit returns how long a peer must be silent before a takeover. In the mode available that is as long as a
// promise lasts: the peer's lease then no longer rests on this host, the gate of a dead daemon has closed, and three hosts
// would elect. The turns of the mode fence begin at detect.
func (m Mode) SilenceLimit(detect time.Duration) time.Duration {
	if m == Available {
		return detect * 95 / 100
	}
	return detect
}

// ParseMode returns the mode with a name.
func ParseMode(name string) (Mode, error) {
	if m := Mode(name); slices.Contains(Modes(), m) {
		return m, nil
	}
	return "", hint.New(fmt.Sprintf("%q is not a mode of a pair", name), "choose confirm, fence or available")
}

const (
	// scheme begins the URL by which a pair is configured in place of a witness.
	scheme = "pair://"
	// idPrefix begins like the ID of a witness in a store, which members neither call nor count on.
	idPrefix = "store-pair-"
)

// URL returns what stands for the mode in place of a store's URL.
func (m Mode) URL() string { return scheme + string(m) }

// IsURL reports whether a witness's URL is meant for a pair.
func IsURL(url string) bool { return strings.HasPrefix(url, scheme) }

// ParseURL returns the mode of a URL for which [IsURL] is true.
func ParseURL(url string) (Mode, error) { return ParseMode(strings.TrimPrefix(url, scheme)) }

// VoterID returns the member ID of the casting vote. Since it names the mode, hosts with the same voters agree on that.
func (m Mode) VoterID(random string) string { return idPrefix + string(m) + "-" + random }

// IsVoter reports whether a member ID is that of a casting vote.
func IsVoter[ID ~string](id ID) bool { return strings.HasPrefix(string(id), idPrefix) }

// ModeOf returns the mode that a member ID names, or "" if that is no casting vote.
func ModeOf[ID ~string](id ID) Mode {
	rest, is := strings.CutPrefix(string(id), idPrefix)
	if name, _, _ := strings.Cut(rest, "-"); is {
		return Mode(name)
	}
	return ""
}
