// Package drift finds the settings in which the hosts' configurations differ.
//
// Package config declares which keys must agree. Each host turns those of its running configuration into a [Listing],
// which has no secrets and allows for the host's own name, addresses and interfaces. The hosts exchange their
// listings, and [Compare] finds the differences. The package does no I/O.
package drift

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
)

// Listing has the settings of one group on one host that must agree with those of the other hosts. Its JSON form is
// part of the peer protocol.
type Listing struct {
	// Settings has an entry for each key that applies to the host, also if the key is not set. The index is the key
	// as the manual names it, such as checks[].interval. A key without an entry is not compared with this host,
	// which may be a witness, or run a version that lacks the key.
	Settings map[string][]Setting `json:"settings"`
	// MayDiffer has the entries of the key may_differ that concern the group.
	MayDiffer []string `json:"may_differ,omitempty"`
}

// Setting is one value in a [Listing].
type Setting struct {
	Key  string `json:"key"`  // with the name of a list's item in brackets, as in checks[web].interval
	Text string `json:"text"` // for operators; … stands for what may be secret
	// Digests stand for the value. Two settings agree if they have a digest in common. What a digest covers must not
	// change between releases.
	Digests []string `json:"digests"`
}

func (s Setting) agreesWith(other Setting) bool {
	return slices.ContainsFunc(s.Digests, func(d string) bool { return slices.Contains(other.Digests, d) })
}

// Encode returns the listing as JSON.
func (l Listing) Encode() []byte {
	encoded, _ := json.Marshal(l) // it has nothing that could fail
	return encoded
}

// ID returns the name under which hosts announce and fetch an encoded listing. Equal listings have the same.
func ID(encoded []byte) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:8])
}

// Request asks another host for a part of an encoded listing, which may be longer than one peer call allows.
type Request struct {
	ID     string `json:"id"`
	Offset int    `json:"offset"`
}

// Chunk is the answer to a [Request].
type Chunk struct {
	Data []byte `json:"data"`
	More bool   `json:"more,omitempty"` // the listing goes on after Data
}
