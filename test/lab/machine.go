package lab

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SignalAll sends a signal to every process on the host.
func (h *Host) SignalAll(sig unix.Signal) error {
	pids, err := h.pids()
	if err != nil {
		return fmt.Errorf("signal all processes of %s: %w", h.Name, err)
	}
	for _, pid := range pids {
		_ = unix.Kill(pid, sig) // the process may be gone already
	}
	return nil
}

// pids lists the processes of the host, without the lab's own process.
func (h *Host) pids() ([]int, error) {
	out, err := exec.Command("ip", "netns", "pids", h.ns.name).Output()
	var pids []int
	for field := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(field); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// LinkDown takes eth0 down, as `ip link set eth0 down` does. The host notices.
func (h *Host) LinkDown() error { return h.IP("link set eth0 down") }

// LinkUp takes eth0 up again, and restores the routes that were lost with the link.
func (h *Host) LinkUp() error {
	lines := []string{"link set eth0 up"}
	for _, line := range h.lab.routes(h) {
		lines = append(lines, strings.Replace(line, "route add", "route replace", 1))
	}
	return h.IP(lines...)
}

// AddAddress binds the floating address to a link, as an operator might.
func (h *Host) AddAddress(link string) error {
	return h.IP("addr replace " + h.lab.Floating.String() + "/32 dev " + link)
}

// DeleteAddress removes the floating address from a link, as an operator might. It reports whether
// the address was there.
func (h *Host) DeleteAddress(link string) bool {
	return h.IP("addr del "+h.lab.Floating.String()+"/32 dev "+link) == nil
}

// DetachGate removes all tcx programs from one side of eth0, "ingress" or "egress", as `bpftool net
// detach` does.
func (h *Host) DetachGate(side string) error {
	return h.ns.within(func() error {
		eth0, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		kind := map[string]uint32{"ingress": unix.BPF_TCX_INGRESS, "egress": unix.BPF_TCX_EGRESS}[side]
		// The fields of union bpf_attr for BPF_PROG_DETACH: the link, no program, the side, and
		// "the first program".
		attr := [8]uint32{uint32(eth0.Index), 0, kind, unix.BPF_F_BEFORE}
		for {
			_, _, errno := unix.Syscall(unix.SYS_BPF, unix.BPF_PROG_DETACH, uintptr(unsafe.Pointer(&attr)), unsafe.Sizeof(attr))
			switch errno {
			case 0:
			case unix.ENOENT:
				return nil
			default:
				return fmt.Errorf("detach the %s programs of %s: %w", side, h.Name, errno)
			}
		}
	})
}

// ExhaustFiles keeps the daemon from opening more files or connections than it has, until repair is
// called or the daemon restarts.
func (d *Daemon) ExhaustFiles() (repair func() error, err error) {
	return d.limit(unix.RLIMIT_NOFILE, func(pid int) (uint64, error) {
		free := uint64(0)
		for isOpen(pid, free) {
			free++
		}
		return free, nil
	})
}

func isOpen(pid int, fd uint64) bool {
	_, err := os.Lstat(fmt.Sprintf("/proc/%d/fd/%d", pid, fd))
	return err == nil
}

// ExhaustMemory keeps the kernel from giving the daemon more memory than it has, until repair is
// called or the daemon restarts.
func (d *Daemon) ExhaustMemory() (repair func() error, err error) {
	return d.limit(unix.RLIMIT_DATA, func(pid int) (uint64, error) {
		text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
		if err != nil {
			return 0, err
		}
		found := regexp.MustCompile(`VmData:\s*(\d+) kB`).FindSubmatch(text)
		if found == nil {
			return 0, errors.New("/proc says nothing about its memory")
		}
		kibibytes, err := strconv.ParseUint(string(found[1]), 10, 64)
		return kibibytes << 10, err
	})
}

// limit lowers a limit of the running process to the present use.
func (d *Daemon) limit(resource int, used func(pid int) (uint64, error)) (repair func() error, err error) {
	pid := d.PID()
	if pid == 0 {
		return func() error { return nil }, nil
	}
	var before unix.Rlimit
	now, err := used(pid)
	if err == nil {
		err = unix.Prlimit(pid, resource, nil, &before)
	}
	if err == nil {
		err = unix.Prlimit(pid, resource, &unix.Rlimit{Cur: now, Max: before.Max}, nil)
	}
	if err != nil && !d.died(pid) {
		return nil, fmt.Errorf("limit %s on %s: %w", d.service.Name, d.host.Name, err)
	}
	return func() error {
		if err := unix.Prlimit(pid, resource, &before, nil); err != nil && !d.died(pid) {
			return fmt.Errorf("give %s on %s its limits back: %w", d.service.Name, d.host.Name, err)
		}
		return nil
	}, nil
}

// died reports whether the daemon with this pid has ended, even if its parent has not waited for it
// yet.
func (d *Daemon) died(pid int) bool {
	stat := StatFields(strconv.Itoa(pid))
	return d.PID() != pid || len(stat) == 0 || stat[0] == "Z"
}

// StatFields returns what /proc says of a process (proc_pid_stat(5)), from the third field on, the
// state; nothing if the process has ended. The second field, the name, may contain blanks.
func StatFields(pid string) []string {
	text, err := os.ReadFile(filepath.Join("/proc", pid, "stat"))
	if err != nil {
		return nil
	}
	return strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
}

// Starve runs busy loops at normal priority until repair is called. All hosts share the processors of
// the machine. A launcher puts the loops into a control group, see [Cgroup.Launcher].
func (l *Lab) Starve(loops int, launcher ...string) (repair func() error, err error) {
	var running []*exec.Cmd
	repair = func() error {
		for _, cmd := range running {
			_ = cmd.Process.Kill()
			_ = cmd.Wait() // the error only says that the loop was killed
		}
		return nil
	}
	for range loops {
		args := slices.Concat(launcher, []string{"/bin/sh", "-c", "while :; do :; done"})
		cmd := exec.Command(args[0], args[1:]...)
		if err := l.wires.ns.start(cmd); err != nil {
			return nil, errors.Join(fmt.Errorf("start a busy loop: %w", err), repair())
		}
		running = append(running, cmd)
	}
	return repair, nil
}
