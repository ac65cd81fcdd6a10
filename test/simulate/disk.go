package simulate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
)

// disk is what a host keeps without power. Writes may be slow, hang for a while, or fail.
type disk struct {
	random *random

	mu     sync.Mutex
	data   *data
	faults diskFaults
	// latency is what each write takes beside the faults, after the earlier ones: bbolt has one writer at a time.
	latency time.Duration
	idleAt  time.Time // when the last of those writes ends
}

// diskFaults says how the disk of a host behaves at present.
type diskFaults struct {
	delay time.Duration // the highest latency of a write
	fails int           // one write in so many fails; 0: none fails
	hang  chan struct{} // writes wait until hang is closed; may be nil

	readOnly  bool // every write fails, and has no effect
	onReserve bool // snapshots do not fit, but the log has its reserve
}

// data are the contents of a disk.
type data struct {
	values    map[string][]byte
	numbers   map[string]uint64
	logs      map[uint64]raft.Log
	low, high uint64
	snapshots []savedSnapshot // the newest last
	stamped   datadir.Stamp
}

type savedSnapshot struct {
	meta raft.SnapshotMeta
	body []byte
}

func newData() *data {
	return &data{values: make(map[string][]byte), numbers: make(map[string]uint64), logs: make(map[uint64]raft.Log)}
}

func (d *data) clone() *data {
	return &data{
		values: maps.Clone(d.values), numbers: maps.Clone(d.numbers), logs: maps.Clone(d.logs),
		low: d.low, high: d.high, snapshots: slices.Clone(d.snapshots), stamped: d.stamped,
	}
}

func (d *disk) set(f diskFaults) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.faults.hang != nil {
		close(d.faults.hang)
	}
	d.faults = f
}

func (d *disk) present() diskFaults {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.faults
}

func (d *disk) setLatency(latency time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latency = latency
}

// enqueue returns how long a write that begins now takes because of the latency.
func (d *disk) enqueue() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.latency == 0 {
		return 0
	}
	wait := max(0, time.Until(d.idleAt)) + d.latency
	d.idleAt = time.Now().Add(wait)
	return wait
}

func (d *disk) wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.data = newData()
}

// contents identifies the contents of the disk: after a wipe they are others.
func (d *disk) contents() *data {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.data
}

// handle is the disk as one process has opened it.
type handle struct {
	disk    *disk
	process *process

	mu      sync.Mutex
	data    *data
	pending map[*write]struct{} // writes that have begun and not ended
}

// write is one write to the disk. As a transaction of bbolt, a write is done completely or not at
// all.
type write struct{ do func(*data) }

var _ datadir.Disk = (*handle)(nil)

func (d *disk) open(p *process) *handle {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &handle{disk: d, process: p, data: d.data, pending: make(map[*write]struct{})}
}

// crash takes the disk away from a process that has died. Each write that had not returned is done
// or lost, by chance. The goroutines of the dead process go on with a copy.
func (h *handle) crash() {
	h.mu.Lock()
	defer h.mu.Unlock()
	durable := h.data
	h.data = durable.clone()
	for w := range h.pending {
		if h.disk.random.in(2) {
			w.do(durable)
		}
	}
}

// keyIdentity is written or refused at once, since the daemon writes the identity under a
// lock, see mutex in package lease.
const keyIdentity = "vipd/identity"

func (h *handle) write(do func(*data)) error {
	h.process.pass()
	faults := h.disk.present()
	if faults.readOnly && !h.process.dead.Load() {
		return syscall.EROFS
	}
	w := &write{do}
	h.mu.Lock()
	h.pending[w] = struct{}{}
	h.mu.Unlock()
	if faults.hang != nil && !h.process.dead.Load() {
		<-faults.hang
	}
	if !h.process.dead.Load() {
		time.Sleep(h.disk.enqueue())
	}
	if faults.delay > 0 && !h.process.dead.Load() {
		time.Sleep(h.disk.random.upTo(faults.delay))
	}
	h.mu.Lock()
	delete(h.pending, w)
	failed := faults.fails > 0 && !h.process.dead.Load() && h.disk.random.in(faults.fails)
	if !failed || h.disk.random.in(2) { // a write that fails may have been done all the same
		do(h.data)
	}
	h.mu.Unlock()
	h.process.pass()
	if failed {
		return syscall.EIO
	}
	return nil
}

// Set writes a value.
func (h *handle) Set(key, value []byte) error {
	value = bytes.Clone(value)
	do := func(d *data) { d.values[string(key)] = value }
	if string(key) == keyIdentity && !h.disk.present().readOnly {
		h.mu.Lock()
		defer h.mu.Unlock()
		do(h.data)
		return nil
	}
	return h.write(do)
}

// SetUint64 writes a number.
func (h *handle) SetUint64(key []byte, value uint64) error {
	return h.write(func(d *data) { d.numbers[string(key)] = value })
}

var errNotFound = errors.New("not found")

// Get reads a value.
func (h *handle) Get(key []byte) ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	v, ok := h.data.values[string(key)]
	if !ok {
		return nil, errNotFound
	}
	return bytes.Clone(v), nil
}

// GetUint64 reads a number.
func (h *handle) GetUint64(key []byte) (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	v, ok := h.data.numbers[string(key)]
	if !ok {
		return 0, errNotFound
	}
	return v, nil
}

// FirstIndex returns the index of the first entry; 0 if there is none.
func (h *handle) FirstIndex() (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.data.low, nil
}

// LastIndex returns the index of the last entry; 0 if there is none.
func (h *handle) LastIndex() (uint64, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.data.high, nil
}

// GetLog reads an entry.
func (h *handle) GetLog(index uint64, entry *raft.Log) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	e, ok := h.data.logs[index]
	if !ok {
		return raft.ErrLogNotFound
	}
	*entry = e
	return nil
}

// StoreLog writes an entry.
func (h *handle) StoreLog(entry *raft.Log) error { return h.StoreLogs([]*raft.Log{entry}) }

// StoreLogs writes entries in one transaction, as bbolt does: all entries or none.
func (h *handle) StoreLogs(entries []*raft.Log) error {
	copies := make([]raft.Log, len(entries))
	for i, e := range entries {
		copies[i] = *e
	}
	return h.write(func(d *data) {
		for _, e := range copies {
			d.logs[e.Index] = e
			if d.high = max(d.high, e.Index); d.low == 0 || e.Index < d.low {
				d.low = e.Index
			}
		}
	})
}

// DeleteRange removes entries, both ends included.
func (h *handle) DeleteRange(first, last uint64) error {
	return h.write(func(d *data) {
		maps.DeleteFunc(d.logs, func(index uint64, _ raft.Log) bool { return index >= first && index <= last })
		d.bounds()
	})
}

func (d *data) bounds() {
	d.low, d.high = 0, 0
	for index := range d.logs {
		if d.low == 0 || index < d.low {
			d.low = index
		}
		d.high = max(d.high, index)
	}
}

// Close does nothing: completed writes stay on the disk.
func (h *handle) Close() error { return nil }

// Stamp notes the time and a term.
func (h *handle) Stamp(term uint64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.data.stamped = datadir.Stamp{Time: time.Now().Round(0), Term: term}
	return nil
}

// Stamped returns what was noted last.
func (h *handle) Stamped() datadir.Stamp {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.data.stamped
}

// Remove empties the disk, unless the process is dead.
func (h *handle) Remove() error {
	if h.process.dead.Load() {
		return nil
	}
	h.disk.wipe()
	return nil
}

// --- snapshots ---

type sink struct {
	handle *handle
	saved  savedSnapshot
	body   bytes.Buffer
}

// Create begins a snapshot. The snapshot exists once its sink is closed.
func (h *handle) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configurationIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return &sink{handle: h, saved: savedSnapshot{meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixNano()), Index: index, Term: term,
		Configuration: c, ConfigurationIndex: configurationIndex,
	}}}, nil
}

// ID names the snapshot.
func (s *sink) ID() string { return s.saved.meta.ID }

// Write adds to the snapshot.
func (s *sink) Write(b []byte) (int, error) { return s.body.Write(b) }

// Cancel drops the snapshot.
func (s *sink) Cancel() error { return nil }

// Close keeps this snapshot and the one before, and drops older snapshots.
func (s *sink) Close() error {
	s.saved.body = s.body.Bytes()
	s.saved.meta.Size = int64(len(s.saved.body))
	return s.handle.write(func(d *data) {
		d.snapshots = append(slices.Clone(d.snapshots[max(0, len(d.snapshots)-1):]), s.saved)
	})
}

// RemoveSnapshots deletes all snapshots.
func (h *handle) RemoveSnapshots() error { return h.write(func(d *data) { d.snapshots = nil }) }

// List returns the snapshots, the newest first.
func (h *handle) List() ([]*raft.SnapshotMeta, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var metas []*raft.SnapshotMeta
	for _, s := range slices.Backward(h.data.snapshots) {
		meta := s.meta
		metas = append(metas, &meta)
	}
	return metas, nil
}

// Open reads a snapshot.
func (h *handle) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.data.snapshots {
		if s.meta.ID == id {
			return &s.meta, io.NopCloser(bytes.NewReader(s.body)), nil
		}
	}
	return nil, nil, errNotFound
}
