package health

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
)

// TCP checks that a port accepts connections. It sends nothing.
type TCP struct {
	Address netip.AddrPort
}

func (t TCP) try(ctx context.Context) error {
	conn, err := connect(ctx, "tcp", t.Address.String())
	if err != nil {
		return err
	}
	return conn.Close()
}

// connect is net.Dialer.DialContext with a more readable error. Go's dialer
// also guards against self-connection, which can make a closed port in the
// ephemeral range look open (TCP simultaneous open, RFC 9293 §3.5).
func connect(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err == nil {
		return conn, nil
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err // "connect: connection refused" says connect twice
	}
	return nil, fmt.Errorf("connect to %s: %w", address, err)
}
