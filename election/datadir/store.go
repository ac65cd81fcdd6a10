package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/hint"
)

// This file stands between Raft and the disk. Raft logs most write errors and carries on, but after a failed write or
// sync nobody knows what the files hold. A member that went on could acknowledge entries or cast votes that a restart
// then forgets. So the first such failure disables all writes, and makes the daemon exit. A disk that is merely full is
// the exception, because the write has then changed nothing.
//
// Every write also runs under the watchdog of watchdog.go, since Raft does not notice one that hangs.

// Store wraps a Disk and monitors its writes. After a failed write it refuses all further ones. A Store that does not
// come from [NewStore] does neither; it serves to read and prepare a disk before Raft starts.
type Store struct {
	Disk

	health  *health     // nil disables monitoring
	started atomic.Bool // Raft is running on its own goroutines

	disabled  atomic.Bool // a write has failed; no more are attempted
	truncated atomic.Bool // the log's tail was deleted and nothing has been appended since
}

// keyIdentity is the key of the [Identity], which is stored as JSON.
const keyIdentity = "vipd/identity"

// SetUint64 writes a number, which for Raft is its term. Once Raft runs, any failure disables all writes and ends the
// calling goroutine, even on a full disk: Raft must not act in a term that it has not stored.
func (s *Store) SetUint64(key []byte, value uint64) error {
	err := s.write(func() error { return s.Disk.SetUint64(key, value) })
	if err != nil && s.started.Load() {
		s.DisableWrites(err)
		runtime.Goexit() // otherwise Raft's main loop would panic without a useful message
	}
	return err
}

// Set writes a value.
func (s *Store) Set(key, value []byte) error {
	return s.write(func() error { return s.Disk.Set(key, value) })
}

// put writes a value as JSON.
func (s *Store) put(key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return s.Set([]byte(key), b)
}

// GetLog reads a log entry. It returns an error for an entry that would make
// Raft panic.
func (s *Store) GetLog(index uint64, entry *raft.Log) error {
	if err := s.Disk.GetLog(index, entry); err != nil {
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

// StoreLogs appends entries to the log. If they replace a deleted tail, any
// failure disables all writes, because Raft believes that the deleted entries
// still exist.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	err := s.write(func() error { return s.health.extended(s.Disk.StoreLogs(logs)) })
	switch {
	case err == nil:
		s.truncated.Store(false)
	case s.truncated.Load():
		s.DisableWrites(err)
	}
	return err
}

// StoreLog writes one entry to the log.
func (s *Store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// DeleteRange removes entries of the log. If they include the last one, Raft is about to replace them, and
// [Store.StoreLogs] must not fail.
func (s *Store) DeleteRange(first, last uint64) error {
	if end, err := s.LastIndex(); err == nil && last >= end {
		s.truncated.Store(true)
	}
	return s.write(func() error { return s.Disk.DeleteRange(first, last) })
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
	return errors.Join(s.DeleteRange(0, last), s.write(disk.RemoveSnapshots))
}

// Create starts a snapshot and blocks on the first disk writes. The snapshot is
// durable only once the sink is closed.
func (s *Store) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport,
) (sink raft.SnapshotSink, err error) {
	err = s.write(func() error {
		sink, err = s.Disk.Create(version, index, term, c, configured, t)
		return err
	})
	return &watchedSink{SnapshotSink: sink, store: s}, err
}

// watchedSink is a snapshot that is being written.
type watchedSink struct {
	raft.SnapshotSink
	store   *Store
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
func (w *watchedSink) Close() error {
	if err := cluster.NewMachine(nil).Restore(io.NopCloser(bytes.NewReader(w.content.Bytes()))); err != nil {
		return errors.Join(err, w.Cancel())
	}
	return w.store.write(func() error {
		if err := w.SnapshotSink.Close(); err != nil {
			return err
		}
		return w.store.health.extended(nil) // a snapshot from the leader replaces the entries that did not fit
	})
}

// write runs one write under the watchdog and records its result.
func (s *Store) write(f func() error) error {
	if s.disabled.Load() {
		return errWritesDisabled
	}
	if s.health != nil {
		defer s.health.watchdog.watch()()
	}
	err := raftio.Contain(f)
	if s.health != nil {
		s.health.recordWrite(err)
	}
	if err != nil && !isFull(err) {
		s.DisableWrites(err) // bbolt would carry on as if the write had succeeded
	}
	return err
}

var errWritesDisabled = errors.New("an earlier write has failed")

// DisableWrites disables all writes, because the content of the disk is unknown, or not what Raft believes.
// [Store.Lost] then receives err.
func (s *Store) DisableWrites(err error) {
	if s.health != nil && !s.disabled.Swap(true) {
		s.health.lost <- hint.New(fmt.Sprintf("data directory: a write failed: %v", err),
			WayOut(err, "see `dmesg` for disk errors; vipd verifies the files at its next start"))
	}
}

// identity reads the identity. If there is none, the error has the text "not found", as raft expects.
func (s *Store) identity(id *Identity) error {
	b, err := s.Disk.Get([]byte(keyIdentity))
	if err != nil {
		return err
	}
	return json.Unmarshal(b, id)
}

// Started tells the store that Raft is running on its own goroutines. From then
// on, a failure to persist a term exits the calling goroutine.
func (s *Store) Started() { s.started.Store(true) }

// Close stops the watchdog, without waiting for a hung write, and closes the
// disk.
func (s *Store) Close() error {
	if s.health != nil {
		s.health.watchdog.stop()
	}
	return s.Disk.Close()
}

var _ interface {
	raft.LogStore
	raft.StableStore
} = (*Store)(nil)
