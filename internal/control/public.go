package control

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	stdlog "log"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/connlimit"
)

// Limits for unauthenticated requests from the network.
const (
	maxPublicConnections = 256             // connections
	maxPublicHeader      = 4 << 10         // bytes
	publicTimeout        = 2 * time.Second // to read a request, and to write a response
)

// servePublic serves unauthenticated clients on l until ctx is done, and
// closes l. It returns nil after a clean shutdown. secure is nil for plain
// HTTP.
//
// A connection carries one request, with two seconds each to read the request
// and write the response. At most 256 connections are open at a time. A further
// one evicts the oldest connection of the address (for IPv6, the /64) that has
// the most.
func servePublic(ctx context.Context, l net.Listener, h http.Handler, secure *tls.Config, log *zap.Logger) error {
	server := &http.Server{
		Handler:                      h,
		ReadHeaderTimeout:            publicTimeout,
		ReadTimeout:                  publicTimeout,
		WriteTimeout:                 publicTimeout,
		MaxHeaderBytes:               maxPublicHeader,
		DisableGeneralOptionsHandler: true, // that handler would answer 200 to "OPTIONS *"
		ErrorLog:                     stdlog.New(serverLog{log}, "", 0),
	}
	server.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	l = connlimit.Listener{Listener: l, Limiter: connlimit.New[netip.Prefix](maxPublicConnections)}
	if secure != nil {
		l = tls.NewListener(l, secure)
	}
	err := server.Serve(l)
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	_ = server.Close()
	return err
}

// serverLog adapts an HTTP server's error log. Failed TLS handshakes are logged
// at debug level with a constant message; otherwise any client could flood the
// log and push all other events out of the recorder.
type serverLog struct{ *zap.Logger }

func (l serverLog) Write(line []byte) (int, error) {
	text := string(bytes.TrimSpace(line))
	if reason, isHandshake := strings.CutPrefix(text, "http: TLS handshake error "); isHandshake {
		l.Debug("TLS handshake with an unauthenticated client failed", zap.String("error", reason))
	} else {
		l.Info(text)
	}
	return len(line), nil
}
