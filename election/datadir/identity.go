package datadir

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"time"

	boltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// This file stores who a member is (Rule "identity" in docs/design.md). Raft counts votes by member ID, so an ID must
// stand for exactly one disk. It is therefore random, and is stored with the votes: a wiped host comes back as a new
// member, which has promised nothing. A copy of the disk on another machine is refused.
//
// The default group's database has the whole [Identity]. That of a named group has only ID and Cluster, to show whose
// log it is.

// Identity is this member's persistent identity. It shares a file with the
// votes, so that neither can be lost or copied without the other.
type Identity struct {
	ID      string        `json:"id"`                // random, so a wiped disk makes a new member
	Machine string        `json:"machine"`           // the machine that created it, to detect clones
	Cluster string        `json:"cluster,omitempty"` // empty until init or join; in a named group's log, the group's ID
	Detect  time.Duration `json:"detect,omitempty"`  // the cluster's failure detection timeout, in nanoseconds
	Paused  bool          `json:"paused,omitempty"`  // an operator has excluded this host from holding
	Left    bool          `json:"left,omitempty"`    // has left a cluster, and rejoins only on an explicit command

	// The last step of a change of detect; zero if this host has seen none. During a
	// change Detect is 0, so that versions that know of no changes refuse to start.
	Timing cluster.Timing `json:"timing,omitzero"`

	// The groups whose logs this host has initialized. It must never initialize
	// one again, because it would forget its votes.
	Begun    []cluster.GroupInfo `json:"begun,omitempty"`
	PausedIn []string            `json:"paused_in,omitempty"` // IDs of the groups in which this host is paused
	// Claim is this host's last list of the VIPs that it wants to bind. It is stored before it is sent, so a later one
	// in the cluster's log reveals a restored disk.
	Claim cluster.Claim `json:"claim,omitzero"`
	// Granted has those of its VIPs that the cluster has found in no other group, by group name. The host may bind them
	// after a restart without asking again.
	Granted map[string][]string `json:"granted,omitempty"`
	// The groups that have had all their VIPs granted on this host.
	Established []string `json:"established,omitempty"`

	Credentials *trust.Credentials `json:"credentials,omitempty"` // certificate and key of this host
	// The CA that renews the credentials if they have expired by the next start.
	Authority trust.Authority `json:"authority,omitzero"`
}

// Identify returns this member's identity, creating one on a fresh disk. It
// rejects an identity from another machine, because two hosts with one identity
// could both vote in the same election. here is the result of [MachineID].
func (s *Store) Identify(here string) (Identity, error) {
	var id Identity
	err := s.identity(&id)
	switch {
	// Only a missing key means a fresh disk. After any other error, a new ID would adopt the old member's log.
	case err != nil && err.Error() == boltdb.ErrKeyNotFound.Error():
		id = Identity{ID: NewID(), Machine: here}
		return id, s.put(keyIdentity, id)
	case err != nil:
		return id, hint.New(fmt.Sprintf("data directory: read the identity: %v", err), cluster.RejoinHint)
	case id.Cluster != "" && id.Credentials == nil:
		return id, cluster.Mistake("the data directory was created by a version of vipd without TLS",
			"stop vipd, empty the data directory, start vipd, and run the join command that `vipd token create` prints on a member; "+
				"if all hosts say this, start with `vipd init` on one of them")
	}
	now := hardwareOf(here)
	before := hardwareOf(id.Machine)
	if difference := now.differs(before); difference != "" {
		return id, cluster.Mistake("the data directory was made on another machine: "+difference,
			"this host is a clone or its disk was moved; stop vipd, empty the data directory, start vipd, and run the join command "+
				"that `vipd token create` prints on a member; if all hosts say this, start with `vipd init` on one of them")
	}
	if known := now.with(before); known != before { // a previously unreadable part is now known
		id.Machine = known.String()
		return id, s.put(keyIdentity, id)
	}
	return id, nil
}

// BelongsTo returns an error unless the disk holds member own.ID's log of group
// own.Cluster.
func (s *Store) BelongsTo(own Identity) error {
	var id Identity
	if err := s.identity(&id); err != nil {
		return hint.New(fmt.Sprintf("data directory: read the owner of a group's log: %v", err), cluster.RejoinHint)
	}
	if id.ID != own.ID || id.Cluster != own.Cluster {
		return hint.New("data directory: a group's log belongs to another member or another group", cluster.RejoinHint)
	}
	return nil
}

// IsOf reports whether the disk holds a log of group, from this member or an
// earlier one.
func (s *Store) IsOf(group string) bool {
	var id Identity
	return s.identity(&id) == nil && id.Cluster == group
}

// SetIdentity writes the identity of this member, like [Store.TrySet].
func (s *Store) SetIdentity(id Identity) error { return s.put(keyIdentity, id) }

// idSize is the size of ids of hosts and clusters, in bytes.
const idSize = 8

// NewID returns a new id of a host or a cluster.
func NewID() string {
	b := make([]byte, idSize)
	_, _ = rand.Read(b) // never fails, see crypto/rand
	return hex.EncodeToString(b)
}

// IsID reports whether a text can be an id of a host or a cluster.
func IsID(text string) bool {
	b, err := hex.DecodeString(text)
	return err == nil && len(b) == idSize
}
