package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"go.uber.org/zap"
)

// Server limits. vipd's own commands stay within all of them.
const (
	maxConnections  = 32
	maxUnprivileged = 24      // of maxConnections, for unprivileged users
	maxHeader       = 8 << 10 // bytes
	maxBody         = 4 << 10 // bytes

	queryTimeout    = 5 * time.Second // for a query, which may wait a second for the leader
	commandTimeout  = 5 * time.Minute // for a command, which may wait for the operator's scripts
	ioTimeout       = 5 * time.Second // to read a request, and to write a response
	idleTimeout     = 30 * time.Second
	shutdownTimeout = 2 * time.Second // for requests in progress at shutdown
)

// Serve serves the handlers on l until ctx is done, and closes l. It returns nil after a
// clean shutdown. Requests in progress then get two more seconds, so that a
// client whose command ended the session still gets its response.
//
// Any user with access to the socket may send queries. Only root and this
// process's user may send commands, which are logged with the client's UID and
// PID.
func Serve(ctx context.Context, l net.Listener, handlers []Handler, log *zap.Logger) error {
	server := &http.Server{
		Handler:           newMux(handlers, log),
		ConnContext:       withCaller,
		ReadHeaderTimeout: ioTimeout,
		ReadTimeout:       ioTimeout,
		WriteTimeout:      commandTimeout + ioTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		ErrorLog:          zap.NewStdLog(log),
	}
	stopped := make(chan struct{})
	defer context.AfterFunc(ctx, func() {
		defer close(stopped)
		stop(context.WithoutCancel(ctx), server)
	})()
	err := server.Serve(reserve(limit(l, maxConnections), maxUnprivileged))
	if errors.Is(err, http.ErrServerClosed) {
		<-stopped
		return nil
	}
	_ = server.Close()
	return fmt.Errorf("answer on %s: %w", l.Addr(), err)
}

// newMux routes requests to the handlers, behind one guard.
func newMux(handlers []Handler, log *zap.Logger) http.Handler {
	g := newAccessGuard(log)
	mux := http.NewServeMux()
	for _, h := range handlers {
		mux.Handle(h.pattern, h.guarded(g))
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, UsageError("", "vipd has no %s %s", r.Method, r.URL.Path))
	})
	return mux
}

// stop gives requests in progress shutdownTimeout to finish, then closes the
// connections.
func stop(ctx context.Context, server *http.Server) {
	ctx, cancel := context.WithTimeout(ctx, shutdownTimeout)
	defer cancel()
	if err := server.Shutdown(ctx); err != nil {
		_ = server.Close()
	}
}
