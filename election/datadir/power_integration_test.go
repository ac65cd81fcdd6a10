//go:build integration

package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

func TestADataDirectoryThatCannotBeUsedSaysWhy(t *testing.T) {
	for name, test := range map[string]struct {
		make func(dir string) error
		want string
	}{
		"raft.db is a directory": {func(dir string) error { return os.Mkdir(filepath.Join(dir, fileName), 0o700) }, "raft.db is damaged: it is not a regular file"},
		"raft.db is empty":       {func(dir string) error { return os.WriteFile(filepath.Join(dir, fileName), nil, 0o600) }, "raft.db is damaged: it is empty"},
		"raft.db is a text": {func(dir string) error {
			return os.WriteFile(filepath.Join(dir, fileName), bytes.Repeat([]byte("no"), 9000), 0o600)
		}, "raft.db is damaged: "},
		"snapshots is a file": {func(dir string) error {
			d, err := Open(dir, zap.NewNop())
			path := filepath.Join(dir, snapshotsDir)
			return errors.Join(err, d.Close(), os.Remove(path), os.WriteFile(path, nil, 0o600))
		}, "snapshots: not a directory"},
		"the file system is full":      {func(dir string) error { return tmpfs(dir, 0, "size=4k") }, "no space left on device"},
		"the file system is read-only": {func(dir string) error { return tmpfs(dir, unix.MS_RDONLY, "") }, "read-only file system"},
	} {
		t.Run(name, func(t *testing.T) {
			runtime.LockOSThread() // the thread and its mounts end with the test
			dir := t.TempDir()
			defer func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }() // if there is a mount
			if err := test.make(dir); err != nil {
				t.Fatal(err)
			}
			_, err := Open(dir, zap.NewNop())
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v", err)
			}
			if hint.Of(err) == "" {
				t.Errorf("%v has no hint", err)
			}
		})
	}
}

// tmpfs mounts a file system on dir that only this thread sees.
func tmpfs(dir string, flags uintptr, options string) error {
	if err := unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("a mount namespace: %w (run the tests as root: sudo make test)", err)
	}
	return errors.Join(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""), unix.Mount("tmpfs", dir, "tmpfs", flags, options))
}

func TestTheLogGrowsOnAFullFileSystem(t *testing.T) {
	runtime.LockOSThread() // the thread and its mounts end with the test
	dir := t.TempDir()
	if err := tmpfs(dir, 0, "size=4m"); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }()
	d, err := Open(dir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 4<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("filling the file system: %v", err)
	}
	for i := range uint64(500) {
		if err := d.StoreLogs([]*raft.Log{{Index: i + 1, Term: 1, Data: make([]byte, 300)}}); err != nil {
			t.Fatalf("entry %d: %v", i+1, err)
		}
	}
}
