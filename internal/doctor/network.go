package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip/lan"
)

// connectTimeout allows for one SYN retransmission, which follows after 1 s (RFC
// 6298 §2).
const connectTimeout = 2500 * time.Millisecond

// ports connects to each other host's peer port, from the node IP as vipd does. Unlike the status, it tells a stopped
// daemon from a firewall, and works outside a cluster.
func ports(ctx context.Context, h *Host) ([]Finding, error) {
	peers, err := h.peers()
	dial := peerport.DialFrom(h.cfg.Node.Address.Addr())
	var found []Finding
	for _, p := range peers {
		err := connect(ctx, dial, p)
		if ctx.Err() != nil {
			return found, context.Cause(ctx)
		}
		if err != nil {
			f := Finding{
				What:   fmt.Sprintf("%s does not accept connections on %s: %v", p.name, p.address, err),
				Why:    "the two hosts cannot vote for each other, so the cluster tolerates one failure less",
				Remedy: h.remedyFor(p, err),
			}
			f = h.explaining(f, diag.CodeMemberUnreachable, p.name)
			found = append(found, h.explaining(f, diag.CodePeerLinkBlocked, h.cfg.Node.Name))
		}
	}
	if c := h.status.Cluster; c.Paired() {
		for i := range found {
			found[i].Why = "the hosts of the pair cannot meet, so there is no switchover, and each takes the other for silent"
		}
	} else if len(c.Members)-len(found) < c.Quorum.Needed {
		for i := range found {
			found[i].Why = "this host has no quorum: the VIP is down, unless the other hosts have a quorum among themselves"
		}
	}
	return found, err
}

func connect(ctx context.Context, dial peerport.Dialer, p peer) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := dial(ctx, p.address.String())
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err // without both addresses
	}
	if err != nil {
		return err
	}
	return conn.Close()
}

func (h *Host) remedyFor(p peer, err error) string {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Sprintf("`systemctl start %s` on %s", config.Unit(h.cfg.Name), p.name)
	}
	return fmt.Sprintf("is %s up? if it is, let TCP port %d through, in both directions: "+
		"`vipd doctor` on %s looks at its firewall; check the cloud's security rules too",
		p.name, p.address.Port(), p.name)
}

// largePackets finds hosts that small packets reach and large ones do not.
func largePackets(ctx context.Context, h *Host) ([]Finding, error) {
	peers, err := h.peers()
	var found []Finding
	var silent []string
	for _, p := range peers {
		size, err := lan.LostSize(ctx, h.cfg.Node.Address.Addr(), p.address.Addr())
		if err != nil {
			return found, err
		}
		if size == 0 && !answersPing(h.cfg.Node.Address.Addr(), p.address.Addr()) {
			silent = append(silent, p.name)
		}
		if size > 0 {
			lost := diag.LargePacketsLost(fmt.Sprintf("of %d bytes to %s", size, p.name))
			found = append(found, findingOf(lost, "connections of the service hang as soon as they send much data"))
		}
	}
	if len(silent) > 0 {
		err = noPing(silent)
	}
	return found, err
}

func noPing(hosts []string) error {
	return errors.New("no answer to `ping` from " + strings.Join(hosts, ", "))
}

// answersPing sends a few echo requests, and waits briefly for one answer.
func answersPing(own, peer netip.Addr) bool {
	conn, err := lan.DialEcho(own, peer)
	if err != nil {
		return false
	}
	defer conn.Close()
	for seq := range 5 {
		_ = conn.Ask(seq, lan.EchoSize) // a request that can't leave gets no answer
	}
	_ = conn.SetDeadline(time.Now().Add(time.Second)) // can't fail on an open socket
	_, _, err = conn.Answer()
	return err == nil
}

// directRouting says whether the inspections can judge IPVS, for which they need the members.
func directRouting(_ context.Context, h *Host) ([]Finding, error) {
	if h.statusErr != nil && h.facts().RoutesDirectly() {
		return nil, errNoDaemon
	}
	return nil, nil
}
