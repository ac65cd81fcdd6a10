//go:build integration

package lab

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

// majorFaults returns how often a process has waited for the disk to read its own code or data, see
// majflt in proc_pid_stat(5).
func majorFaults(t *testing.T, pid int) int {
	t.Helper()
	text := testkit.Read(t, filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	_, rest, _ := strings.Cut(text, ") ")
	n, err := strconv.Atoi(strings.Fields(rest)[9])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// memoryGroups lists the control groups for memory that a lab has made.
func memoryGroups(t *testing.T, prefix string) (found []string) {
	t.Helper()
	at := filepath.Join(os.TempDir(), "groups-of-"+prefix) // not t.TempDir, whose end removes all that is below
	root, err := findMemoryGroups(at)
	if err != nil {
		t.Fatal(err)
	}
	_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error { // other groups come and go
		if strings.HasPrefix(filepath.Base(path), prefix) {
			found = append(found, path)
		}
		return nil
	})
	if root == at {
		err = errors.Join(unix.Unmount(at, unix.MNT_DETACH), os.Remove(at))
	}
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestAThrottledDaemonReadsItsCodeAgainAndAgain(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 1})
	d, err := l.Hosts[0].StartVipd(VipdConfig{Binary: vipdOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	groups := filepath.Join("/proc", strconv.Itoa(d.PID()), "cgroup")
	home, before := testkit.Read(t, groups), majorFaults(t, d.PID())
	repair, err := d.ThrottleMemory(1)
	if err != nil {
		t.Fatal(err)
	}
	// If no page was taken away again, 256 faults at most would fill a mebibyte.
	if err := WaitFor(long, func() (bool, error) { return majorFaults(t, d.PID()) > before+300, nil }); err != nil {
		t.Errorf("%d major faults before, %d now", before, majorFaults(t, d.PID()))
	}
	if err := repair(); err != nil {
		t.Error(err)
	}
	if now := testkit.Read(t, groups); now != home {
		t.Errorf("the daemon was in the control groups\n%s\nand is now in\n%s", home, now)
	}
}
