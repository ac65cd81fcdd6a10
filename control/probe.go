package control

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"go.uber.org/zap"
)

// Role is what a load balancer is told of this host.
type Role string

// A load balancer sends to hosts whose role [Role.Passes].
const (
	RoleHolder    Role = "holder"
	RoleSuccessor Role = "successor" // the holder is about to hand over to this host
	RoleRelay     Role = "relay"     // passes packets on to the holder
	RoleDraining  Role = "draining"  // still passes packets on, but is about to go away
	RoleStandby   Role = "standby"
)

// Passes reports whether the role passes the probe of a load balancer.
func (r Role) Passes() bool { return r != RoleStandby && r != RoleDraining }

// ServeProbe answers the health probe of a load balancer on l until ctx ends, and closes l. The
// answer to GET, HEAD and OPTIONS of any path is the role of this host, with status 200 if it
// [Role.Passes] and 503 otherwise. The error is nil after an orderly end.
//
// Requests are not logged; probers remembers their senders. role is called for each such request,
// from any goroutine, and may block for some seconds, which do not count for the limits of
// [serveStrangers].
func ServeProbe(ctx context.Context, l net.Listener, role func(context.Context) Role, probers *Probers, log *zap.Logger) error {
	if err := serveStrangers(ctx, l, probe(role, probers), nil, log); err != nil {
		return fmt.Errorf("answer probes on %s: %w", l.Addr(), err)
	}
	return nil
}

func probe(role func(context.Context) Role, probers *Probers) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		probers.note(r)
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Cache-Control", "no-store")
		if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
			w.Header().Set("Allow", "GET, HEAD, OPTIONS")
			w.WriteHeader(http.StatusMethodNotAllowed)
			return
		}
		now := unhurried(r.Context(), w, role)
		if !now.Passes() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, string(now)+"\n")
	})
}

// unhurried calls role without the time limits of the connection, which begin anew afterwards.
func unhurried(ctx context.Context, w http.ResponseWriter, role func(context.Context) Role) Role {
	limit := func(deadline time.Time) {
		c := http.NewResponseController(w)
		_ = c.SetReadDeadline(deadline) // fails only on a connection that is closed
		_ = c.SetWriteDeadline(deadline)
	}
	limit(time.Time{})
	defer func() { limit(time.Now().Add(slowStranger)) }()
	return role(ctx)
}
