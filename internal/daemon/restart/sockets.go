package restart

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// This file shortens the execve(2) of a restart, during which nobody renews the leases.

// addPacketSockets adds inheritable duplicates of this process's packet sockets to files. The next process only closes
// them. The kernel takes two RCU grace periods to close one, and would do that during execve(2), while the leases run out.
func addPacketSockets(files map[string]int) {
	open, _ := os.ReadDir("/proc/self/fd")
	var found []int // before any duplicate can get a listed number
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil && isPacketSocket(fd) {
			found = append(found, fd)
		}
	}
	for _, fd := range found {
		if duplicate, err := unix.Dup(fd); err == nil && isPacketSocket(duplicate) {
			files["packet "+strconv.Itoa(fd)] = duplicate
		} else if err == nil { // the number was reused meanwhile
			_ = unix.Close(duplicate)
		}
	}
}

func isPacketSocket(fd int) bool {
	domain, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN)
	return err == nil && domain == unix.AF_PACKET
}
