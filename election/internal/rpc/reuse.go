package rpc

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/vipd/vipd/trust"
)

// A handshake costs more CPU time than most calls. On a starved host it makes answers late, and late answers cause more
// calls. So the calls that are [Route.Repeatable] share a connection.

// idleTimeout is how long a caller keeps an unused connection. That covers a failover and its records.
const idleTimeout = 10 * time.Second

// connector opens the connection for one call.
type connector func() (net.Conn, error)

// connectorKey has the [connector] in the context of a request.
type connectorKey struct{}

// dialForCall dials within the context of the call, which the one from net/http would outlive.
func dialForCall(ctx context.Context, _, _ string) (net.Conn, error) {
	connect, _ := ctx.Value(connectorKey{}).(connector)
	return connect()
}

// newPool returns a transport that keeps one connection to each member. An earlier release closes it after the call.
func newPool() *http.Transport {
	return &http.Transport{DialContext: dialForCall, MaxIdleConnsPerHost: 1, IdleConnTimeout: idleTimeout}
}

// singleUse returns a transport that dials for each request.
func singleUse() *http.Transport {
	return &http.Transport{DialContext: dialForCall, DisableKeepAlives: true}
}

// transport returns the transport for a call to address.
func (c Client) transport(address string, r Route) *http.Transport {
	direct := c.Via == "" && address != c.group.Address.String()
	if r.Repeatable && c.pool != nil && direct && !c.port.IsMute() {
		return c.pool
	}
	return singleUse()
}

// admitter is an incoming connection from package link.
type admitter interface {
	// Admit returns why the port would refuse the peer now.
	Admit() error
}

// incoming is the state of an incoming connection. Its requests come one after the other.
type incoming struct {
	conn net.Conn
	used bool
}

// incomingKey has the *incoming in the context of a request.
type incomingKey struct{}

// admitEach admits each further request on a connection as if it had dialled. A refused caller loses the connection,
// dials, and learns the reason in the handshake. Only members may keep a connection.
func admitEach(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		in, _ := r.Context().Value(incomingKey{}).(*incoming)
		conn, fromPort := in.conn.(admitter)
		from := CallerOf(r.Context())
		switch {
		case !fromPort, from.Protocol != trust.Members, from.Joins:
			w.Header().Set("Connection", "close")
		case in.used && conn.Admit() != nil:
			panic(http.ErrAbortHandler)
		}
		in.used = true
		next.ServeHTTP(w, r)
	})
}
