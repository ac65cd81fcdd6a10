package election

import (
	"context"
	"net"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/link"
)

// The methods in this file run on every host.

// connectBeats opens a connection for batched heartbeats to the member at
// address.
func (p *peers) connectBeats(ctx context.Context, address string) (net.Conn, raft.ServerID, error) {
	conn, err := p.port.ConnectBeats(ctx, address)
	if err != nil {
		return nil, "", err
	}
	return conn, raft.ServerID(link.PeerOf(conn).ID), nil
}

// serveBeats serves batched heartbeats from other members until the port is
// closed.
func (h *localHost) serveBeats() {
	var serving sync.WaitGroup
	defer serving.Wait()
	for {
		conn, err := h.peers.port.Beats().Accept()
		if err != nil {
			return
		}
		serving.Go(func() { h.beat.Serve(conn, link.PeerOf(conn).ID) })
	}
}
