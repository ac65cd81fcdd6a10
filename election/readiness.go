package election

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hostreport"
)

// The RPCs with which hosts verify what a failover needs.
//
//nolint:gochecknoglobals // never changed
var (
	apiReadiness = rpc.Endpoint[hostreport.Message, hostreport.Message]{Path: "/readiness", SurvivesElection: true}
	apiConnect   = rpc.Endpoint[[]netip.AddrPort, []hostreport.Outcome]{Path: "/connect", SurvivesElection: true}
)

// Verifier is a host's end of the calls of [Node.ExchangeReadiness] and [Node.ConnectFrom].
type Verifier interface {
	Answer(from string, m hostreport.Message) hostreport.Message
	// IsVIP reports whether this host configures ip as a VIP.
	IsVIP(ip netip.Addr) bool
	Connect(ctx context.Context, to []netip.AddrPort) []hostreport.Outcome
}

// ExchangeReadiness sends a message to a member over a new connection.
func (n *Node) ExchangeReadiness(ctx context.Context, id string, m hostreport.Message) (hostreport.Message, error) {
	server, _, _ := n.group.Find(id)
	answer, err := apiReadiness.Call(ctx, n.peers, string(server.Address), m)
	if silent, ok := errors.AsType[*rpc.UnreachableError](err); ok {
		err = silent.Cause()
	}
	return answer, err
}

// ConnectFrom makes a member try TCP connections to this host's node IP or to VIPs.
func (n *Node) ConnectFrom(ctx context.Context, id string, to []netip.AddrPort) ([]hostreport.Outcome, error) {
	server, _, _ := n.group.Find(id)
	return apiConnect.Call(ctx, n.peers, string(server.Address), to)
}

func (h *localHost) answerReadiness(ctx context.Context, m hostreport.Message) (hostreport.Message, error) {
	verifier := h.handlers.Load().Verifier
	if verifier == nil {
		return hostreport.Message{}, rpc.ErrUnsupported
	}
	return verifier.Answer(rpc.CallerOf(ctx).ID, m), nil
}

// answerConnect connects only to the caller and to VIPs, so that a member cannot scan the network through another.
func (h *localHost) answerConnect(ctx context.Context, to []netip.AddrPort) ([]hostreport.Outcome, error) {
	verifier := h.handlers.Load().Verifier
	if verifier == nil {
		return nil, rpc.ErrUnsupported
	}
	server, _, _ := h.shared.Cluster.Find(rpc.CallerOf(ctx).ID)
	caller, err := netip.ParseAddrPort(string(server.Address))
	isForeign := func(t netip.AddrPort) bool { return t.Addr() != caller.Addr() && !verifier.IsVIP(t.Addr()) }
	if err != nil || len(to) > hostreport.MaxTargets || slices.ContainsFunc(to, isForeign) {
		return nil, cluster.Mistake("a member tests only a few ports, on the caller's node IP and on its own VIPs", "configure the same VIPs on all hosts")
	}
	return verifier.Connect(ctx, to), nil
}
