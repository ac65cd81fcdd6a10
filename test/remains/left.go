package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// processes waits up to grace for the end of all processes that the command has left. It lists and
// kills the processes that are still there.
func processes(grace time.Duration) (left []string) {
	for end := time.Now().Add(grace); ; time.Sleep(10 * time.Millisecond) {
		if !reap() {
			return nil
		}
		if time.Now().After(end) {
			break
		}
	}
	for _, pid := range children(os.Getpid()) {
		left = append(left, "process "+describe(pid))
		_ = unix.Kill(pid, unix.SIGKILL) // the process may have ended
	}
	return left
}

// await waits for the process pid. Meanwhile it also reaps all other children that end: a program
// that checks whether a process is alive must not find a zombie.
func await(pid int) (status unix.WaitStatus, err error) {
	for ended := 0; ended != pid; {
		if ended, err = unix.Wait4(-1, &status, 0, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return 0, fmt.Errorf("wait for the command: %w", err)
		}
	}
	return status, nil
}

// reap reaps the children that have ended, and reports whether other children still run.
func reap() bool {
	for {
		pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil)
		if pid <= 0 && !errors.Is(err, unix.EINTR) {
			return err == nil
		}
	}
}

// children returns the processes that descend from pid.
func children(pid int) (all []int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // fails only for malformed patterns
	for _, list := range lists {
		text, _ := os.ReadFile(list) // a thread that has ended has no list
		for field := range strings.FieldsSeq(string(text)) {
			child, _ := strconv.Atoi(field)
			all = append(append(all, child), children(child)...)
		}
	}
	return all
}

// describe returns the id, the state and the command of a process. A process in state D can't be
// killed.
func describe(pid int) string {
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, state, _ := strings.Cut(string(status), "State:\t")
	state, _, _ = strings.Cut(state, "\n")
	return fmt.Sprintf("%d, %s: %s", pid, state, strings.TrimSpace(strings.ReplaceAll(string(command), "\x00", " ")))
}

// files lists and unmounts the mounts below dir, and lists the files in dir.
func files(dir string) (left []string) {
	mounts, _ := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(mounts)) {
		if at := strings.Fields(line)[4]; strings.HasPrefix(at, dir+"/") {
			left = append(left, "mount "+at)
			_ = unix.Unmount(at, unix.MNT_DETACH) // this also unmounts what is mounted below
		}
	}
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		left = append(left, "file "+filepath.Join(dir, entry.Name()))
	}
	return left
}
