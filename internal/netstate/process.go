package netstate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// This file finds the sockets of a service by the open files of its processes. It is the fallback for kernels that do
// not say which control group has created a socket.

// OpenIn returns the listeners that some processes have open. That needs the right to trace them.
func OpenIn(pids []uint32, all []Listener) ([]Listener, error) {
	open := make(map[string]bool)
	for _, pid := range pids {
		dir := fmt.Sprintf("/proc/%d/fd/", pid)
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			target, err := os.Readlink(dir + entry.Name())
			if errors.Is(err, fs.ErrPermission) {
				return nil, err
			}
			open[target] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(l Listener) bool { return !open[fmt.Sprintf("socket:[%d]", l.Inode)] }), nil
}
