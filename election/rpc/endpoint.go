package rpc

import (
	"context"
	"errors"
	"net/http"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
)

// Hosts call each other over HTTP on the shared port, with JSON bodies. A package declares each of its calls once. The
// types in this file derive the caller's side and the handler from that declaration.

// Route is the part of a call's declaration that does not depend on its types.
type Route struct {
	Path    string
	Scope   scope
	Callers callers
	Leader  bool // only the leader answers; the other members redirect to it
	Timeout timeoutClass
	// SurvivesElection lets the call go on when the caller follows a new leader, see [Client.CallContext].
	SurvivesElection bool
	// Detour lets a call to the leader go through other members, see detour.go. It may then arrive several times.
	Detour bool
	// Deferrable makes a call to the leader wait for its turn, see [group.Group.AwaitTurn].
	Deferrable bool
}

// scope says which of a host's nodes serves an RPC.
type scope int

// The scopes of a call.
const (
	perHost  scope = iota // the default group's node, whichever node calls
	PerGroup              // the node of the caller's group, which may be the default group
)

// callers says who may make a call. The zero value allows members only.
type callers uint8

// The callers that a call may allow.
const (
	Certified   callers = 1 << iota // members, and hosts that have a certificate and have not joined yet
	Uncertified                     // hosts that have only a token or the secret
)

// timeoutClass selects an RPC's timeout. The zero value means CallTimeout.
type timeoutClass int

// The timeouts that a call may choose.
const (
	// RetryTimeout is for RPCs that a host retries on its own and must retry
	// soon: a leader that loses power closes no connections, and may be the
	// leader again right away.
	RetryTimeout timeoutClass = iota + 1
	NoTimeout                 // for calls that run the operator's scripts, or change the membership
)

// None is the body of a request or response without content.
type None = struct{}

// Endpoint is a call with a response.
type Endpoint[Request, Response any] Route

// Call calls the member at address ("10.11.12.4" or "10.11.12.4:7600").
func (e Endpoint[Request, Response]) Call(ctx context.Context, p *Peers, address string, in Request) (Response, error) {
	return e.CallAs(ctx, p.in(e.Scope).AsMember(), address, in)
}

// CallMember calls the member with that name or ID.
func (e Endpoint[Request, Response]) CallMember(ctx context.Context, p *Peers, who string, in Request) (out Response, err error) {
	address := p.AddressOf(who)
	if address == "" {
		return out, cluster.UnknownMember(who)
	}
	return e.Call(ctx, p, address, in)
}

// CallFresh is like call for a member's address, but always opens a connection. It builds the request only when that is
// open, which takes seconds after a lost SYN.
func (e Endpoint[Request, Response]) CallFresh(ctx context.Context, p *Peers, address string, in func() Request) (out Response, err error) {
	c := p.in(e.Scope).AsMember()
	ctx, cancel := c.CallContext(ctx, address, Route(e))
	defer cancel()
	conn, err := c.connect(ctx, address)
	if err != nil {
		return out, err
	}
	defer conn.Close()
	err = post(ctx, conn, address, Route(e), in(), &out)
	return out, err
}

// CallAs is like call, with credentials other than a member's. For leader-only
// RPCs it follows redirects.
func (e Endpoint[Request, Response]) CallAs(ctx context.Context, c Client, address string, in Request) (out Response, err error) {
	if e.Leader {
		err = c.CallLeader(ctx, address, Route(e), in, &out)
	} else {
		err = c.Call(ctx, address, Route(e), in, &out)
	}
	return out, err
}

// CallLeader calls the leader that this host knows.
func (e Endpoint[Request, Response]) CallLeader(ctx context.Context, p *Peers, in Request) (out Response, err error) {
	p = p.in(e.Scope)
	if e.Deferrable {
		defer p.group.AwaitTurn(ctx)()
	}
	err = p.callLeader(ctx, Route(e), in, &out)
	if e.Detour && errors.Is(err, cluster.ErrNoLeader) && p.group.MissesLeader() {
		return e.callByDetour(ctx, p, in)
	}
	return out, err
}

// Handle registers f as the handler.
func (e Endpoint[Request, Response]) Handle(r *Router, f func(context.Context, Request) (Response, error)) {
	if e.Leader {
		f = onLeader(r.node, f)
	}
	if e.Callers == 0 {
		Handle(r.Members, e.Path, f)
	}
	if e.Callers&Certified != 0 {
		Handle(r.Certified, e.Path, f)
	}
	if e.Callers&Uncertified != 0 {
		Handle(r.Uncertified, e.Path, f)
	}
}

// Command is an [Endpoint] whose response has no content.
type Command[Request any] Route

// Call is like [Endpoint.Call].
func (c Command[Request]) Call(ctx context.Context, p *Peers, address string, in Request) error {
	_, err := Endpoint[Request, None](c).Call(ctx, p, address, in)
	return err
}

// CallLeader is like [Endpoint.CallLeader].
func (c Command[Request]) CallLeader(ctx context.Context, p *Peers, in Request) error {
	_, err := Endpoint[Request, None](c).CallLeader(ctx, p, in)
	return err
}

// Handle is like [Endpoint.Handle].
func (c Command[Request]) Handle(r *Router, f func(context.Context, Request) error) {
	Endpoint[Request, None](c).Handle(r, func(ctx context.Context, in Request) (None, error) { return None{}, f(ctx, in) })
}

// Router holds a node's handlers, grouped by who may call them.
type Router struct {
	node        *group.Group
	Members     *http.ServeMux
	Certified   *http.ServeMux // falls back to [Router.Members] if the caller is a member
	Uncertified *http.ServeMux
}

// NewRouter returns a router for a group, without any handlers.
func NewRouter(node *group.Group) *Router {
	r := &Router{node: node, Members: http.NewServeMux(), Certified: http.NewServeMux(), Uncertified: http.NewServeMux()}
	r.Certified.Handle("/", ifMember(node, r.Members))
	return r
}
