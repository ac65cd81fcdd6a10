//go:build integration

package lab

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func newDisk(t *testing.T) (*Disk, string) {
	t.Helper()
	l := newTestLab(t, Config{Hosts: 1})
	d, err := l.Hosts[0].InstallDisk("data", 8)
	if err != nil {
		t.Fatal(err)
	}
	return d, filepath.Join(l.Hosts[0].Dir, "data")
}

// putter returns a function that makes one durable change to a file. Unlike bbolt, this function
// maps no file of the disk into memory. The test's process serves the disk itself, so its garbage
// collector would wait for a page fault that waits for the collector.
// TestTheHolderMakesWayWhenItsDiskHangs shows that the database of a daemon can be on such a disk.
func putter(t *testing.T, dir string) func() error {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return func() error {
		_, err := f.WriteAt([]byte("a change"), 0)
		return errors.Join(err, f.Sync())
	}
}

func TestDiskFaultsBreakWhatTheyName(t *testing.T) {
	d, dir := newDisk(t)
	put := putter(t, dir)
	timed := func() (time.Duration, error) {
		began := time.Now()
		err := put()
		return time.Since(began), err
	}
	if _, err := timed(); err != nil {
		t.Fatalf("a disk without faults: %v", err)
	}
	d.Slow(100 * time.Millisecond)
	if took, err := timed(); err != nil || took < 200*time.Millisecond { // write and fsync
		t.Errorf("slow: a write took %v, %v; want 200 ms at least", took, err)
	}
	d.Fail()
	if _, err := timed(); !errors.Is(err, unix.EIO) {
		t.Errorf("failing: %v, want EIO", err)
	}
	d.Stop()
	if _, err := timed(); err != nil {
		t.Errorf("repaired: %v", err)
	}
}

func TestAHangingDiskHoldsWritesUntilItIsRepaired(t *testing.T) {
	d, dir := newDisk(t)
	f, err := os.Create(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, test := range []struct {
		name string
		op   func() error
	}{
		{"write", func() error { _, err := f.Write([]byte("x")); return err }},
		{"fsync", f.Sync},
	} {
		t.Run(test.name, func(t *testing.T) {
			d.Hang()
			done := make(chan error, 1)
			go func() { done <- test.op() }()
			select {
			case err := <-done:
				t.Errorf("it came back while the disk hung: %v", err)
			case <-time.After(200 * time.Millisecond):
			}
			d.Stop()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAFullDiskHasNoRoomUntilItIsEmptied(t *testing.T) {
	d, dir := newDisk(t)
	file := filepath.Join(dir, "file")
	if err := d.Fill(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, make([]byte, 1<<16), 0o600); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("writing to a full disk: %v, want ENOSPC", err)
	}
	if err := d.Empty(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, make([]byte, 1<<16), 0o600); err != nil {
		t.Error(err)
	}
}

// A lab is closed while a disk hangs and a program waits for the disk. Still nothing is left;
// newTestLab checks that.
func TestCloseRepairsAHangingDisk(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	d, err := h.InstallDisk("data", 8)
	if err != nil {
		t.Fatal(err)
	}
	d.Hang()
	if _, err := h.StartService(Service{Name: "writer", Start: []string{"/bin/sh", "-c", "echo x >data/file; sleep 1000"}}); err != nil {
		t.Fatal(err)
	}
	waits := func() (bool, error) { _, err := os.Stat(filepath.Join(h.Dir, "data", "file")); return err == nil, nil }
	if err := WaitFor(long, waits); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}

// This process serves the disk. If a child had the connection of the disk open, the disk would
// outlive this process. Then a program that waits for the disk, such as that child, could never be
// killed.
func TestNoProgramInheritsADisk(t *testing.T) {
	newDisk(t)
	open, err := exec.Command("/bin/ls", "-l", "/proc/self/fd").Output()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(open), "/dev/fuse") {
		t.Errorf("a child has open:\n%s", open)
	}
}
