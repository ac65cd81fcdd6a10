package scriptrunner

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// peer is the process ID of a client of the runner.
type peer int32

// authenticate returns the client of a connection if it is root and belongs to the daemon's unit.
func authenticate(conn *net.UnixConn, unit string) (peer, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var cred *unix.Ucred
	if closed := raw.Control(func(fd uintptr) { cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); closed != nil {
		return 0, closed
	}
	if err != nil {
		return 0, err
	}
	if cred.Uid != 0 {
		return 0, errors.New("it serves only root")
	}
	p := peer(cred.Pid)
	if groups, _ := os.ReadFile(p.path("/cgroup")); !strings.Contains(string(groups), "/"+unit+"\n") {
		return 0, hint.New("it serves only "+unit, "start vipd through that unit, or set `sandbox_scripts: true`")
	}
	own, _ := os.Readlink("/proc/self/ns/net")
	if other, _ := os.Readlink(p.path("/ns/net")); own != other {
		return 0, hint.New("it is in another network namespace than the daemon", "give both units the same NetworkNamespacePath=, or set `sandbox_scripts: true`")
	}
	return p, nil
}

func (p peer) path(name string) string { return fmt.Sprintf("/proc/%d%s", p, name) }

// readOnly reports whether a path without symbolic links is on a read-only mount for the client.
func (p peer) readOnly(path string) bool {
	var system unix.Statfs_t
	return unix.Statfs(p.path("/root"+path), &system) == nil && system.Flags&unix.ST_RDONLY != 0
}

// isUpgraded reports whether the client runs the installed binary, and this process does not.
func (p peer) isUpgraded() bool {
	installed, err := os.Stat(os.Args[0]) //nolint:gosec // the unit names the binary
	own, ownErr := os.Stat("/proc/self/exe")
	client, clientErr := os.Stat(p.path("/exe"))
	return errors.Join(err, ownErr, clientErr) == nil && os.SameFile(client, installed) && !os.SameFile(own, installed)
}
