package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// The functions in this file are the server side of the peer RPCs.

// Serve serves requests from a listener until ctx is done.
func Serve(ctx context.Context, from net.Listener, handler http.Handler) error {
	server := &http.Server{
		Handler: limitReuse(handler), ReadHeaderTimeout: peerport.HandshakeTimeout, ReadTimeout: peerport.HandshakeTimeout, MaxHeaderBytes: 4 << 10,
		ErrorLog: zap.NewStdLog(zap.NewNop()), BaseContext: func(net.Listener) context.Context { return ctx }, ConnContext: withPeer,
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(from); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("answer other hosts: %w", err)
	}
	return nil
}

// maxAge is how long after its handshake a connection may begin a call that is not its last. The caller must then show its
// certificate again, which the cluster may no longer trust.
const maxAge = 5 * time.Second

// limitReuse enforces maxAge. Any caller but a member gets one call, since the port limits it by its handshakes.
func limitReuse(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := CallerOf(r.Context())
		if from.Protocol != trust.Members || from.Joins || time.Since(from.since) >= maxAge {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

type peerKey struct{}

// Caller is the host that sent a request.
type Caller struct {
	trust.Peer
	Host  string
	since time.Time // when it connected
}

func withPeer(ctx context.Context, conn net.Conn) context.Context {
	return WithCaller(ctx, Caller{Peer: peerport.PeerOf(conn), Host: peerport.HostOf(conn.RemoteAddr()), since: time.Now()})
}

// WithCaller returns the context for a handler that serves a request of c.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, peerKey{}, c)
}

// CallerOf returns the host whose request a handler serves with ctx; the zero value outside a handler.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(peerKey{}).(Caller)
	return c
}

// Handle serves one path: JSON in, JSON or a refusal out.
func Handle[In, Out any](mux *http.ServeMux, path string, f func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, MaxBody)).Decode(&in); err != nil {
			http.Error(w, "bad request", http.StatusBadRequest)
			return
		}
		out, err := f(r.Context(), in)
		answer(w, out, err)
	})
}

func answer(w http.ResponseWriter, out any, err error) {
	if err != nil {
		w.WriteHeader(http.StatusConflict)
		out = toRefusal(err)
	}
	_ = json.NewEncoder(w).Encode(out)
}

// onLeader wraps a leader-only handler. Other members respond with a redirect
// to the leader.
func onLeader[In, Out any](m *group.Group, f func(context.Context, In) (Out, error)) func(context.Context, In) (Out, error) {
	return func(ctx context.Context, in In) (out Out, err error) {
		if m.Leading() {
			return f(ctx, in)
		}
		if leader := m.LeaderAddress(); leader != "" && m.Leader() != m.Self {
			return out, redirect(leader)
		}
		return out, cluster.ErrNoLeader
	}
}

// redirect is the error that a follower returns to point to the leader's
// address.
type redirect raft.ServerAddress

func (e redirect) Error() string { return "the leader is " + string(e) }

// refusal is the wire format of an error. Leader is the address of the host to
// ask instead.
type refusal struct {
	Message string `json:"error"`
	Hint    string `json:"hint,omitempty"`
	Leader  string `json:"leader,omitempty"`
	None    bool   `json:"no_leader,omitempty"`
	Unknown bool   `json:"unknown,omitempty"` // the request named something that does not exist
	Removed bool   `json:"removed,omitempty"` // the caller was removed from the cluster
	// Quarantine stands for [lease.ErrQuarantine].
	Quarantine bool `json:"quarantine,omitempty"`
}

func toRefusal(err error) refusal {
	r := refusal{Message: err.Error(), Hint: hint.Of(err), None: errors.Is(err, cluster.ErrNoLeader), Removed: errors.Is(err, cluster.ErrRemoved)}
	r.Quarantine = errors.Is(err, lease.ErrQuarantine)
	_, r.Unknown = errors.AsType[*cluster.UnknownError](err)
	if leader, ok := errors.AsType[redirect](err); ok {
		r.Leader = string(leader)
	}
	return r
}

func (r refusal) err() error {
	switch {
	case r.Leader != "":
		return redirect(r.Leader)
	case r.None:
		return cluster.ErrNoLeader
	case r.Unknown:
		return cluster.Unknown(r.Message, r.Hint)
	case r.Removed:
		return peerport.Refuse(cluster.ErrRemoved, r.Message, r.Hint)
	case r.Quarantine:
		return lease.ErrQuarantine
	case r.Hint != "":
		return hint.New(r.Message, r.Hint)
	}
	return errors.New(r.Message)
}

// ifMember rejects callers that this host does not know as members. If it
// merely has not learned of a new member yet, it is not the leader and could do
// nothing for it anyway.
func ifMember(m *group.Group, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch from := CallerOf(r.Context()); {
		case !from.Joins && m.InConfiguration(raft.ServerID(from.ID)):
			next.ServeHTTP(w, r)
		case slices.Contains(m.Host.Cluster.Machine.State().Removed, from.ID): // since its handshake
			answer(w, nil, cluster.ErrRemoved)
		case !from.Joins && !m.Leading():
			answer(w, nil, cluster.ErrNoLeader) // makes the caller retry
		default:
			answer(w, nil, ErrNoMember)
		}
	})
}

// ErrNoMember is the answer to a host that has a certificate and has not joined yet.
var ErrNoMember = errors.New("that host is not a member of this cluster yet")
