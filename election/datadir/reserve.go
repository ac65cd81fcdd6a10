package datadir

import (
	"encoding/binary"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Each election writes a term, a vote and a log entry, so a cluster whose disks are full could not fail over. This file
// sets space aside for those writes in advance.

const (
	// reserveSize is how much disk space raft.db keeps allocated beyond its end. A change of holder logs up to 30 KiB,
	// so it lasts for some 30 of them.
	reserveSize = 1 << 20
	// leastRoom is how much of it a host must have left to be worth a change of holder.
	leastRoom = 256 << 10
)

// reserve preallocates blocks for raft.db, so that elections go on after another program has filled the file
// system. It changes neither the size nor the content of the file. This is best effort: some file systems cannot
// preallocate, and copy-on-write ones need new blocks anyway. Calls of its methods must not overlap.
type reserve struct {
	file      *os.File
	allocated int64 // up to this offset, blocks have been allocated
}

// refill restores the reserve after the file has grown.
func (r *reserve) refill() {
	if info, err := r.file.Stat(); err == nil {
		_ = r.allocate(info.Size() + reserveSize) // the next write tries again
	}
}

// allocate makes sure that the file has blocks up to an offset.
func (r *reserve) allocate(end int64) error {
	if end <= r.allocated {
		return nil
	}
	if err := unix.Fallocate(int(r.file.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, end); err != nil {
		return err
	}
	r.allocated = end
	return nil
}

// CheckRoom returns an error if the file system is full and the reserve is nearly used up. A small write still succeeds
// then, but the entries of a new holder would not.
func (d *database) CheckRoom() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	if d.file == nil {
		return nil // each write fails anyway
	}
	// Both meta pages have the number of pages in use, and one commit's difference does not matter.
	pages := int64(binary.NativeEndian.Uint64(d.metas[pageHead+metaEnd:])) //nolint:gosec // checkPages has seen it
	err := d.reserve.allocate(pages*int64(os.Getpagesize()) + leastRoom)
	if err != nil && isFull(err) {
		return &fs.PathError{Op: "extend", Path: d.path, Err: err}
	}
	return nil
}
