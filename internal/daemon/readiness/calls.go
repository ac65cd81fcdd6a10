package readiness

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hostreport"
)

// The calls with which hosts verify what a failover needs, and compare their configurations. Paths and bodies are the
// wire format.
//
//nolint:gochecknoglobals // never changed
var (
	readinessCall = rpc.Endpoint[hostreport.Message, hostreport.Message]{Path: "/readiness", SurvivesElection: true}
	connectCall   = rpc.Endpoint[[]netip.AddrPort, []hostreport.Outcome]{Path: "/connect", SurvivesElection: true}
	listingCall   = rpc.Endpoint[drift.Request, drift.Chunk]{Path: "/listing", SurvivesElection: true}
)

// Route registers the handlers of the other members' calls.
func (v *Verifier) Route(r *rpc.Router) {
	readinessCall.Handle(r, func(ctx context.Context, m hostreport.Message) (hostreport.Message, error) {
		return v.Answer(rpc.CallerOf(ctx).ID, m), nil
	})
	listingCall.Handle(r, func(_ context.Context, part drift.Request) (drift.Chunk, error) { return v.ListingChunk(part) })
	connectCall.Handle(r, func(ctx context.Context, to []netip.AddrPort) ([]hostreport.Outcome, error) {
		caller, _ := netip.ParseAddrPort(v.Cluster.Peers().AddressOf(rpc.CallerOf(ctx).ID)) // zero unless it is a member
		return v.connectFor(ctx, caller.Addr(), to)
	})
}

// exchangeWith sends a message to a member over a new connection.
func (v *Verifier) exchangeWith(ctx context.Context, id string, m hostreport.Message) (hostreport.Message, error) {
	answer, err := readinessCall.CallMember(ctx, v.Cluster.Peers(), id, m)
	if silent, ok := errors.AsType[*rpc.UnreachableError](err); ok {
		err = silent.Cause()
	}
	return answer, err
}

// fetchChunk asks a member for a part of the settings that its report has named.
func (v *Verifier) fetchChunk(ctx context.Context, id string, part drift.Request) (drift.Chunk, error) {
	return listingCall.CallMember(ctx, v.Cluster.Peers(), id, part)
}

// ConnectFrom makes a member try TCP connections to this host's node IP or to VIPs.
func (v *Verifier) ConnectFrom(ctx context.Context, id string, to []netip.AddrPort) ([]hostreport.Outcome, error) {
	return connectCall.CallMember(ctx, v.Cluster.Peers(), id, to)
}

// connectFor connects only to the caller and to VIPs, so that a member cannot scan the network through another.
func (v *Verifier) connectFor(ctx context.Context, caller netip.Addr, to []netip.AddrPort) ([]hostreport.Outcome, error) {
	isForeign := func(t netip.AddrPort) bool { return t.Addr() != caller && !v.IsVIP(t.Addr()) }
	if !caller.IsValid() || len(to) > hostreport.MaxTargets || slices.ContainsFunc(to, isForeign) {
		return nil, cluster.Mistake("a member tests only a few ports, on the caller's node IP and on its own VIPs", "configure the same VIPs on all hosts")
	}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		if v.IsVIP(netip.MustParseAddrPort(address).Addr()) {
			return v.DialService(ctx, address) // the node IP may be in another network or family
		}
		return v.Dial(ctx, address)
	}
	return hostreport.Connect(ctx, dial, to), nil
}
