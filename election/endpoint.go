package election

import (
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/vipd/vipd/election/cluster"
)

// Hosts call each other over HTTP on the shared port, with JSON bodies and one request per connection. api.go
// declares each call once. The types in this file derive the caller's side and the handler from that declaration.

// route is the part of a call's declaration that does not depend on its types.
type route struct {
	path    string
	scope   scope
	callers callers
	leader  bool // only the leader answers; the other members redirect to it
	timeout timeoutClass
	// survivesElection lets the call go on when the caller follows a new leader, see [client.callContext].
	survivesElection bool
	// detour lets a call to the leader go through other members, see detour.go. It may then arrive several times.
	detour bool
	// deferrable makes a call to the leader wait for its turn, see [raftGroup.awaitTurn].
	deferrable bool
}

// scope says which of a host's nodes serves an RPC.
type scope int

const (
	perHost  scope = iota // the default group's node, whichever node calls
	perGroup              // the node of the caller's group, which may be the default group
)

// callers says who may make a call. The zero value allows members only.
type callers uint8

const (
	certified   callers = 1 << iota // members, and hosts that have a certificate and have not joined yet
	uncertified                     // hosts that have only a token or the secret
)

// timeoutClass selects an RPC's timeout. The zero value means callTimeout.
type timeoutClass int

const (
	// retryTimeout is for RPCs that a host retries on its own and must retry
	// soon: a leader that loses power closes no connections, and may be the
	// leader again right away.
	retryTimeout timeoutClass = iota + 1
	noTimeout                 // for calls that run the operator's scripts, or change the membership
)

// none is the body of a request or response without content.
type none = struct{}

// endpoint is a call with a response.
type endpoint[Request, Response any] route

// call calls the member at address ("10.11.12.4" or "10.11.12.4:7600").
func (e endpoint[Request, Response]) call(ctx context.Context, p *peers, address string, in Request) (Response, error) {
	return e.callAs(ctx, p.in(e.scope).asMember(), address, in)
}

// callFresh is like call for a member's address, but builds the request only when the connection is open, which takes
// seconds after a lost SYN.
func (e endpoint[Request, Response]) callFresh(ctx context.Context, p *peers, address string, in func() Request) (out Response, err error) {
	c := p.in(e.scope).asMember()
	ctx, cancel := c.callContext(ctx, address, route(e))
	defer cancel()
	conn, err := c.dial(ctx, address)
	if err != nil {
		return out, &unreachable{address, err}
	}
	defer conn.Close()
	err = post(ctx, address, route(e), func() (net.Conn, error) { return conn, nil }, in(), &out)
	return out, err
}

// callAs is like call, with credentials other than a member's. For leader-only
// RPCs it follows redirects.
func (e endpoint[Request, Response]) callAs(ctx context.Context, c client, address string, in Request) (out Response, err error) {
	if e.leader {
		err = c.callLeader(ctx, address, route(e), in, &out)
	} else {
		err = c.call(ctx, address, route(e), in, &out)
	}
	return out, err
}

// callLeader calls the leader that this host knows.
func (e endpoint[Request, Response]) callLeader(ctx context.Context, p *peers, in Request) (out Response, err error) {
	p = p.in(e.scope)
	if e.deferrable {
		defer p.group.awaitTurn(ctx)()
	}
	err = p.callLeader(ctx, route(e), in, &out)
	if e.detour && errors.Is(err, cluster.ErrNoLeader) && p.group.missesLeader() {
		return e.callByDetour(ctx, p, in)
	}
	return out, err
}

// handle registers f as the handler.
func (e endpoint[Request, Response]) handle(r *router, f func(context.Context, Request) (Response, error)) {
	if e.leader {
		f = onLeader(r.node, f)
	}
	if e.callers == 0 {
		handle(r.members, e.path, f)
	}
	if e.callers&certified != 0 {
		handle(r.certified, e.path, f)
	}
	if e.callers&uncertified != 0 {
		handle(r.uncertified, e.path, f)
	}
}

// command is an [endpoint] whose response has no content.
type command[Request any] route

func (c command[Request]) call(ctx context.Context, p *peers, address string, in Request) error {
	_, err := endpoint[Request, none](c).call(ctx, p, address, in)
	return err
}

func (c command[Request]) callLeader(ctx context.Context, p *peers, in Request) error {
	_, err := endpoint[Request, none](c).callLeader(ctx, p, in)
	return err
}

func (c command[Request]) handle(r *router, f func(context.Context, Request) error) {
	endpoint[Request, none](c).handle(r, func(ctx context.Context, in Request) (none, error) { return none{}, f(ctx, in) })
}

// router holds a node's handlers, grouped by who may call them.
type router struct {
	node        *raftGroup
	members     *http.ServeMux
	certified   *http.ServeMux // falls back to [router.members] if the caller is a member
	uncertified *http.ServeMux
}

func newRouter(node *raftGroup) *router {
	r := &router{node: node, members: http.NewServeMux(), certified: http.NewServeMux(), uncertified: http.NewServeMux()}
	r.certified.Handle("/", ifMember(node, r.members))
	return r
}
