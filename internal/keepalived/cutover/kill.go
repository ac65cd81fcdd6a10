package cutover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Kill ends keepalived's own processes, since a stop would remove the VIPs and run its notify scripts. It freezes them
// first: one that saw its parent die would stop in that way, and the parent would replace a worker. If confirm then
// returns an error, keepalived goes on instead.
func (k Keepalived) Kill(confirm func() error) error {
	parent, runs := readProcess(k.PID)
	if !runs || !isKeepalived(parent) {
		return confirm()
	}
	frozen := signal(syscall.SIGSTOP, k.PID)
	all, err := processes()
	k.Workers = workersOf(parent, all)
	err = errors.Join(frozen, err, signal(syscall.SIGSTOP, k.Workers...))
	if err == nil {
		err = confirm()
	}
	if err != nil {
		return errors.Join(err, k.Thaw())
	}
	if err := signal(syscall.SIGKILL, k.Processes()...); err != nil {
		return err
	}
	return awaitEnd(k.Processes())
}

// Thaw lets a keepalived go on that an interrupted [Keepalived.Kill] has left frozen.
func (k Keepalived) Thaw() error { return signal(syscall.SIGCONT, k.Processes()...) }

// Processes returns the workers, and then their parent.
func (k Keepalived) Processes() []int {
	if k.PID == 0 {
		return nil
	}
	return append(slices.Clone(k.Workers), k.PID)
}

func signal(s syscall.Signal, pids ...int) error {
	for _, pid := range pids {
		err := syscall.Kill(pid, s)
		if err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("signal process %d of keepalived: %w", pid, err)
		}
	}
	return nil
}

func awaitEnd(pids []int) error {
	limit := time.Now().Add(10 * time.Second)
	for _, pid := range pids {
		for isRunning(pid) {
			if time.Now().After(limit) {
				return hint.New(fmt.Sprintf("process %d of keepalived does not end", pid), "`dmesg` may say where it hangs")
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	return nil
}

// isRunning is true until the process has closed its sockets, which is later than the loss of its executable.
func isRunning(pid int) bool {
	stat := process{pid: pid}.read("stat")
	return stat != "" && !strings.HasPrefix(stat[strings.LastIndexByte(stat, ')')+1:], " Z")
}

// RemovePIDFiles removes those of the killed processes from dir, which is /run. Once their numbers are used again,
// they could keep keepalived from starting.
func (k Keepalived) RemovePIDFiles(dir string) (err error) {
	for _, pattern := range []string{"keepalived*.pid", "vrrp*.pid", "checkers*.pid", "bfd*.pid", "keepalived/*.pid"} {
		names, _ := filepath.Glob(filepath.Join(dir, pattern)) // the patterns are valid
		for _, name := range names {
			text, _ := os.ReadFile(name) // systemd may have removed it
			if pid, _ := strconv.Atoi(strings.TrimSpace(string(text))); slices.Contains(k.Processes(), pid) {
				err = errors.Join(err, os.RemoveAll(name))
			}
		}
	}
	return err
}
