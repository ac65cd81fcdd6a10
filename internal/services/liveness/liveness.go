// Package liveness decides whether the server of a unit is frozen, which is the only state in which vipd kills it.
//
// A missing answer cannot decide that: a server that is full, waits for a slow backend or loads its application is as
// silent as a dead one. So the evidence is the kernel's word that the processes are not allowed to run, because a
// signal or a debugger has stopped them or their control group is frozen. A server that runs gets no request from vipd,
// and so neither its log, its rate limits nor its backends notice the check.
package liveness

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/services/sockets"
	"github.com/vipd/vipd/internal/wait"
)

// Patience is how long the processes must stay stopped. A core dump or a snapshot may stop them for a moment.
const Patience = 2 * time.Second

// ErrFrozen is the failure of the check.
var ErrFrozen = errors.New("its processes have been stopped or frozen for " + Patience.String())

// IsFrozen reports whether the server in some control groups, which listens at an address, cannot run for a span of
// time. It returns at once if the server runs. What it cannot read counts as running.
func IsFrozen(ctx context.Context, groups []string, at netip.AddrPort, span time.Duration) bool {
	return isFrozen(ctx, func() processes { return processesIn(groups) }, at, span)
}

// isFrozen is [IsFrozen] for the processes that list returns. The same workers must be stopped at both ends of the
// span, and must not have run in between.
func isFrozen(ctx context.Context, list func() processes, at netip.AddrPort, span time.Duration) bool {
	before := list()
	stopped := before.stoppedWorkers()
	if len(stopped) == 0 {
		return false
	}
	end := time.Now().Add(span)
	// The parent that still runs may be a supervisor, as in HAProxy and nginx. But it may also be the server itself,
	// with a stopped helper, and then it serves.
	if before.anyRuns() && serves(ctx, at, end) {
		return false
	}
	// A throttle such as cpulimit stops a process most of the time. Its count of context switches then rises.
	return wait.Sleep(ctx, time.Until(end)) && maps.Equal(stopped, list().stoppedWorkers())
}

// request is invalid, so a web server refuses it without asking a backend. A TLS server refuses it too.
const request = "GET /vipd-liveness HTTP/1.1\r\nno header\r\n\r\n"

// serves reports whether a server reacts to a request by a deadline, or sends to other clients. It is also true if
// nothing listens at the address, which then says nothing about the server.
func serves(ctx context.Context, at netip.AddrPort, deadline time.Time) bool {
	if failure, ok := errors.AsType[net.Error](ask(ctx, at, deadline)); !ok || !failure.Timeout() {
		return true
	}
	traffic, err := sockets.TrafficAt([]uint16{at.Port()})
	return err != nil || traffic.Sends
}

// ask sends the request, and waits for the first byte of the answer.
func ask(ctx context.Context, at netip.AddrPort, deadline time.Time) error {
	dialer := net.Dialer{Deadline: deadline}
	conn, err := dialer.DialContext(ctx, "tcp", at.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, request); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}
