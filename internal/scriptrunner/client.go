package scriptrunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/wait"
)

// The daemon waits for the runner to accept a connection for half of the script's timeout, within these bounds.
// Once the runner has missed that, the daemon waits only briefly until it responds again.
const (
	minAcceptTimeout   = 500 * time.Millisecond
	maxAcceptTimeout   = 2 * time.Second
	briefAcceptTimeout = 20 * time.Millisecond
)

// errSilent is the error of a request that the runner did not accept in time.
var errSilent = errors.New("it does not respond")

// ask sends a request to the runner at socket, and returns the script's error. If unavailable is not nil, the script
// has not run to its end. When ctx is done, ask has the script killed and waits for that.
//
// A request that loses its runner is repeated, since systemd starts another: checks and hooks tolerate a second call.
// A detached script that has started is the exception, because it outlives its runner.
func ask(ctx context.Context, socket string, acceptTimeout time.Duration, req request, out *os.File) (failed, unavailable error) {
	const attempts = 3
	for n := 1; ; n++ {
		r, err := exchange(ctx, socket, acceptTimeout, req, out)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx), nil
		case err == nil:
			return r.Failed.err(), r.Refused.err()
		case !errors.Is(err, fence.ErrLost) || n == attempts:
			return nil, err
		}
	}
}

// dial waits for a place in a full backlog, which only shows that the runner is behind.
func dial(ctx context.Context, socket string, deadline time.Time) (*net.UnixConn, error) {
	const pause = 5 * time.Millisecond
	for {
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket}) // never blocks
		switch {
		case err == nil:
			return conn, nil
		case !errors.Is(err, unix.EAGAIN):
			return nil, fmt.Errorf("nothing accepts connections at %s", socket)
		case time.Now().After(deadline) || !wait.Sleep(ctx, pause):
			return nil, errSilent
		}
	}
}

func exchange(ctx context.Context, socket string, acceptTimeout time.Duration, req request, out *os.File) (r reply, err error) {
	deadline := time.Now().Add(acceptTimeout)
	conn, err := dial(ctx, socket, deadline)
	if err != nil {
		return r, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.CloseWrite() })()
	_ = conn.SetReadDeadline(deadline)
	waiting := context.AfterFunc(ctx, func() { _ = conn.CloseRead() })
	_, err = conn.Read(make([]byte, 1))
	if !waiting() || errors.Is(err, os.ErrDeadlineExceeded) {
		return r, errSilent
	}
	_ = conn.SetReadDeadline(time.Time{})
	var rights []byte
	if out != nil {
		rights = unix.UnixRights(int(out.Fd()))
	}
	if err == nil {
		_, _, err = conn.WriteMsgUnix([]byte{0}, rights, nil)
	}
	if err == nil {
		err = json.NewEncoder(conn).Encode(req)
	}
	replies := json.NewDecoder(conn)
	if err != nil || replies.Decode(&r) != nil {
		return r, fence.ErrLost
	}
	if !r.Started {
		return r, nil
	}
	req.started()
	var last reply
	if replies.Decode(&last) != nil {
		last.Failed = &failure{Text: "the script runner has ended, so the result is unknown"}
	}
	return last, nil
}
