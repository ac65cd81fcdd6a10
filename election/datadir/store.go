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
	"github.com/vipd/vipd/election/inspect"
	"github.com/vipd/vipd/hint"
)

// Store is a disk whose writes are watched. After a failed write, a Store writes nothing more.
type Store struct {
	Disk

	health  *health     // nil: nobody is told how writes end
	started atomic.Bool // raft runs, on its own goroutines

	given     atomic.Bool // given up: the store tries no more writes
	truncated atomic.Bool // the newest entries were removed, and no entry was written since
}

const keyIdentity = "vipd/identity"

// SetUint64 writes a number.
func (s *Store) SetUint64(key []byte, value uint64) error {
	err := s.write(func() error { return s.Disk.SetUint64(key, value) })
	if err != nil && s.started.Load() {
		s.giveUp(err)
		runtime.Goexit() // raft's main loop would panic, without a reason for the operator
	}
	return err
}

// Set writes a value.
func (s *Store) Set(key, value []byte) error {
	return s.write(func() error { return s.Disk.Set(key, value) })
}

func (s *Store) put(key string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return s.Set([]byte(key), b)
}

// GetLog reads an entry of the log. GetLog returns an error for an entry on which raft would panic.
func (s *Store) GetLog(index uint64, entry *raft.Log) error {
	if err := s.Disk.GetLog(index, entry); err != nil {
		return err
	}
	return inspect.Entry(entry, index)
}

// Logged returns the commands in the log, the oldest first. After a start, the replicated state has them only
// after a leader has confirmed the log.
func (s *Store) Logged() iter.Seq[cluster.Command] {
	return func(yield func(cluster.Command) bool) {
		first, _ := s.FirstIndex()
		last, _ := s.LastIndex() // raft reports what is wrong with the log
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

// StoreLogs writes entries to the log. If these entries replace others that were removed, a failure
// ends all writing: raft believes that the removed entries are still there.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	err := s.write(func() error { return s.health.extended(s.Disk.StoreLogs(logs)) })
	switch {
	case err == nil:
		s.truncated.Store(false)
	case s.truncated.Load():
		s.giveUp(err)
	}
	return err
}

// StoreLog writes one entry to the log.
func (s *Store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// DeleteRange removes entries of the log.
func (s *Store) DeleteRange(first, last uint64) error {
	if end, err := s.LastIndex(); err == nil && last >= end {
		s.truncated.Store(true)
	}
	return s.write(func() error { return s.Disk.DeleteRange(first, last) })
}

// Create begins a snapshot, and blocks for the first writes to the disk. The snapshot is durable
// only after Close of the sink.
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport) (sink raft.SnapshotSink, err error) {
	err = s.write(func() error {
		sink, err = s.Disk.Create(version, index, term, c, configured, t)
		return err
	})
	return &watchedSink{SnapshotSink: sink, store: s}, err
}

type watchedSink struct {
	raft.SnapshotSink
	store   *Store
	content bytes.Buffer
}

// Write adds to the snapshot.
func (w *watchedSink) Write(b []byte) (int, error) {
	w.content.Write(b)
	return w.SnapshotSink.Write(b)
}

// Close ends the snapshot and makes the snapshot durable. Close may be called again. If another
// member has sent something that is no snapshot, Close discards the content, which would otherwise
// be the newest snapshot at the next start.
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

// write performs one write under the watchdog, and records how the write ended.
func (s *Store) write(f func() error) error {
	if s.given.Load() {
		return errGivenUp
	}
	if s.health != nil {
		defer s.health.watchdog.watch()()
	}
	err := inspect.Contain(f)
	if s.health != nil {
		s.health.ended(err)
	}
	if err != nil && !isFull(err) {
		s.giveUp(err) // bbolt goes on as if all of the write were on the disk
	}
	return err
}

var errGivenUp = errors.New("a write before has failed")

// giveUp ends all writing, since the content of the disk is not certain any more.
func (s *Store) giveUp(err error) {
	if s.health != nil && !s.given.Swap(true) {
		s.health.lost <- hint.New(fmt.Sprintf("data directory: a write failed: %v", err), WayOut(err, "see `dmesg` for errors of the disk; the daemon that is started next checks the files"))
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

// Started tells the store that raft now runs on its own goroutines. From then on, a failed write of
// a term ends the goroutine that writes.
func (s *Store) Started() { s.started.Store(true) }

// Close stops the watchdog and closes the disk. Stopping the watchdog does not wait for a write
// that hangs.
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
