package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"runtime/debug"
	"strings"
	"syscall"

	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
)

// This file classifies the errors of the data directory, and adds the hint that tells an operator what to do.

// errUnreadable is the error of a read that the disk has not answered. bbolt reads through a mapping, where that is a
// SIGBUS.
var errUnreadable = fmt.Errorf("read: %w", syscall.EIO)

// containFault runs f, and turns a fault on mapped memory into [errUnreadable]. Any other panic goes on.
func containFault(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		p := recover()
		if _, isFault := p.(interface{ Addr() uintptr }); isFault {
			err = errUnreadable
		} else if p != nil {
			panic(p)
		}
	}()
	return f()
}

// corruptError returns the error for a corrupt file in the data directory.
func corruptError(path string, err error) error {
	return hint.New(fmt.Sprintf("%s is damaged: %v", path, err), cluster.RejoinHint)
}

// unreadableError returns the error for a file that could not be verified. If the disk or the process is at fault, the
// file may be intact, and the operator must not be told to delete it.
func unreadableError(path string, err error) error {
	if isDiskError(err) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return openError(path, err)
	}
	return corruptError(path, err)
}

// openError returns the error for a data directory that can't be opened, with a hint.
func openError(path string, err error) error {
	if hint.Of(err) != "" {
		return err
	}
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return hint.New(path+" is in use by another process", "is vipd running already? see `systemctl status vipd`")
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("data directory: open %s: %w", path, err)
	}
	return hint.New(fmt.Sprintf("data directory: open %s: %v", path, err),
		WayOut(err, "data_dir must be a directory of its own on a local disk; see `dmesg` for errors of the disk"))
}

// WayOut returns the hint for a read-only or full file system. For any other
// error it returns its second argument. It also matches the error's text,
// because the stores do not always wrap the errno.
func WayOut(err error, otherwise string) string {
	switch {
	case hasErrno(err, syscall.EROFS):
		return "the file system has become read-only: see `dmesg`; repair it, or move data_dir elsewhere"
	case isFull(err):
		return "free some space on that file system; vipd needs a few MiB"
	}
	return otherwise
}

// Remedy returns the hint for a write that has failed.
func Remedy(err error) string {
	return cmp.Or(hint.Of(err), WayOut(err, "see `dmesg` for errors of the disk"))
}

// isFull reports whether an operation has failed for lack of space or inodes.
func isFull(err error) bool { return hasErrno(err, syscall.ENOSPC) || hasErrno(err, syscall.EDQUOT) }

// isDiskError reports whether an operation has failed because the disk is full, read-only or faulty.
func isDiskError(err error) bool {
	return isFull(err) || hasErrno(err, syscall.EROFS) || hasErrno(err, syscall.EIO)
}

// hasErrno reports whether err wraps number or quotes its text.
func hasErrno(err error, number syscall.Errno) bool {
	return errors.Is(err, number) || strings.Contains(err.Error(), number.Error())
}
