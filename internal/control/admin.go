package control

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
)

// Admin holds what the admin endpoint serves: metrics, events and the status
// page.
type Admin struct {
	// Scrape returns the metrics of each group, the default group first, or
	// nothing while the daemon starts. It is called concurrently for each GET and
	// HEAD of /metrics and /readyz, and must not block.
	Scrape func() []Scrape
	Events *events.Recorder // source of /v1/events
	Page   http.Handler     // serves /ui and /ui/events
	TLS    *tls.Config      // nil for plain HTTP
}

// ServeAdmin serves the admin endpoint on l until ctx is done, and closes l. It
// returns nil after a clean shutdown. The paths are /metrics (for Prometheus),
// /healthz (200 while the daemon runs), /readyz (200 while this host is a
// member of a cluster that has a leader, else 503), /v1/events, and the status
// page, to which / redirects. See [servePublic] for the limits.
func ServeAdmin(ctx context.Context, l net.Listener, a Admin, log *zap.Logger) error {
	if err := servePublic(ctx, l, a.handler(), a.TLS, log); err != nil {
		return fmt.Errorf("answer monitoring on %s: %w", l.Addr(), err)
	}
	return nil
}

func (a Admin) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", http.RedirectHandler("/ui", http.StatusFound)) // for a browser pointed at the bare address
	mux.Handle("GET /ui", a.Page)
	mux.Handle("GET /ui/events", a.Page)
	mux.HandleFunc("GET /v1/events", func(w http.ResponseWriter, r *http.Request) {
		after, err := readAfter(r.URL.RawQuery)
		if err != nil {
			writeError(w, err)
			return
		}
		EventLines(a.Events.Notable(after)).write(w)
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		all := a.Scrape()
		if len(all) == 0 {
			writeText(w, http.StatusServiceUnavailable, "starting")
			return
		}
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = w.Write(exposition(all))
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "running") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if missing := notReadyReason(a.Scrape()); missing != "" {
			writeText(w, http.StatusServiceUnavailable, missing)
			return
		}
		writeText(w, http.StatusOK, "ready")
	})
	return mux
}

// notReadyReason returns why the host is not ready in all of its groups, or "" if it
// is.
func notReadyReason(all []Scrape) string {
	if len(all) == 0 {
		return "starting"
	}
	for _, s := range all {
		if s.Cluster.ID == "" || s.Cluster.Removed {
			return "in no cluster"
		}
		if s.leader() == nil {
			return "no leader in group " + s.GroupName()
		}
	}
	return ""
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text+"\n")
}
