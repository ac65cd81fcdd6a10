package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// CPU weights, see CPUWeight in systemd.resource-control(5).
const (
	DefaultWeight = 100  // of a unit that sets none
	UnitWeight    = 1000 // of deploy/vipd.service
)

// unified is where control groups of version 2 are, and below which version 1 has a directory for each controller.
const unified = "/sys/fs/cgroup"

// quotaPeriod is the kernel's default period of a CPU quota, in microseconds.
const quotaPeriod = 100_000

// Cgroup is a control group for CPU time and memory, in version 1 or 2. It has either processes or further groups, as
// version 2 demands. The lab's reaper removes it.
type Cgroup struct {
	cpu, memory string // the directories; in version 2 they are the same
}

// NewCgroup makes a control group with the default weight. It is below the groups of this process, whose limits stay in
// force. In version 2 it is below the nearest of their parents that hands out both CPU time and memory.
func (l *Lab) NewCgroup(name string) (*Cgroup, error) {
	parent, err := ownCgroup()
	if err != nil {
		return nil, err
	}
	return parent.mkdir(l.prefix + "-" + name)
}

// ownCgroup returns the group below which a lab makes its groups.
func ownCgroup() (*Cgroup, error) {
	if !lists(filepath.Join(unified, "cgroup.controllers"), "memory") {
		cpu, cpuErr := groupOf(os.Getpid(), filepath.Join(unified, "cpu"), "cpu")
		memory, memoryErr := groupOf(os.Getpid(), filepath.Join(unified, "memory"), "memory")
		return &Cgroup{cpu: cpu, memory: memory}, errors.Join(cpuErr, memoryErr)
	}
	home, err := groupOf(os.Getpid(), unified, "")
	if err != nil {
		return nil, err
	}
	for dir := home; strings.HasPrefix(dir, unified); dir = filepath.Dir(dir) {
		offered := filepath.Join(dir, "cgroup.subtree_control")
		if lists(offered, "cpu") && lists(offered, "memory") {
			return &Cgroup{cpu: dir, memory: dir}, nil
		}
	}
	return nil, hint.New("no control group above this process hands out both CPU time and memory",
		"run the test with `systemd-run --scope -p CPUWeight=100 -p MemoryAccounting=yes`")
}

// lists reports whether a file of a control group names a controller.
func lists(file, controller string) bool {
	text, _ := os.ReadFile(file) // no file: no such controllers
	return slices.Contains(strings.Fields(string(text)), controller)
}

// groupOf returns the directory of the group in which a process is. Version 2 has the controller "".
func groupOf(pid int, root, controller string) (string, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if slices.Contains(strings.Split(fields[1], ","), controller) {
			return filepath.Join(root, fields[2]), nil
		}
	}
	return "", errors.Join(err, fmt.Errorf("process %d is in no control group below %s", pid, root))
}

func (g *Cgroup) isUnified() bool { return g.cpu == g.memory }

func (g *Cgroup) mkdir(name string) (*Cgroup, error) {
	child := &Cgroup{cpu: filepath.Join(g.cpu, name), memory: filepath.Join(g.memory, name)}
	err := os.Mkdir(child.cpu, 0o755)
	if err == nil && !child.isUnified() {
		err = os.Mkdir(child.memory, 0o755)
	}
	if err != nil {
		return nil, fmt.Errorf("make a control group: %w", err)
	}
	return child, nil
}

// setControl writes a file of a group. It does not use package os, which takes EAGAIN as a reason to wait, here for ever.
func setControl(dir, file, value string) error {
	path := filepath.Join(dir, file)
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)
	for {
		_, err := unix.Write(fd, []byte(value))
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) { // any signal interrupts a reclaim
			return &os.PathError{Op: "write", Path: path, Err: err}
		}
	}
}

// Child makes a group below this one. Children that all want the CPU get it in the ratio of their weights.
func (g *Cgroup) Child(name string, weight int) (*Cgroup, error) {
	if g.isUnified() {
		if err := setControl(g.cpu, "cgroup.subtree_control", "+cpu +memory"); err != nil {
			return nil, err
		}
	}
	child, err := g.mkdir(name)
	if err != nil {
		return nil, err
	}
	if g.isUnified() {
		return child, setControl(child.cpu, "cpu.weight", strconv.Itoa(weight))
	}
	const defaultShares = 1024
	return child, setControl(child.cpu, "cpu.shares", strconv.Itoa(weight*defaultShares/DefaultWeight))
}

// Launcher returns the start of a command line that runs a program in the group. The program keeps the process ID.
func (g *Cgroup) Launcher() []string {
	const enter = `echo $$ >"$1/cgroup.procs" && echo $$ >"$2/cgroup.procs" && shift 2 && exec "$@"`
	return []string{"/bin/sh", "-c", enter, "launcher", g.cpu, g.memory}
}

// LimitCPU gives the group and its children together a quota, in percent of a core, until repair is called.
func (g *Cgroup) LimitCPU(percent int) (repair func() error, err error) {
	file := "cpu.cfs_quota_us"
	unlimited := "-1"
	if g.isUnified() {
		file = "cpu.max"
		unlimited = "max"
	}
	repair = func() error { return setControl(g.cpu, file, unlimited) }
	return repair, setControl(g.cpu, file, strconv.Itoa(quotaPeriod*percent/100))
}

// Reclaim has the kernel take from the group and its children all memory that it would take before it kills a process.
// That includes the code of programs, if the group was the first to read it. Locked pages stay.
func (g *Cgroup) Reclaim() error {
	if !g.isUnified() {
		return setControl(g.memory, "memory.force_empty", "0")
	}
	err := setControl(g.memory, "memory.reclaim", "1G")
	if err == nil || errors.Is(err, unix.EAGAIN) { // the group may have had less than that
		return nil
	}
	return hint.Add(err, "with control groups of version 2, this needs Linux 5.19 or later")
}
