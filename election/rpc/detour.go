package rpc

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// A host can lead a named group although its link to the cluster's leader is cut. Its calls then take a detour: another
// member connects it to the leader, and copies the bytes. The handshake is end to end, so the leader knows the real
// caller. The methods in this file run on every host.

// detourPath takes the leader's address in the parameter "to". After the response, the connection leads there.
const detourPath = "/detour"

// viaKey is the key of a context's value: the address of the member through which to dial.
type viaKey struct{}

// callByDetour asks all other members at once for the leader, and calls that through each of them. If one knows a
// leader and all fail, it returns ErrCutOff. It gives up when this host learns of another leader.
func (e Endpoint[Request, Response]) callByDetour(ctx context.Context, p *Peers, in Request) (out Response, _ error) {
	type result struct {
		out Response
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	lost := p.group.LeaderAddress()
	servers := p.group.View.Configuration().Servers
	go func() {
		p.group.Changed.Until(ctx, func() bool {
			now := p.group.LeaderAddress()
			return now != "" && now != lost
		})
		cancel()
	}()
	results := make(chan result, len(servers))
	calls := 0
	for _, s := range servers {
		if s.ID == p.group.Self || lease.IsStored(s.ID) || string(s.Address) == lost {
			continue
		}
		calls++
		go func() {
			c := p.AsMember()
			c.Via = string(s.Address)
			out, err := e.CallAs(ctx, c, c.Via, in)
			results <- result{out, err}
		}()
	}
	failure := cluster.ErrNoLeader
	for range calls {
		r := <-results
		_, silent := errors.AsType[*UnreachableError](r.err)
		_, refused := errors.AsType[*peerport.RefusedError](r.err)
		if _, leaderDown := errors.AsType[*leaderUnreachableError](r.err); leaderDown && ctx.Err() == nil {
			failure = ErrCutOff
		} else if !leaderDown && !silent && !refused && !errors.Is(r.err, cluster.ErrNoLeader) {
			return r.out, r.err
		}
	}
	return out, failure
}

// reachedKey has a func() in the context of a call, which runs when TCP has connected, before the handshake.
type reachedKey struct{}

// WhenConnected returns a context for a call that runs reached when TCP has connected, before the handshake. Only
// [Endpoint.CallFresh] always connects.
func WhenConnected(ctx context.Context, reached func()) context.Context {
	return context.WithValue(ctx, reachedKey{}, func() {
		noteConnected(ctx)
		reached()
	})
}

// noteConnected runs the functions that [WhenConnected] has added to ctx.
func noteConnected(ctx context.Context) {
	if reached, asked := ctx.Value(reachedKey{}).(func()); asked {
		reached()
	}
}

// Dialer returns a dialer that takes the detour which its context names, if there is one.
func (p *Peers) Dialer(direct peerport.Dialer) peerport.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		via, _ := ctx.Value(viaKey{}).(string)
		if via == "" || via == address {
			conn, err := direct(ctx, address)
			if err == nil {
				noteConnected(ctx)
			}
			return conn, err
		}
		conn, err := p.AsMember().Dial(ctx, via)
		if err != nil {
			return nil, err
		}
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
		defer stop()
		if err := requestDetour(ctx, conn, via, address); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return conn, nil
	}
}

// ErrNoDetour says that a member has refused to connect this host to the leader.
var ErrNoDetour = errors.New("the other member does not pass calls on, or does not reach the leader")

// requestDetour asks the member at the other end of conn to connect it to an address.
//
//nolint:gosec // the request is only written to conn
func requestDetour(ctx context.Context, conn net.Conn, via, to string) error {
	target := "http://" + via + detourPath + "?to=" + url.QueryEscape(to)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, http.NoBody)
	if err != nil {
		return err
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request) // the leader is silent until the handshake
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return ErrNoDetour
	}
	return nil
}

// RouteDetour lets other members reach the leader through this host. dial connects without a handshake.
func (p *Peers) RouteDetour(r *Router, dial peerport.Dialer) {
	r.Members.Handle("POST "+detourPath, p.serveDetour(dial))
}

// serveDetour connects a member to the leader, and to no other address, for the time of one call.
func (p *Peers) serveDetour(dial peerport.Dialer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		to := p.group.LeaderAddress()
		if to == "" || to != r.URL.Query().Get("to") {
			answer(w, nil, cluster.ErrNoLeader)
			return
		}
		leader, err := dial(r.Context(), to)
		if err != nil {
			answer(w, nil, err)
			return
		}
		caller, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			_ = leader.Close()
			return
		}
		end := sync.OnceFunc(func() {
			_ = leader.Close()
			_ = caller.Close()
		})
		ctx, cancel := context.WithTimeout(r.Context(), group.BriefTimeout+2*p.group.Detect())
		defer cancel()
		context.AfterFunc(ctx, end)
		_ = caller.SetDeadline(time.Time{})
		if _, err := io.WriteString(caller, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"); err != nil {
			return
		}
		go func() {
			_, _ = io.Copy(leader, caller)
			end()
		}() // an error ends the call, which the caller notices
		_, _ = io.Copy(caller, leader)
	}
}

// ErrCutOff is [cluster.ErrNoLeader] for a host that knows that another one leads.
var ErrCutOff = hint.Explain(errors.Join(cluster.ErrNoLeader, diag.ErrCutOff), diag.CutOff,
	"all hosts must reach each other on the port of vipd (TCP)")
