package control

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/user"
	"strconv"
	"strings"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/connlimit"
)

type callerKey struct{}

// withCaller stores the client's credentials in ctx, and cancels ctx when the
// connection is closed: the HTTP server does not notice that while it has
// requests to read.
func withCaller(ctx context.Context, c net.Conn) context.Context {
	if s, ok := c.(*connlimit.Conn[uint32]); ok {
		var end context.CancelFunc
		ctx, end = context.WithCancel(ctx)
		s.OnClose(end)
	}
	if who, known := peerCredentials(c); known {
		return context.WithValue(ctx, callerKey{}, who)
	}
	return ctx
}

// peerCredentials returns the credentials of the process that opened a connection, as the kernel reports them
// (SO_PEERCRED, unix(7)): the credentials at connect(2), in the user namespace of this process.
func peerCredentials(c net.Conn) (who unix.Ucred, known bool) {
	for {
		inner, ok := c.(interface{ NetConn() net.Conn })
		if !ok {
			break
		}
		c = inner.NetConn()
	}
	conn, ok := c.(*net.UnixConn)
	if !ok {
		return who, false
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return who, false
	}
	_ = raw.Control(func(fd uintptr) {
		if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			who = *cred
			known = true
		}
	})
	return who, known
}

// callerOf returns the credentials of the client.
func callerOf(ctx context.Context) (who unix.Ucred, known bool) {
	who, known = ctx.Value(callerKey{}).(unix.Ucred)
	return who, known
}

// Asker returns the client's user name, for messages. It prefers the login
// user, so that sudo does not hide it. It returns "an operator" if the client
// is unknown.
func Asker(ctx context.Context) string {
	who, known := callerOf(ctx)
	if !known {
		return "an operator"
	}
	uid := strconv.FormatUint(uint64(who.Uid), 10)
	// The kernel keeps the login UID (proc_pid_loginuid(5)); it is 2³²−1 if there
	// was no login.
	login, err := os.ReadFile(fmt.Sprintf("/proc/%d/loginuid", who.Pid))
	if text := strings.TrimSpace(string(login)); err == nil && text != "" && text != "4294967295" {
		uid = text
	}
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "user " + uid
}

// callerFields returns the log fields that name the client, nil if the client is not known.
func callerFields(ctx context.Context) []zap.Field {
	who, known := callerOf(ctx)
	if !known {
		return nil
	}
	return []zap.Field{zap.Uint32("uid", who.Uid), zap.Int32("pid", who.Pid)}
}

// isPrivileged reports whether a user is privileged, and so may run commands that
// change state: root, and the daemon's own user.
func isPrivileged(who unix.Ucred) bool { return who.Uid == 0 || int(who.Uid) == os.Geteuid() }
