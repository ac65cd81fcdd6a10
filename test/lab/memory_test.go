//go:build integration

package lab

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// majorFaults returns how often a process has waited for the disk to read its own code or data, see
// majflt in proc_pid_stat(5).
func majorFaults(t *testing.T, pid int) int {
	t.Helper()
	n, err := strconv.Atoi(StatFields(strconv.Itoa(pid))[9])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestAnEvictedDaemonReadsItsCodeAgainAndAgain(t *testing.T) {
	l := newTestLab(t, Config{Hosts: 1})
	d, err := l.Hosts[0].StartVipd(VipdConfig{Binary: vipdOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	repair, err := d.EvictCode(5 * time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	daemon := control.NewClient(filepath.Join(l.Hosts[0].Dir, "vipd.sock"), "")
	// After a single eviction, the daemon would soon have read all the code that it runs.
	for round := range 100 {
		before := majorFaults(t, d.PID())
		err := WaitFor(long, func() (bool, error) {
			_, err := control.GetLogLevel.Call(t.Context(), daemon)
			return majorFaults(t, d.PID()) > before, err
		})
		if err != nil {
			t.Errorf("round %d: %v", round, err)
			break
		}
	}
	if err := repair(); err != nil {
		t.Error(err)
	}
}
