package simulate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// downgrade leaves the disk of a host as release 0.2.0 does once it has rewritten the identity and compacted the log:
// without the fields that it does not know. The host then starts with this release again.
func downgrade(n *nemesis) {
	h, settled := n.host(), n.storedByAll()
	n.crash(h, "is downgraded, and upgraded again", false, func() {
		h.disk.mu.Lock()
		defer h.disk.mu.Unlock()
		var id datadir.Identity
		if d := h.disk.data; json.Unmarshal(d.values[keyIdentity], &id) == nil && id.Detect == n.detect { // else that release refuses to start
			d.forget(settled)
		}
	})
}

// storedByAll returns the last index at which all hosts have the same entry, which therefore stays.
func (w *world) storedByAll() uint64 {
	var disks []*data
	for _, h := range w.hosts {
		disks = append(disks, h.backUp()[0])
	}
	index := disks[0].high
	for index > 0 && slices.ContainsFunc(disks, func(d *data) bool { e, has := d.logs[index]; return !has || e.Term != disks[0].logs[index].Term }) {
		index--
	}
	return index
}

// forget removes the newer fields from the identity and the snapshots, and takes a snapshot at index. No release
// changes the entries of its log.
func (d *data) forget(index uint64) {
	d.values[keyIdentity] = withoutFields(d.values[keyIdentity], "timing", "established")
	older := func(object []byte) []byte { return withoutFields(object, "timing") }
	if s := d.replay(index, older); s.meta.Index == index && index > 0 {
		d.snapshots = []savedSnapshot{s}
	}
	for i := range d.snapshots {
		s := &d.snapshots[i]
		s.body = older(s.body)
		s.meta.Size = int64(len(s.body))
	}
}

// replay returns the snapshot that applying the log up to index would give. Each command passes through read first.
func (d *data) replay(index uint64, read func([]byte) []byte) (s savedSnapshot) {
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
			entry.Data = read(entry.Data)
			machine.Apply(&entry)
		default:
		}
	}
	s.body, _ = json.Marshal(machine.State()) // it has no values that fail
	return s
}

func withoutFields(object []byte, names ...string) []byte {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(object, &fields); err != nil {
		panic(err)
	}
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool { return slices.Contains(names, name) })
	rest, err := json.Marshal(fields)
	if err != nil {
		panic(err)
	}
	return rest
}
