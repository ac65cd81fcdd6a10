package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/election/raftio"
)

// This file makes it safe to write to raft.db again after a write has failed.
//
// bbolt commits in two steps, and syncs after each: it writes pages that are not in use, and then one of the two meta
// pages at the start of the file, which refers to them. A failure of the first step changes nothing. But after a failed
// sync of the second, Linux shows a meta page that the disk may lack, and never writes it again. bbolt would believe that
// page, and overwrite the pages that the disk's meta page still refers to. So after any failure, the meta pages as bbolt
// has seen them are written and synced before anything else. The failed commit may take effect that way.

// database is raft.db, which has the log, and all values by key. It can be opened on a disk that cannot be written.
type database struct {
	path string

	opening sync.RWMutex // guards bolt; locked only while the file is opened
	bolt    *boltdb.BoltStore

	writing sync.Mutex // serializes the writes, and guards the fields below
	closed  bool
	file    *os.File // a second descriptor, beside bbolt's; nil while bolt is read-only
	metas   []byte   // the meta pages, mapped from file and locked in memory
	doubted []byte   // a copy of metas after a failed write or the opening, until it is on the disk
	damage  error    // a panic of bbolt, after which nothing is written any more
	reserve reserve
}

// openDatabase opens an existing database. If the disk cannot be written, it opens the file for reading, and each write
// tries again.
func openDatabase(path string) (*database, error) {
	d := &database{path: path}
	err := d.openForWriting()
	if err != nil && (d.bolt == nil || !isDiskError(err)) {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// openForWriting opens the file for writing. If that fails, it leaves the file open for reading if it can.
func (d *database) openForWriting() error {
	err := checkWritable(d.path)
	if err != nil && d.bolt != nil { // readers do not wait for a disk that still fails
		return err
	}
	d.opening.Lock()
	defer d.opening.Unlock()
	_ = d.release() // nothing was written, and the shared lock has to go first
	if err == nil {
		err = d.acquire()
	}
	if err != nil {
		_ = d.release()
		d.bolt, _ = openBolt(d.path, &bbolt.Options{ReadOnly: true}) // err says enough
	}
	return err
}

// acquire opens all that a write needs.
func (d *database) acquire() (err error) {
	if d.bolt, err = openBolt(d.path, withoutCommit()); err != nil {
		return err
	}
	if d.file, err = os.OpenFile(d.path, os.O_RDWR, 0); err != nil {
		return err
	}
	if d.metas, err = unix.Mmap(int(d.file.Fd()), 0, metasSize(), unix.PROT_READ, unix.MAP_SHARED); err != nil {
		return err
	}
	// Linux could otherwise drop a meta page that the disk lacks or cannot return, and bbolt reads these under its locks.
	_ = unix.Mlock(d.metas)          // RLIMIT_MEMLOCK may forbid it
	d.doubted = bytes.Clone(d.metas) // the last write of an earlier process may have failed
	d.reserve = reserve{file: d.file}
	d.reserve.refill()
	return nil
}

// release closes whatever is open.
func (d *database) release() (err error) {
	if d.metas != nil {
		err = unix.Munmap(d.metas)
	}
	if d.file != nil {
		err = errors.Join(err, d.file.Close())
	}
	if d.bolt != nil {
		err = errors.Join(err, d.bolt.Close())
	}
	d.metas = nil
	d.file = nil
	d.bolt = nil
	return err
}

// Close closes the database.
func (d *database) Close() error {
	d.writing.Lock()
	defer d.writing.Unlock()
	d.opening.Lock()
	defer d.opening.Unlock()
	d.closed = true
	return d.release()
}

// openBolt opens a database, or creates it unless it is only to be read. It waits for a second if another process has locked it,
// and turns a panic of bbolt into an error.
func openBolt(path string, options *bbolt.Options) (db *boltdb.BoltStore, err error) {
	options.Timeout = time.Second
	err = raftio.Contain(func() error {
		return containFault(func() error {
			db, err = boltdb.New(boltdb.Options{Path: path, BoltOptions: options})
			return err
		})
	})
	return db, err
}

// withoutCommit returns the options that open an existing database for writing without a flush, which would outlast the
// lease in `vipd restart`. raft-boltdb commits to create its buckets, unless the options say read-only once bbolt has
// opened the file. bbolt has read them by then.
func withoutCommit() *bbolt.Options {
	options := new(bbolt.Options)
	options.OpenFile = func(path string, flag int, mode os.FileMode) (*os.File, error) {
		options.ReadOnly = true
		return os.OpenFile(path, flag, mode)
	}
	return options
}

func metasSize() int { return 2 * os.Getpagesize() }

// checkWritable returns an error unless a file can be opened for writing.
func checkWritable(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return file.Close()
}

// writeMetas writes the meta pages and syncs them. A power loss meanwhile spares the older one, which does not change.
func writeMetas(file *os.File, metas []byte) error {
	if _, err := file.WriteAt(metas, 0); err != nil {
		return err
	}
	return file.Sync()
}

// update runs one commit, and then refills the reserve. Its error names the file.
func (d *database) update(commit func() error) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	err := d.prepare()
	if err == nil {
		err = d.try(commit)
	}
	if err == nil {
		d.reserve.refill()
		return nil
	}
	if _, named := errors.AsType[*fs.PathError](err); named || d.damage != nil {
		return err
	}
	return &fs.PathError{Op: "write", Path: d.path, Err: err}
}

// prepare does what must precede the next commit.
func (d *database) prepare() error {
	switch {
	case d.closed:
		return fs.ErrClosed
	case d.damage != nil:
		return d.damage
	case d.file == nil:
		if err := d.openForWriting(); err != nil {
			return err
		}
	case d.doubted == nil:
		return nil
	}
	if err := writeMetas(d.file, d.doubted); err != nil {
		return err
	}
	d.doubted = nil
	return nil
}

// try runs a commit, and notes what a failure leaves in doubt.
func (d *database) try(commit func() error) (err error) {
	panicked := raftio.Contain(func() error {
		err = containFault(commit)
		if err != nil {
			d.doubted = bytes.Clone(d.metas)
		}
		return nil
	})
	if panicked != nil {
		d.damage = corruptError(d.path, panicked)
		return d.damage
	}
	return err
}

// view runs one read. It fails with [errUnreadable] if the disk does not return the data.
func (d *database) view(read func() error) error {
	d.opening.RLock()
	defer d.opening.RUnlock()
	err := errUnreadable
	if d.bolt != nil {
		err = containFault(read)
	}
	if errors.Is(err, errUnreadable) {
		return fmt.Errorf("%s: %w", d.path, err)
	}
	return err
}

// Set writes a value.
func (d *database) Set(key, value []byte) error {
	return d.update(func() error { return d.bolt.Set(key, value) })
}

// SetUint64 writes a number.
func (d *database) SetUint64(key []byte, value uint64) error {
	return d.update(func() error { return d.bolt.SetUint64(key, value) })
}

// StoreLogs appends entries to the log.
func (d *database) StoreLogs(logs []*raft.Log) error {
	return d.update(func() error { return d.bolt.StoreLogs(logs) })
}

// StoreLog appends one entry to the log.
func (d *database) StoreLog(log *raft.Log) error { return d.StoreLogs([]*raft.Log{log}) }

// DeleteRange removes entries of the log.
func (d *database) DeleteRange(first, last uint64) error {
	return d.update(func() error { return d.bolt.DeleteRange(first, last) })
}

// Get reads a value.
func (d *database) Get(key []byte) (value []byte, err error) {
	err = d.view(func() error {
		value, err = d.bolt.Get(key)
		return err
	})
	return value, err
}

// GetUint64 reads a number.
func (d *database) GetUint64(key []byte) (value uint64, err error) {
	err = d.view(func() error {
		value, err = d.bolt.GetUint64(key)
		return err
	})
	return value, err
}

// FirstIndex returns the index of the first entry, or 0.
func (d *database) FirstIndex() (index uint64, err error) {
	err = d.view(func() error {
		index, err = d.bolt.FirstIndex()
		return err
	})
	return index, err
}

// LastIndex returns the index of the last entry, or 0.
func (d *database) LastIndex() (index uint64, err error) {
	err = d.view(func() error {
		index, err = d.bolt.LastIndex()
		return err
	})
	return index, err
}

// GetLog reads an entry.
func (d *database) GetLog(index uint64, entry *raft.Log) error {
	return d.view(func() error { return d.bolt.GetLog(index, entry) })
}
