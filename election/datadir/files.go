package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/internal/hint"
)

// This file keeps a member's data in a directory. Raft is safe only if a member never forgets a vote or an entry that
// it has acknowledged. So a power loss at any point must leave either the old or the new state, and damaged files must
// stop the member instead of passing for an empty or an older state.
//
// raft.db decides whether the directory holds a member. It has the identity together with the votes and the log. It
// appears atomically and is the first file to be removed, and all others mean nothing without it. A new or removed file
// is durable only after its directory is synced, which is why syncDir follows such steps.

// Disk persists a member's identity, votes, log and snapshots. Data is durable
// when a write method returns. The error for a missing key has the text "not
// found".
type Disk interface {
	raft.LogStore
	raft.StableStore
	raft.SnapshotStore
	Close() error
	Remove() error // removes all data; call Close first

	// Stamp records the current time with the term of a holder. It does not sync, but may block on a hung disk.
	Stamp(term uint64) error
	Stamped() Stamp // what Stamp recorded last, even before a restart; zero if nothing
}

// dataDir is a Disk in one directory, which holds format, snapshots/ and
// raft.db, a bbolt database that is synced on each write.
type dataDir struct {
	*database
	*snapshots
	path string // the directory
}

const (
	fileName    = "raft.db"
	newFileName = "raft.db.new" // temporary name while the database is created
	stampName   = "held"        // its mtime says when there last was a holder, and its text in which term
)

// Open opens or creates a member's data in dir and locks it. It fails if the
// files are corrupt, or after one second if another process has them open. A
// power loss at any point leaves the files intact. A directory in a newer
// format is rejected and left untouched. Existing data also opens on a disk that
// cannot be written.
func Open(dir string, log *zap.Logger) (Disk, error) {
	if err := checkFormat(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fileName)
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = create(dir)
	case err == nil && !info.Mode().IsRegular():
		return nil, corruptError(path, errors.New("it is not a regular file"))
	case err == nil:
		err = verifyDB(path)
	}
	if err != nil {
		return nil, openError(path, err)
	}
	return open(dir, log)
}

// OpenGroup opens a member's log of a named group. begun says whether the
// member has already initialized that log. If so, a missing log is an error. If
// not, any leftovers in dir from another member or group are removed.
func OpenGroup(dir string, begun bool, log *zap.Logger) (Disk, error) {
	if err := checkFormat(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fileName)
	_, err := os.Lstat(path)
	switch {
	// A new log would let this member vote again in terms in which it has voted.
	case begun && errors.Is(err, fs.ErrNotExist):
		return nil, hint.New(path+" is missing, and with it this host's votes in a VIP group", cluster.RejoinHint)
	case !begun && err == nil:
		if err := errors.Join(os.Remove(path), syncDir(dir)); err != nil {
			return nil, openError(path, err)
		}
	}
	return Open(dir, log)
}

// open opens a directory that has a complete raft.db.
func open(dir string, log *zap.Logger) (Disk, error) {
	path := filepath.Join(dir, fileName)
	db, err := openDatabase(path)
	if err != nil {
		return nil, openError(path, err)
	}
	snapshots, err := openSnapshots(dir, log)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if err := markFormat(dir); err != nil { // a full disk must not keep this member from voting
		log.Debug("the format of the data directory is not recorded", zap.Error(err))
	}
	return &dataDir{db, snapshots, dir}, nil
}

// create creates an empty raft.db atomically. It removes any snapshots and
// timestamp: without a raft.db, they are leftovers from a former member.
func create(dir string) error {
	path := filepath.Join(dir, fileName)
	unfinished := filepath.Join(dir, newFileName)
	if err := makeDir(dir); err != nil {
		return err
	}
	if err := errors.Join(removeAuxiliaryFiles(dir), os.RemoveAll(unfinished)); err != nil {
		return err
	}
	// The database is built under another name, since a half-written raft.db would count as damaged at the next start.
	db, err := openBolt(unfinished, new(bbolt.Options))
	if err != nil {
		return err
	}
	if err := db.Close(); err != nil {
		return err
	}
	if err := os.Link(unfinished, path); err != nil && !errors.Is(err, fs.ErrExist) { // never overwrites a file
		return err
	}
	return errors.Join(os.Remove(unfinished), os.Mkdir(filepath.Join(dir, snapshotsDir), 0o700), syncDir(dir))
}

// verifyDB verifies the whole database, so that corruption is found now rather
// than during an election.
func verifyDB(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	// A running daemon may be writing the file, which would then look corrupt.
	if err := lock(file); err != nil {
		return err
	}
	err = raftio.Contain(func() error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := checkPages(data); err != nil {
			return err
		}
		return checkLog(path)
	})
	if err != nil {
		return unreadableError(path, err)
	}
	return nil
}

// checkLog validates the log entries, because Raft's decoder allocates whatever
// size an entry claims.
func checkLog(path string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		entries := tx.Bucket([]byte("logs")) // as raft-boltdb names them
		if entries == nil || tx.Bucket([]byte("conf")) == nil {
			return errors.New("it has no log")
		}
		return entries.ForEach(func(index, entry []byte) error {
			if err := raftio.CheckValue(entry); err != nil {
				return fmt.Errorf("entry %d: %w", binary.BigEndian.Uint64(index), err)
			}
			return nil
		})
	})
}

// lock takes a shared lock on file (flock(2), as bbolt does), waiting up to a
// second for a writer. Closing the file releases it.
func lock(file *os.File) error {
	for range 20 {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
	return bbolterrors.ErrTimeout
}

// Remove deletes the member's data. It deletes raft.db first, because without
// it the host is not a member, see [create].
func (d *dataDir) Remove() error {
	if err := errors.Join(os.Remove(filepath.Join(d.path, fileName)), syncDir(d.path)); err != nil {
		return err
	}
	return removeAuxiliaryFiles(d.path)
}

// removeAuxiliaryFiles removes the files that are meaningless without raft.db.
func removeAuxiliaryFiles(dir string) error {
	var err error
	for _, name := range []string{snapshotsDir, stampName, formatName} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// makeDir creates a directory and any missing parents, durably.
func makeDir(path string) error {
	parent := filepath.Dir(path)
	if _, err := os.Stat(parent); errors.Is(err, fs.ErrNotExist) {
		if err := makeDir(parent); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return syncDir(parent)
}

// syncDir makes a directory's entries durable (fsync(2)).
func syncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
