package systemd

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// This file reads from /proc and the cgroup file system which processes of a unit are not allowed to run.

// process is what the kernel says about one process of a unit (proc_pid_status(5), cgroups(7)).
type process struct {
	stopped  bool   // by a signal or the freezer
	switches uint64 // how often its main thread has left the CPU; constant while it does not run
}

// processes are those of a unit, by their IDs.
type processes map[string]process

func (all processes) anyRuns() bool {
	for _, p := range all {
		if !p.stopped {
			return true
		}
	}
	return false
}

// processesIn reads the processes of some control groups, and of those below them.
func processesIn(groups []string) processes {
	// systemd keeps its groups in one of these. Only the unified hierarchy, one of the first two, has a freezer.
	hierarchies := []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"}
	all := make(processes)
	for _, group := range groups {
		for _, root := range hierarchies {
			if all.addTree(root+group) == nil {
				break
			}
		}
	}
	return all
}

// addTree fails only if the directory does not exist. A group below it may end at any time.
func (all processes) addTree(top string) error {
	return filepath.WalkDir(top, func(dir string, entry fs.DirEntry, err error) error {
		if entry == nil {
			return err
		}
		if entry.IsDir() {
			all.addGroup(dir)
		}
		return nil
	})
}

func (all processes) addGroup(dir string) {
	// A frozen process looks like one that sleeps, so only its group tells.
	events, _ := os.ReadFile(dir + "/cgroup.events") // missing outside the unified hierarchy
	frozen := strings.Contains(string(events), "frozen 1")
	ids, _ := os.ReadFile(dir + "/cgroup.procs") // the group may have ended
	for id := range strings.FieldsSeq(string(ids)) {
		p := readProcess(id)
		p.stopped = p.stopped || frozen
		all[id] = p
	}
}

// readProcess returns a running process if its status cannot be read.
func readProcess(id string) (p process) {
	status, _ := os.ReadFile("/proc/" + id + "/status")
	for line := range strings.Lines(string(status)) {
		key, value, _ := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		switch key {
		case "State":
			// "t" is the stop of a traced process. An operator is then at work, with a debugger or gcore.
			p.stopped = strings.HasPrefix(value, "T")
		case "voluntary_ctxt_switches", "nonvoluntary_ctxt_switches":
			count, _ := strconv.ParseUint(value, 10, 64) // the kernel writes a number
			p.switches += count
		}
	}
	return p
}
