package datadir

import (
	"os"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// Each election writes a term, a vote and a log entry, so a cluster whose disks are full could not fail over. This file
// sets space aside for those writes in advance.

// reserveSize is how much disk space raft.db keeps allocated beyond its end: room for hundreds of elections.
const reserveSize = 1 << 20

// reserve preallocates blocks for raft.db, so that elections go on after another program has filled the file
// system. It changes neither the size nor the content of the file. This is best effort: some file systems cannot
// preallocate, and copy-on-write ones need new blocks anyway.
type reserve struct {
	file      *os.File // a second descriptor of raft.db, used only to allocate
	allocated int64    // up to this offset, blocks have been allocated
}

// refill restores the reserve after the file has grown. Calls must not overlap.
func (r *reserve) refill() {
	info, err := r.file.Stat()
	if err != nil {
		return
	}
	if want := info.Size() + reserveSize; want > r.allocated && unix.Fallocate(int(r.file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, want) == nil {
		r.allocated = want
	}
}

// StoreLogs appends entries to the log, and then refills the reserve. Raft calls it from one goroutine.
func (d *dataDir) StoreLogs(logs []*raft.Log) error {
	err := d.BoltStore.StoreLogs(logs)
	if err == nil {
		d.reserve.refill()
	}
	return err
}

// Close closes the database.
func (d *dataDir) Close() error {
	_ = d.reserve.file.Close() // nothing was written through it
	return d.BoltStore.Close()
}
