package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
)

// This file classifies the errors of the data directory, and adds the hint that tells an operator what to do. One
// distinction matters for safety: after a write to a full disk the files are still intact, and the member may go on.
// After any other failure their content is unknown.

// corruptError returns the error for a corrupt file in the data directory.
func corruptError(path string, err error) error {
	return hint.New(fmt.Sprintf("%s is damaged: %v", path, err), cluster.RejoinHint)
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
	case hasErrno(err, syscall.ENOSPC), hasErrno(err, syscall.EDQUOT):
		return "free some space on that file system; vipd needs a few MiB"
	}
	return otherwise
}

// isFull reports whether a write failed for lack of space, which may be
// temporary. A failed sync does not count, because part of the data may have
// reached the disk.
func isFull(err error) bool {
	path, ok := errors.AsType[*fs.PathError](err)
	return ok && path.Op == "write" && (hasErrno(err, syscall.ENOSPC) || hasErrno(err, syscall.EDQUOT))
}

// hasErrno reports whether err wraps number or quotes its text.
func hasErrno(err error, number syscall.Errno) bool {
	return errors.Is(err, number) || strings.Contains(err.Error(), number.Error())
}
