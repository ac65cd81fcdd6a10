package main

import (
	"context"
	"net"

	"github.com/vipd/vipd/test/lab"
)

// tunnels attacks the tunnel by which hosts pass packets on to the holder.
func tunnels() []attack {
	return []attack{
		{
			name: "tunnel", does: "greetings and packets for the address through the relay's tunnel, with one key after another",
			at: tunnel, callers: 4, speak: greetings,
		},
	}
}

func greetings(ctx context.Context, c net.Conn) {
	for ctx.Err() == nil {
		lab.GuessTunnel(ctx, c)
	}
}
