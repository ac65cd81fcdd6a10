package main

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// disableCoreDumps makes this process non-dumpable (PR_SET_DUMPABLE, prctl(2)). That
// keeps its memory, which holds the cluster's keys, out of core dumps and away
// from the same user's other processes, such as the operator's scripts.
// Programs that it starts are not affected.
func disableCoreDumps() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("keep the memory of vipd out of core dumps: %w", err)
	}
	return nil
}
