//go:build integration

package server_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/vipd/vipd/internal/store/server"
)

// An operator makes tokens as root, and the server need not be root.
func TestATokenCompletesAFolderThatWasLeftHalfMade(t *testing.T) {
	const owner = 7
	dir := t.TempDir()
	if err := errors.Join(os.MkdirAll(filepath.Join(dir, "clusters", "a"), 0o700), os.Chown(dir, owner, owner)); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Directory(dir).Admit("a"); err != nil {
		t.Fatal(err)
	}
	if err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if file, ok := info.Sys().(*syscall.Stat_t); !ok || file.Uid != owner {
			t.Errorf("%s belongs to another user", path)
		}
		return err
	}); err != nil {
		t.Error(err)
	}
}
