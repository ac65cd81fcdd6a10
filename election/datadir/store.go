package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/hint"
)

// This file stands between Raft and the disk. Raft logs most write errors and carries on, and does not notice a write
// that hangs. So a failed write is repeated (repeat.go), and every write runs under the watchdog of watchdog.go.

// Store wraps a Disk and monitors its writes. After [Store.Started], a write of the log or of a value blocks until it has
// succeeded, unless its method says otherwise. A Store that does not come from [NewStore] does neither; it serves to read
// and prepare a disk before Raft starts.
type Store struct {
	Disk

	health    *health     // nil disables monitoring
	started   atomic.Bool // Raft is running on its own goroutines
	confirmed atomic.Bool // see [Store.Admit]
	unwritten error       // why Raft could not write its term again at its start; nil if it could
}

// keyIdentity is the key of the [Identity], which is stored as JSON.
const keyIdentity = "vipd/identity"

// SetUint64 writes a number, which for Raft is its term. If it fails after [Store.GiveUp], it ends the calling
// goroutine: Raft must not act in a term that it has not stored, and would panic at an error.
func (s *Store) SetUint64(key []byte, value uint64) error {
	err := s.persist(func() error { return s.Disk.SetUint64(key, value) })
	if err == nil {
		return nil
	}
	if s.repeats() {
		runtime.Goexit()
	}
	// Raft writes its term again when it starts. A member that cannot do so can still acknowledge heartbeats.
	if stored, unread := s.Disk.GetUint64(key); unread == nil && stored == value && s.health != nil {
		s.unwritten = err
		return nil
	}
	return err
}

// Set writes a value.
func (s *Store) Set(key, value []byte) error {
	return s.persist(func() error { return s.Disk.Set(key, value) })
}

// TrySet is [Store.Set] for a caller that would rather have an error than wait for the repair of the disk. It may still
// block on a disk that hangs. After an error, the value may have been stored all the same.
func (s *Store) TrySet(key, value []byte) error {
	if err := s.attempt(func() error { return s.Disk.Set(key, value) }); err != nil {
		return hint.Add(err, Remedy(err))
	}
	return nil
}

// put writes a value as JSON, like [Store.TrySet].
func (s *Store) put(key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return s.TrySet([]byte(key), b)
}

// CheckRoom returns an error if the disk is so full that only small writes still succeed. It may block on a hung disk.
func (s *Store) CheckRoom() error {
	disk, ok := s.Disk.(interface{ CheckRoom() error })
	if !ok {
		return nil
	}
	if err := disk.CheckRoom(); err != nil {
		return hint.Add(err, Remedy(err))
	}
	return nil
}

// Get reads a value.
func (s *Store) Get(key []byte) (value []byte, err error) {
	err = s.read(func() error {
		value, err = s.Disk.Get(key)
		return err
	})
	return value, err
}

// GetUint64 reads a number.
func (s *Store) GetUint64(key []byte) (value uint64, err error) {
	err = s.read(func() error {
		value, err = s.Disk.GetUint64(key)
		return err
	})
	return value, err
}

// FirstIndex returns the index of the first entry, or 0.
func (s *Store) FirstIndex() (index uint64, err error) {
	err = s.read(func() error {
		index, err = s.Disk.FirstIndex()
		return err
	})
	return index, err
}

// LastIndex returns the index of the last entry, or 0.
func (s *Store) LastIndex() (index uint64, err error) {
	err = s.read(func() error {
		index, err = s.Disk.LastIndex()
		return err
	})
	return index, err
}

// GetLog reads a log entry. It returns an error for an entry that would make
// Raft panic.
func (s *Store) GetLog(index uint64, entry *raft.Log) error {
	if err := s.read(func() error { return s.Disk.GetLog(index, entry) }); err != nil {
		return err
	}
	return raftio.CheckEntry(entry, index)
}

// Logged iterates over the commands in the log, oldest first. After a restart,
// the replicated state only reflects them once a leader has confirmed the log.
func (s *Store) Logged() iter.Seq[cluster.Command] {
	return func(yield func(cluster.Command) bool) {
		first, _ := s.FirstIndex()
		last, _ := s.LastIndex() // Raft itself reports log errors
		for i := max(first, 1); i <= last; i++ {
			var entry raft.Log
			var c cluster.Command
			if s.GetLog(i, &entry) == nil && entry.Type == raft.LogCommand && json.Unmarshal(entry.Data, &c) == nil && !yield(c) {
				return
			}
		}
	}
}

// Removed returns the ids of the members that were removed according to the log.
func (s *Store) Removed() []string {
	var ids []string
	for c := range s.Logged() {
		if c.Forget != "" {
			ids = append(ids, c.Forget)
		}
	}
	return ids
}

// Names returns the names of the members according to the log, by id.
func (s *Store) Names() map[string]string {
	names := make(map[string]string)
	for c := range s.Logged() {
		if c.Member != nil {
			names[c.Member.ID] = c.Member.Name
		}
	}
	return names
}

// StoreLogs appends entries to the log.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	err := s.persist(func() error { return s.Disk.StoreLogs(logs) })
	if err == nil && s.health != nil {
		s.health.lacking.Store(nil)
	}
	return err
}

// StoreLog writes one entry to the log.
func (s *Store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// DeleteRange removes entries of the log.
func (s *Store) DeleteRange(first, last uint64) error {
	return s.persist(func() error { return s.Disk.DeleteRange(first, last) })
}

// DiscardLog deletes all entries and snapshots, and keeps all values. Raft must not
// run on the disk until it has succeeded.
func (s *Store) DiscardLog() error {
	disk, ok := s.Disk.(interface{ RemoveSnapshots() error })
	if !ok {
		return errors.ErrUnsupported
	}
	last, err := s.LastIndex()
	if err != nil {
		return err
	}
	return errors.Join(s.DeleteRange(0, last), s.once(disk.RemoveSnapshots))
}

// Create starts a snapshot, which is durable only once the sink is closed.
func (s *Store) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.Disk.Create(version, index, term, c, configured, t)
	if err != nil {
		return nil, err
	}
	last, _ := s.LastIndex() // Raft itself reports log errors
	return &watchedSink{SnapshotSink: sink, store: s, needed: index > last}, nil
}

// watchedSink is a snapshot that is being written.
type watchedSink struct {
	raft.SnapshotSink
	store   *Store
	needed  bool         // the log lacks its last entry, so it is the leader's
	content bytes.Buffer // a copy of all that was written, for Close to validate
}

// Write adds to the snapshot.
func (w *watchedSink) Write(b []byte) (int, error) {
	w.content.Write(b)
	return w.SnapshotSink.Write(b)
}

// Close finishes the snapshot and makes it durable. It is idempotent. Invalid
// content from a peer is discarded, since it would otherwise be the newest
// snapshot at the next start.
//
// A failure is not repeated, since Raft or the leader tries again later. The reserve
// has no room for snapshots, and a member must still be able to vote from it.
func (w *watchedSink) Close() error {
	if err := cluster.NewMachine(nil).Restore(io.NopCloser(bytes.NewReader(w.content.Bytes()))); err != nil {
		return errors.Join(err, w.Cancel())
	}
	err := w.store.once(w.SnapshotSink.Close)
	if h := w.store.health; h != nil && w.needed {
		h.recordSnapshot(err)
	}
	return err
}

// identity reads the identity. If there is none, the error has the text "not found", as raft expects.
func (s *Store) identity(id *Identity) error {
	b, err := s.Get([]byte(keyIdentity))
	if err != nil {
		return err
	}
	return json.Unmarshal(b, id)
}

// Close stops the watchdog and the probe, and closes the disk.
func (s *Store) Close() error {
	s.GiveUp()
	if s.health != nil {
		s.health.probes.Wait()
		s.health.watchdog.stop()
	}
	return s.Disk.Close()
}

var _ interface {
	raft.LogStore
	raft.StableStore
} = (*Store)(nil)
