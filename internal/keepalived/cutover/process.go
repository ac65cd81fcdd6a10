package cutover

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// process is an entry of /proc (proc_pid(5)). Its methods return zero values once it has ended.
type process struct {
	pid, parent, group int
	program            string // the path of its executable
}

// processes lists the processes in the calling thread's network namespace, except zombies. It needs root.
func processes() (all []process, _ error) {
	pids, err := processIDs()
	for _, pid := range pids {
		if p, runs := readProcess(pid); runs && p.shares("ns/net") {
			all = append(all, p)
		}
	}
	return all, err
}

func processIDs() (pids []int, _ error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("look for keepalived: %w", err)
	}
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

func readProcess(pid int) (_ process, runs bool) {
	p := process{pid: pid}
	program, err := os.Readlink(p.path("exe"))
	stat := p.read("stat")
	afterName := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // state, parent, process group
	if err != nil || len(afterName) < 3 {
		return p, false
	}
	p.program = strings.TrimSuffix(program, " (deleted)") // after an upgrade of its package
	p.parent, _ = strconv.Atoi(afterName[1])              // the kernel writes numbers
	p.group, _ = strconv.Atoi(afterName[2])
	return p, true
}

func (p process) path(name string) string { return fmt.Sprintf("/proc/%d/%s", p.pid, name) }

func (p process) read(name string) string {
	text, _ := os.ReadFile(p.path(name))
	return string(bytes.TrimRight(text, "\x00"))
}

// shares reports whether a namespace or directory of the process is that of the calling thread.
func (p process) shares(name string) bool {
	theirs, _ := os.Stat(p.path(name))
	ours, _ := os.Stat("/proc/thread-self/" + name)
	return os.SameFile(theirs, ours)
}

func (p process) arguments() []string { return strings.Split(p.read("cmdline"), "\x00") }

// startDirectory returns where the process was started. A daemon has changed to / since.
func (p process) startDirectory() string {
	for variable := range strings.SplitSeq(p.read("environ"), "\x00") {
		if dir, found := strings.CutPrefix(variable, "PWD="); found && filepath.IsAbs(dir) {
			return dir
		}
	}
	dir, _ := os.Readlink(p.path("cwd"))
	return dir
}

// serviceInPath finds the unit in /proc/PID/cgroup. The services of users are in user.slice.
var serviceInPath = regexp.MustCompile(`(?m)^\d+:(?:name=systemd)?:.*/system\.slice/(?:.*/)?([^/\n]+\.service)(?:/.*)?$`)

// service returns the system service that contains the process, or "".
func (p process) service() string { return serviceIn(p.read("cgroup")) }

func serviceIn(groups string) string {
	if found := serviceInPath.FindStringSubmatch(groups); found != nil {
		return found[1]
	}
	return ""
}

// descendsFrom reports whether an ancestor of p among all satisfies is.
func (p process) descendsFrom(all []process, is func(process) bool) bool {
	for range all { // a bound, since the list is no snapshot
		i := slices.IndexFunc(all, func(q process) bool { return q.pid == p.parent })
		if i < 0 {
			return false
		}
		p = all[i]
		if is(p) {
			return true
		}
	}
	return false
}

// CheckStopHooksEnded returns an error while a script runs that vipd has started for the state STOP. Such a script
// leads its process group, unlike what it has left in the background.
func CheckStopHooksEnded() error {
	all, err := processes()
	for _, p := range all {
		if p.pid == p.group && slices.Contains(strings.Split(p.read("environ"), "\x00"), "VIPD_STATE=STOP") {
			return fmt.Errorf("vipd's STOP hook still runs as process %d, and may undo what keepalived's scripts do", p.pid)
		}
	}
	return err
}
