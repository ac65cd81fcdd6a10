package simulate

import (
	"cmp"
	"io/fs"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"
)

var errFull = &fs.PathError{Op: "write", Path: "raft.db", Err: syscall.ENOSPC}

// volume is a handle on a file system that can be full. Like the real data directory, it still takes votes
// then, and it is locked until it is closed.
type volume struct {
	*handle
	vipd *vipd
}

// StoreLog writes an entry.
func (v volume) StoreLog(entry *raft.Log) error { return v.StoreLogs([]*raft.Log{entry}) }

// StoreLogs writes entries, unless there is no space.
func (v volume) StoreLogs(entries []*raft.Log) error {
	isChange := slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration })
	if v.isFull() || (isChange && v.vipd.host.fillsAtChange.Swap(false)) {
		return errFull
	}
	return v.watch(func() error { return v.handle.StoreLogs(entries) })
}

// isFull reports whether even the reserve is used up. Each disk has room for a dead process, whose writes have no effect.
func (v volume) isFull() bool {
	h := v.vipd.host
	return cmp.Or(h.parent, h).diskFull.Load() && !v.process.dead.Load()
}

// CheckRoom fails if entries do not fit.
func (v volume) CheckRoom() error {
	if v.isFull() {
		return errFull
	}
	return nil
}

// Set writes a value.
func (v volume) Set(key, value []byte) error {
	return v.watch(func() error { return v.handle.Set(key, value) })
}

// SetUint64 writes a number.
func (v volume) SetUint64(key []byte, value uint64) error {
	return v.watch(func() error { return v.handle.SetUint64(key, value) })
}

// DeleteRange removes entries.
func (v volume) DeleteRange(first, last uint64) error {
	return v.watch(func() error { return v.handle.DeleteRange(first, last) })
}

// Create begins a snapshot.
func (v volume) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := v.handle.Create(version, index, term, c, configured, t)
	return watchedSink{sink, v}, err
}

type watchedSink struct {
	raft.SnapshotSink
	volume volume
}

// Close writes the snapshot.
func (s watchedSink) Close() error {
	if s.volume.isFull() || s.volume.disk.present().onReserve {
		return errFull
	}
	return s.volume.watch(s.SnapshotSink.Close)
}

// watch records that a write hangs or fails, which may keep the daemon from starting or leaving. A slow write must not.
func (v volume) watch(write func() error) error {
	if v.disk.present().hang != nil {
		v.vipd.diskFailed.Store(true)
	}
	err := write()
	if err != nil {
		v.vipd.diskFailed.Store(true)
	}
	return err
}

// Close releases the lock.
func (v volume) Close() error {
	v.vipd.diskClosed.Store(true)
	return v.handle.Close()
}

// fillDisk leaves no space on a host for a while, for any group.
func fillDisk(n *nemesis) {
	h, d := n.host(), 3*n.span()
	n.timeline.add(h.name, "disk is full for %s", d)
	h.diskFull.Store(true)
	n.later(d, func() { h.diskFull.Store(false) })
}
