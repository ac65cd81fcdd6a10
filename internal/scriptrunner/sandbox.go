package scriptrunner

import (
	"bytes"
	"sync"

	"golang.org/x/sys/unix"
)

// restrictions reports whether this process cannot gain privileges, and whether it lacks CAP_SYS_ADMIN. Both
// are true in the shipped unit, and neither is for root with examples/unconfined.conf.
func restrictions() (noNewPrivileges, fewCapabilities bool) {
	set, _ := unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0)
	var data [2]unix.CapUserData
	_ = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &data[0]) // on an error there are none
	return set == 1, data[0].Effective&(1<<unix.CAP_SYS_ADMIN) == 0
}

// denials watches a script's output for the messages that a sandbox causes. Scripts run with LANG=C.UTF-8.
type denials struct {
	mu    sync.Mutex
	rest  []byte // the end of the output so far, in case a message is split between two writes
	first string
}

// Write never fails.
func (d *denials) Write(p []byte) (int, error) {
	const longest = 32
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.first != "" {
		return len(p), nil
	}
	d.rest = append(d.rest, bytes.ToLower(p)...)
	d.rest = bytes.ReplaceAll(d.rest, []byte("permission denied (publickey"), nil) // ssh, about another host
	for _, message := range []string{"operation not permitted", "permission denied", "read-only file system", "no new privileges", "must be superuser"} {
		if bytes.Contains(d.rest, []byte(message)) {
			d.first = message
			break
		}
	}
	d.rest = d.rest[max(0, len(d.rest)-longest):]
	return len(p), nil
}

// found returns the first such message, or "".
func (d *denials) found() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.first
}
