package testkit

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
)

// Script writes a program into a folder of its own.
func Script(t testing.TB, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "script.sh")
	if err := os.WriteFile(file, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
	return file
}

// Read returns what is in a file.
func Read(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Exists says whether there is something under that path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// MemoryDir is a directory in memory if there is one, for files that need not outlive a crash. It is below
// VIPD_TEST_MEMORY if that is set.
func MemoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("VIPD_TEST_MEMORY"), "/dev/shm"), "vipd-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
