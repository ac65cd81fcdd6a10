package ports

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// ListenForPeers opens the peer port on node.address, unless it is inherited. It retries for up to 5 s, because
// a new IPv6 address is unusable during duplicate address detection (RFC 4862
// §5.4).
func ListenForPeers(ctx context.Context, p *restart.Process, address netip.AddrPort) (net.Listener, error) {
	if inherited := inheritedListener(p, address); inherited != nil {
		return inherited, nil
	}
	const (
		timeout = 5 * time.Second
		pause   = 100 * time.Millisecond
	)
	began := time.Now()
	for {
		listener, err := peerport.Listen(ctx, address)
		if err == nil {
			return listener, nil
		}
		if !errors.Is(err, syscall.EADDRNOTAVAIL) || time.Since(began) > timeout || !wait.Sleep(ctx, pause) {
			return nil, cannotListen(err)
		}
	}
}

// TryAddress checks that an address is usable by briefly listening on an
// ephemeral port.
func TryAddress(ctx context.Context, own netip.Addr) error {
	return TryPeerPort(ctx, netip.AddrPortFrom(own, 0))
}

// TryPeerPort listens briefly.
func TryPeerPort(ctx context.Context, at netip.AddrPort) error {
	listener, err := peerport.Listen(ctx, at)
	if err != nil {
		return cannotListen(err)
	}
	return listener.Close()
}

// cannotListen adds a hint if the port is taken or the address can't be used.
func cannotListen(err error) error {
	err = fmt.Errorf("listen for the other hosts on node.address: %w", err)
	var advice string
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		advice = "`ss -ltnp` shows who has the port; a vipd that was stopped while its disk hangs keeps it until the disk answers"
	case errors.Is(err, syscall.EADDRNOTAVAIL): // a duplicate IPv6 address stays on its interface but is unusable (RFC 4862 §5.4.5)
		advice = "`ip address` shows why: its interface must be up, and \"dadfailed\" means that another host has the same address"
	default:
		return err
	}
	return hint.Add(err, advice)
}
