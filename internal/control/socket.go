package control

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

// maxSocketPath is the maximum length of a socket's path in bytes: sun_path in
// unix(7) has 108, including the terminating NUL.
const maxSocketPath = 107

const lockSuffix = ".lock"

// readOnlyGroup is the group whose members may send read-only queries, if it exists.
const readOnlyGroup = "vipd"

// Socket is an exclusive lock on a control socket's path. The kernel releases
// it when the process exits, however that happens.
type Socket struct {
	path string
	lock *os.File
}

// Claim locks the socket path, creating its directory (mode 0755) if necessary.
// If another process holds the lock, it fails immediately with an [Error]. The
// socket file itself is not touched.
//
// The lock is an flock(2) on path + ".lock". That file is never removed;
// otherwise two processes could lock two different files of the same name.
func Claim(path string) (*Socket, error) {
	if path == "" || len(path) > maxSocketPath {
		return nil, UsageError("", "the socket's path %q must have 1 to %d bytes", path, maxSocketPath)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil { //nolint:gosec // the socket's mode says who may use it
		return nil, fmt.Errorf("make the socket's directory: %w", err)
	}
	lock, err := os.OpenFile(path+lockSuffix, os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the socket's lock: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = lock.Close()
		return nil, claimError(path, err)
	}
	return &Socket{path: path, lock: lock}, nil
}

// Ended reports whether a daemon served the socket at path and has exited. It
// returns false for a path that this process cannot see, such as one in another
// container.
func Ended(path string) bool {
	if _, err := os.Lstat(path + lockSuffix); err != nil {
		return false
	}
	s, err := Claim(path)
	return err == nil && s.Unlock() == nil
}

// Claimed returns the socket paths that match pattern (see [filepath.Match])
// and that daemons have claimed since boot, whether or not they are still
// running.
func Claimed(pattern string) []string {
	found, _ := filepath.Glob(pattern + lockSuffix) // an invalid pattern matches nothing
	for i, lock := range found {
		found[i] = strings.TrimSuffix(lock, lockSuffix)
	}
	return found
}

func claimError(path string, err error) error {
	if errors.Is(err, unix.EWOULDBLOCK) {
		return &Error{
			Message: "a daemon is already running: it has " + path,
			Advice:  "stop it first; a second instance on this host needs a configuration file of its own",
			Code:    CodeFailed,
		}
	}
	return fmt.Errorf("lock %s: %w", path+lockSuffix, err)
}

// Listen creates the socket and listens on it. It replaces a stale socket, but
// no other kind of file. If the group "vipd" exists, it gets access (mode
// 0660); otherwise only the owner does (0600). If the daemon may not change the
// socket's group, the mode is 0600 and a warning is logged. Closing the
// [Listener] removes the socket.
func (s *Socket) Listen(log *zap.Logger) (*Listener, error) {
	if info, err := os.Lstat(s.path); err == nil && info.Mode().Type() != fs.ModeSocket {
		return nil, UsageError("", "listen on %s: there is something else by that name", s.path)
	}
	fresh := temporaryName(s.path)
	_ = os.Remove(fresh)
	// Bind under a temporary name and rename, so that the socket at path never
	// has a looser mode, and a client finds either the old socket or the new one.
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: fresh, Net: "unix"})
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", s.path, err)
	}
	l.SetUnlinkOnClose(false)
	if err := errors.Join(setPermissions(fresh, log), os.Rename(fresh, s.path)); err != nil {
		_ = l.Close()
		_ = os.Remove(fresh)
		return nil, fmt.Errorf("listen on %s: %w", s.path, err)
	}
	return &Listener{UnixListener: l, path: s.path}, nil
}

// setPermissions sets the socket's permissions: access for the group [readOnlyGroup] if
// possible, else for the owner only.
func setPermissions(path string, log *zap.Logger) error {
	group, err := user.LookupGroup(readOnlyGroup)
	if _, unknown := errors.AsType[user.UnknownGroupError](err); unknown || errors.Is(err, fs.ErrNotExist) {
		return os.Chmod(path, 0o600)
	}
	if err != nil {
		return fmt.Errorf("look up the group %s: %w", readOnlyGroup, err)
	}
	gid, err := strconv.Atoi(group.Gid)
	if err != nil {
		return fmt.Errorf("look up the group %s: %w", readOnlyGroup, err)
	}
	switch err := os.Chown(path, -1, gid); {
	case errors.Is(err, fs.ErrPermission):
		log.Warn("the group "+readOnlyGroup+" cannot query this daemon: the socket's group cannot be changed", zap.Error(err),
			zap.String("hint", "the unit needs SupplementaryGroups="+readOnlyGroup))
		return os.Chmod(path, 0o600)
	case err != nil:
		return err
	}
	return os.Chmod(path, 0o660) //nolint:gosec // the group may ask
}

// temporaryName returns a temporary name next to path. It is no longer than path, which
// may already be at the kernel's limit.
func temporaryName(path string) string {
	if name, ok := strings.CutSuffix(path, "~"); ok {
		return name + "+"
	}
	return path[:len(path)-1] + "~"
}

// Unlock releases the lock. It does not close listeners.
func (s *Socket) Unlock() error {
	if err := s.lock.Close(); err != nil {
		return fmt.Errorf("unlock %s: %w", s.lock.Name(), err)
	}
	return nil
}

// Listener is the listening socket of a daemon. Close removes the socket file.
type Listener struct {
	*net.UnixListener
	path string
}

// Share returns another listener on the same socket. While all shared listeners are closed, new
// connections wait until the next shared listener accepts them or the Listener itself is closed.
func (l *Listener) Share() (net.Listener, error) {
	file, err := l.File()
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", l.path, err)
	}
	defer file.Close() // FileListener duplicates the descriptor
	return net.FileListener(file)
}

// Close closes the listener and removes the socket file.
func (l *Listener) Close() error {
	err := l.UnixListener.Close()
	if err == nil {
		_ = os.Remove(l.path)
	}
	return err
}
