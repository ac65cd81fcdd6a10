package simulate

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
)

// downgrade leaves the disk of a host as release b6810c4 does once it has rewritten the identity and compacted the log:
// without the fields that it does not know. The host then starts with this release again.
func downgrade(n *nemesis) {
	h := n.host()
	n.crash(h, "is downgraded, and upgraded again", false, func() {
		h.disk.mu.Lock()
		defer h.disk.mu.Unlock()
		var id datadir.Identity
		if d := h.disk.data; json.Unmarshal(d.values[keyIdentity], &id) == nil && id.Detect == n.detect { // else that release refuses to start
			d.forget()
		}
	})
}

// forget removes the newer fields. Commands stay in the log without them, so that they have no more effect than in a
// snapshot of the earlier release.
func (d *data) forget() {
	d.values[keyIdentity] = withoutFields(d.values[keyIdentity], "timing", "established")
	for i := range d.snapshots {
		s := &d.snapshots[i]
		s.body = withoutFields(s.body, "timing")
		s.meta.Size = int64(len(s.body))
	}
	for index, entry := range d.logs {
		if entry.Type == raft.LogCommand {
			entry.Data = withoutFields(entry.Data, "timing")
			d.logs[index] = entry
		}
	}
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
