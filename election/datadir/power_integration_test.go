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

// usedDir returns a file system that only this thread sees, with a data directory that has an entry and a snapshot.
func usedDir(t *testing.T, options string) string {
	t.Helper()
	runtime.LockOSThread() // the thread and its mounts end with the test
	dir := t.TempDir()
	if err := tmpfs(dir, 0, options); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	s := mustOpen(t, dir)
	if err := errors.Join(s.StoreLog(&raft.Log{Index: 1, Term: 1}), takeSnapshot(s, 1), s.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantData(t *testing.T, s *Store) {
	t.Helper()
	list, err := s.List()
	if err = errors.Join(err, s.GetLog(1, new(raft.Log))); err != nil || len(list) != 1 {
		t.Fatalf("%d snapshots: %v", len(list), err)
	}
}

func TestDataOpensOnAReadOnlyFileSystemAndIsWrittenAfterARemount(t *testing.T) {
	dir := usedDir(t, "")
	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	s := mustOpen(t, dir)
	if err := s.Set([]byte("a"), []byte("b")); !errors.Is(err, unix.EROFS) || !strings.Contains(err.Error(), dir) {
		t.Errorf("a write returns %v", err)
	}
	wantData(t, s)
	if err := errors.Join(unix.Mount("", dir, "", unix.MS_REMOUNT, ""), s.Set([]byte("a"), []byte("b"))); err != nil {
		t.Error(err)
	}
	wantData(t, s)
}

func TestDataOpensAndIsWrittenWithoutInodes(t *testing.T) {
	dir := usedDir(t, "nr_inodes=32")
	for i := 0; os.WriteFile(filepath.Join(dir, fmt.Sprint("filler", i)), nil, 0o600) == nil; i++ {
	}
	s := mustOpen(t, dir)
	if err := takeSnapshot(s, 2); err == nil {
		t.Error("a snapshot needs no inode")
	}
	wantData(t, s)
	if err := s.StoreLog(&raft.Log{Index: 2, Term: 1}); err != nil {
		t.Error(err)
	}
}

func TestAFullFileSystemHasNoRoomBeforeAWriteFailsAndKeepsNoRemains(t *testing.T) {
	dir := usedDir(t, "size=4m")
	s := mustOpen(t, dir)
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 4<<20), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("filling the file system: %v", err)
	}
	err := takeSnapshot(s, 2)
	if left, _ := os.ReadDir(filepath.Join(dir, snapshotsDir)); err == nil || len(left) != 1 {
		t.Errorf("a snapshot returns %v, and leaves %v", err, left)
	}
	index := uint64(2)
	for ; s.CheckRoom() == nil; index++ {
		if err := s.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 10<<10)}); err != nil {
			t.Fatalf("entry %d: %v", index, err)
		}
	}
	if index < 30 {
		t.Errorf("there is no room after %d entries", index)
	}
	if err := errors.Join(os.Remove(filler), s.CheckRoom()); err != nil {
		t.Error(err)
	}
}
