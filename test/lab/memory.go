package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// ThrottleMemory puts the daemon under memory pressure until repair is called or the daemon restarts.
// The kernel keeps at most so many mebibytes of the program's code in memory, together with what
// the daemon newly allocates. No allocation fails, but the daemon waits for the disk again and again
// to read its own code. The program file must be the daemon's own: the kernel keeps code that other
// processes use too.
func (d *Daemon) ThrottleMemory(mebibytes int) (repair func() error, err error) {
	pid := d.PID()
	if pid == 0 {
		return func() error { return nil }, nil
	}
	g, err := d.host.newMemoryGroup(pid, mebibytes)
	if err == nil {
		err = errors.Join(move(pid, g.dir), forgetCode(pid))
	}
	if err != nil && !d.died(pid) {
		return nil, errors.Join(fmt.Errorf("throttle the memory of %s on %s: %w", d.service.Name, d.host.Name, err), g.remove())
	}
	return g.remove, nil
}

// memoryGroup is a control group with a limit on memory.
type memoryGroup struct {
	root  string // the directory of the topmost group; empty: there is none
	home  string // the directory of the group from which the process comes
	dir   string // the directory of this group; empty: there is no group
	limit string // the file with the limit
}

// unified is where control groups of version 2 are.
const unified = "/sys/fs/cgroup"

// findMemoryGroups returns the directory of the topmost control group for memory. If the kernel has
// memory in version 1, that is at, where findMemoryGroups mounts the groups.
func findMemoryGroups(at string) (root string, err error) {
	if lists(filepath.Join(unified, "cgroup.controllers"), "memory") {
		return unified, nil
	}
	if err := os.Mkdir(at, 0o755); err != nil {
		return "", err
	}
	if err := unix.Mount("vipdlab", at, "cgroup", 0, "memory"); err != nil {
		err = fmt.Errorf("mount the control groups for memory: %w", err)
		return "", errors.Join(hint.Add(err, "start the kernel with cgroup_enable=memory"), os.Remove(at))
	}
	return at, nil
}

// newMemoryGroup makes an empty group with a limit for the process pid. The limits of the present
// group of the process stay in force, where the kernel allows groups below a group with processes.
func (h *Host) newMemoryGroup(pid, mebibytes int) (g memoryGroup, err error) {
	if g.root, err = findMemoryGroups(filepath.Join(h.Dir, "memory")); err != nil {
		return g, err
	}
	controller := "memory"
	if g.root == unified {
		controller = ""
	}
	if g.home, err = groupOf(pid, g.root, controller); err != nil {
		return g, err
	}
	parent := g.home
	if g.limit = "memory.limit_in_bytes"; g.root == unified {
		parent, g.limit = distributor(g.home), "memory.high"
	}
	dir := filepath.Join(parent, h.lab.prefix+"-"+h.Name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return g, err
	}
	g.dir = dir
	if g.root != unified { // version 1 would kill a process that gets no memory; now the process waits
		err = g.set("memory.oom_control", "1")
	}
	return g, errors.Join(err, g.set(g.limit, strconv.Itoa(mebibytes)+"M"))
}

// distributor returns the nearest group, from home upwards, whose groups can have limits on memory.
// In version 2 that is never a group with processes, but for the topmost group.
func distributor(home string) string {
	for home != unified && !lists(filepath.Join(home, "cgroup.subtree_control"), "memory") {
		home = filepath.Dir(home)
	}
	return home
}

func (g memoryGroup) set(file, value string) error {
	return os.WriteFile(filepath.Join(g.dir, file), []byte(value), 0)
}

// move puts a process into the group with this directory.
func move(pid int, group string) error {
	return os.WriteFile(filepath.Join(group, "cgroup.procs"), []byte(strconv.Itoa(pid)), 0)
}

// remove takes all processes back to the group from which the first came, and removes the group.
func (g memoryGroup) remove() error {
	var err error
	if g.dir != "" {
		err = g.set(g.limit, "1T") // wakes processes that wait for memory
		err = errors.Join(err, WaitFor(stopTimeout, func() (bool, error) {
			text, err := os.ReadFile(filepath.Join(g.dir, "cgroup.procs"))
			for field := range strings.FieldsSeq(string(text)) {
				pid, _ := strconv.Atoi(field)
				_ = move(pid, g.home) // the process may have ended
			}
			return unix.Rmdir(g.dir) == nil, err
		}))
	}
	if g.root != "" && g.root != unified {
		err = errors.Join(err, unix.Unmount(g.root, unix.MNT_DETACH), os.Remove(g.root))
	}
	if err != nil {
		return fmt.Errorf("remove a control group for memory: %w", err)
	}
	return nil
}

// forgetCode has the kernel take the code of a process out of memory. The code that the process then
// needs again counts for the group in which the process is now.
func forgetCode(pid int) error {
	program, err := os.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return err
	}
	defer program.Close()
	var disk unix.Statfs_t
	if err := errors.Join(program.Sync(), unix.Fstatfs(int(program.Fd()), &disk)); err != nil {
		return err
	}
	if disk.Type == unix.TMPFS_MAGIC {
		return hint.New("the program file is on a tmpfs, so its code can't leave the memory", "set TMPDIR to a directory on a disk")
	}
	name, err := os.Readlink(program.Name())
	if err != nil {
		return err
	}
	return pageOut(pid, name)
}

// pageOut takes the pages out of memory that a process has mapped from a file and can't change.
func pageOut(pid int, file string) error {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return err
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x r-", &from, &to); err != nil || !strings.HasSuffix(line, " "+file+"\n") {
			continue
		}
		part := [2]uintptr{from, to - from} // struct iovec, see process_madvise(2)
		_, _, errno := unix.Syscall6(unix.SYS_PROCESS_MADVISE, uintptr(fd), uintptr(unsafe.Pointer(&part)), 1, unix.MADV_PAGEOUT, 0, 0)
		if errno != 0 {
			return fmt.Errorf("page out the code of process %d: %w", pid, errno)
		}
	}
	return nil
}
