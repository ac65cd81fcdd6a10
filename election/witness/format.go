package witness

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/hint"
)

// This file converts the witness's object to and from JSON. Hosts of different releases rewrite the same object in
// turn, and each drops the fields that it does not know. A new field must therefore be harmless to lose, or else raise
// the format.

// format is the version of the stored object. An object without a version has
// format 1. Raise it only for a change that a reader of the earlier format
// would misread. Every format must keep the encryption, and remain a JSON
// object with the field Format.
const format = 1

// stored is the object's encoding before encryption.
type stored struct {
	object
	// Entries stands in for the field of the same name in object.
	Entries []entry `json:"Entries"`
	Format  int     `json:"Format"`
}

// entry is a [raft.Log] whose JSON names do not depend on that library.
type entry struct {
	Index      uint64       `json:"Index"`
	Term       uint64       `json:"Term"`
	Type       raft.LogType `json:"Type"`
	Data       []byte       `json:"Data"`
	Extensions []byte       `json:"Extensions"`
	AppendedAt time.Time    `json:"AppendedAt"`
}

func (o *object) encode() ([]byte, error) {
	s := stored{object: *o, Format: format}
	if o.Entries != nil {
		s.Entries = make([]entry, len(o.Entries))
	}
	for i, e := range o.Entries {
		s.Entries[i] = entry(e)
	}
	return json.Marshal(s)
}

// decode rejects an object in a newer format, because a write by this host
// would drop the unknown fields.
func decode(plain []byte) (*object, error) {
	var s stored
	err := json.Unmarshal(plain, &s) // sets Format even if other fields have changed type
	if s.Format > format {
		return nil, hint.New(fmt.Sprintf("the object of the witness has format %d, and this version of vipd reads formats up to %d", s.Format, format),
			"upgrade vipd on this host to the version of the other members")
	}
	if err != nil {
		return nil, fmt.Errorf("read the object: %w", err)
	}
	o := s.object
	if s.Entries != nil {
		o.Entries = make([]raft.Log, len(s.Entries))
	}
	for i, e := range s.Entries {
		o.Entries[i] = raft.Log(e)
	}
	return &o, nil
}
