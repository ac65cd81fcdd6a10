package simulate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

// replay returns the snapshot that applying the log up to index would give.
func (d *data) replay(index uint64) (s savedSnapshot) {
	machine := cluster.NewMachine(nil)
	if last := len(d.snapshots) - 1; last >= 0 {
		s = d.snapshots[last]
		if err := machine.Restore(io.NopCloser(bytes.NewReader(s.body))); err != nil {
			panic(err)
		}
	}
	for m := &s.meta; m.Index < min(index, d.high); {
		entry := d.logs[m.Index+1]
		m.Version, m.ID, m.Index, m.Term = raft.SnapshotVersionMax, fmt.Sprint("replayed-", m.Index+1), m.Index+1, entry.Term
		switch entry.Type {
		case raft.LogConfiguration:
			m.Configuration, m.ConfigurationIndex = raft.DecodeConfiguration(entry.Data), m.Index
		case raft.LogCommand:
			machine.Apply(&entry)
		default:
		}
	}
	s.body, _ = json.Marshal(machine.State()) // it has no values that fail
	return s
}
