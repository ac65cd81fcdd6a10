package cluster

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// StoredAddress is the placeholder address of an object-store witness. Nothing
// listens there, so dialling it fails immediately.
const StoredAddress = "0.0.0.0:0"

// Witness locates the object-store witness. ID is empty if there is none.
type Witness struct {
	ID  string `json:"id"`  // member ID
	URL string `json:"url"` // the object's URL
	Key []byte `json:"key"` // the object's encryption key

	Removed bool `json:"removed,omitempty"` // an operator removed the last witness; the other fields are empty
	// Default says that nobody has chosen a third vote since the bootstrap, so that two hosts become a pair by
	// themselves. With an ID, this is the casting vote of that pair. A stored cluster may lack it.
	Default bool `json:"default,omitempty"`
}

// For derives a group's witness. Each group has its own object, and thus its
// own vote and log.
func (w Witness) For(group string) Witness {
	at, err := url.Parse(w.URL)
	if w.ID == "" || err != nil {
		return Witness{}
	}
	if len(w.Key) == 0 { // the casting vote of a pair has no object
		return w
	}
	at.Path += "-" + group
	key := sha256.Sum256(append(slices.Clone(w.Key), group...))
	w.URL = at.String()
	w.Key = key[:]
	return w
}

// WitnessStatus is one host's view of the object-store witness. A negative
// duration means unknown.
type WitnessStatus struct {
	ID    string `json:"ID"`    // member ID; empty if there is no such witness
	URL   string `json:"URL"`   // the object's URL
	Voter bool   `json:"Voter"` // the witness is a voter

	// Degraded means that the lease depends on the witness's vote, because the
	// other host is unreachable. Otherwise the cluster is in normal mode. Only
	// the leader knows which.
	Degraded bool          `json:"Degraded"`
	For      time.Duration `json:"For"` // how long this host has been in its current mode

	Contact time.Duration `json:"Contact"` // time since the last request that the store answered was sent
	Trouble string        `json:"Trouble"` // the last request's error, with a hint; empty after a success
	Lost    bool          `json:"Lost"`    // the object was deleted or rolled back; the witness no longer votes and must be replaced

	// Promised names the member that had the witness's promise when this host
	// last read the object. It is empty while that member is in normal mode.
	Promised string `json:"Promised"`

	Counter uint64        `json:"Counter"` // writes to the object by all members
	Write   time.Duration `json:"Write"`   // 99th percentile of this host's recent write latencies; -1 if none
	Behind  uint64        `json:"Behind"`  // log entries that the object lacks; only the leader knows
	Size    int           `json:"Size"`    // object size in bytes
}

// Fold applies log entries to a snapshot and returns the new snapshot. An empty
// snapshot is the initial state. As on any member, commands from a newer
// version are skipped.
func Fold(snapshot []byte, entries []raft.Log) ([]byte, error) {
	m := NewMachine(nil)
	if len(snapshot) > 0 {
		if err := json.NewDecoder(bytes.NewReader(snapshot)).Decode(&m.state); err != nil {
			return nil, fmt.Errorf("read the snapshot of the witness: %w", err)
		}
	}
	for i := range entries {
		if entries[i].Type == raft.LogCommand {
			m.Apply(&entries[i])
		}
	}
	return json.Marshal(m.state)
}
