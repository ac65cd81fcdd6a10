package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Machine is the replicated state machine that raft drives.
type Machine struct {
	mu      sync.RWMutex
	state   State
	changed func() // called after each change of the state; may be nil
	applied atomic.Uint64
}

// Applied returns the index of a log entry up to which the state is current.
func (m *Machine) Applied() uint64 { return m.applied.Load() }

// NewMachine returns a machine with an empty state. The machine calls changed after each change of
// the state. changed must not block and may be nil.
func NewMachine(changed func()) *Machine { return &Machine{changed: changed} }

// State returns the state after the last command. The caller must not change the copy.
func (m *Machine) State() State {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state
}

func (m *Machine) set(s State) {
	m.mu.Lock()
	m.state = s
	m.mu.Unlock()
	if m.changed != nil {
		m.changed()
	}
}

// Apply applies one committed command and returns nil or an error. It skips a
// command that does not parse, which must come from a newer version.
func (m *Machine) Apply(entry *raft.Log) any {
	defer m.applied.Store(entry.Index)
	var c Command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		return fmt.Errorf("entry %d: %w", entry.Index, err)
	}
	before := m.State()
	if c.Enrol != nil {
		if err := before.MayEnrol(*c.Enrol); err != nil {
			return err
		}
	}
	m.set(before.Apply(c))
	return nil
}

// Snapshot returns the state, so that raft can compact the log.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	return m.State().Snapshot(), nil
}

// Restore replaces the state with a snapshot, and closes r.
func (m *Machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	var s State
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	m.set(s)
	return nil
}

// Snapshot returns s in the form that Raft persists and sends to lagging
// members.
func (s State) Snapshot() raft.FSMSnapshot { return snapshot{s} }

type snapshot struct{ state State }

// Persist writes the snapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s.state); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// Release does nothing.
func (snapshot) Release() {}
