package program

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// This file lists the child processes that vipd waits for. execve(2) ends the goroutines that wait, so
// `vipd restart` passes the list on, and the new process ends and reaps them. It cannot just look for its children:
// as the init process of a container it also has the services that hooks have left running.

// Child is a process that leads its process group.
type Child struct {
	PID int `json:"pid"`
	// Outlives says that the child is meant to go on without the process that started it.
	Outlives bool `json:"outlives,omitempty"`
}

//nolint:gochecknoglobals // the children belong to the process
var (
	starting sync.RWMutex // read-locked from before a fork until the child is listed

	mu      sync.Mutex
	running = make(map[Child]bool)
)

// StartChild calls start, and lists its child until the caller has waited for that and calls reaped.
func StartChild(start func() (Child, error)) (reaped func(), err error) {
	starting.RLock()
	defer starting.RUnlock()
	c, err := start()
	if err != nil {
		return nil, err
	}
	mu.Lock()
	defer mu.Unlock()
	running[c] = true
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(running, c)
	}, nil
}

// FreezeChildren returns the children, and lets no other start until thaw is called.
func FreezeChildren() (all []Child, thaw func()) {
	starting.Lock()
	mu.Lock()
	defer mu.Unlock()
	return slices.Collect(maps.Keys(running)), starting.Unlock
}

// InheritChildren kills the process groups of the previous process's children, whose results nobody awaits any more, and
// reaps the children in the background. Call it before any program is started.
func InheritChildren(all []Child) {
	for _, c := range all {
		reaped, err := StartChild(func() (Child, error) { // fails if the previous process has reaped it at the last moment
			return c, unix.Waitid(unix.P_PID, c.PID, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil)
		})
		if err != nil {
			continue
		}
		if !c.Outlives {
			_ = unix.Kill(-c.PID, unix.SIGKILL) // the kernel has killed only the child itself
		}
		go func() {
			defer reaped()
			for errors.Is(unix.Waitid(unix.P_PID, c.PID, new(unix.Siginfo), unix.WEXITED, nil), unix.EINTR) {
			}
		}()
	}
}
