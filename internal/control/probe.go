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

// Role is this host's response to a load balancer probe.
type Role string

// The roles. A load balancer sends traffic to hosts whose role [Role.Passes].
const (
	RoleHolder    Role = "holder"
	RoleSuccessor Role = "successor" // the holder is about to hand over to this host
	RoleRelay     Role = "relay"     // forwards packets to the holder
	RoleDraining  Role = "draining"  // still forwards packets, but is about to go away
	RoleStandby   Role = "standby"
)

// Passes reports whether the role passes the probe of a load balancer.
func (r Role) Passes() bool { return r != RoleStandby && r != RoleDraining }

// ServeProbe serves load balancer health probes on l until ctx is done, and
// closes l. It returns nil after a clean shutdown. The response to GET, HEAD
// and OPTIONS on any path is this host's role, with status 200 if it
// [Role.Passes] and 503 otherwise.
//
// Requests are not logged; probers records their senders. role is called
// concurrently for each request. It may block for a few seconds, which do not
// count against the timeouts of [servePublic].
func ServeProbe(ctx context.Context, l net.Listener, role func(context.Context) Role, probers *Probers, log *zap.Logger) error {
	if err := servePublic(ctx, l, probe(role, probers), nil, log); err != nil {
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
		now := withoutDeadlines(r.Context(), w, role)
		if !now.Passes() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, string(now)+"\n")
	})
}

// withoutDeadlines calls role with the connection's deadlines suspended, and restarts
// them afterwards.
func withoutDeadlines(ctx context.Context, w http.ResponseWriter, role func(context.Context) Role) Role {
	limit := func(deadline time.Time) {
		c := http.NewResponseController(w)
		_ = c.SetReadDeadline(deadline) // fails only on a connection that is closed
		_ = c.SetWriteDeadline(deadline)
	}
	limit(time.Time{})
	defer func() { limit(time.Now().Add(publicTimeout)) }()
	return role(ctx)
}
