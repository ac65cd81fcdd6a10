package hostreport

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"syscall"
)

// Outcome is the result of an attempt to open a TCP connection. It is empty if no attempt could be made.
type Outcome string

// The outcomes.
const (
	Connected Outcome = "connected"
	Refused   Outcome = "refused" // nothing listens, or a firewall pretends so
	Dropped   Outcome = "dropped" // no answer, or a firewall's rejection
)

// MaxTargets limits the connections that one request asks a member to try.
const MaxTargets = 64

// Connect tries all targets at once, for at most [Timeout]. It sends no data.
func Connect(ctx context.Context, dial func(context.Context, string) (net.Conn, error), to []netip.AddrPort) []Outcome {
	limited, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	outcomes := make([]Outcome, len(to))
	var trying sync.WaitGroup
	for i, target := range to {
		trying.Go(func() {
			conn, err := dial(limited, target.String())
			failure, _ := errors.AsType[net.Error](err)
			switch {
			case err == nil:
				outcomes[i] = Connected
				_ = conn.Close()
			case errors.Is(err, syscall.ECONNREFUSED):
				outcomes[i] = Refused
			case ctx.Err() != nil:
			case failure != nil && failure.Timeout(), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.EACCES):
				outcomes[i] = Dropped
			}
		})
	}
	trying.Wait()
	return outcomes
}

// Target returns the VIP and the port of a value of drill.probe, or the zero value if that is empty.
func Target(probe string) netip.AddrPort {
	u, err := url.Parse(probe)
	if err != nil {
		return netip.AddrPort{}
	}
	ip, err := netip.ParseAddr(u.Hostname())
	if err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip, PortOf(probe))
}

// PortOf returns the TCP port of a URL, or 0.
func PortOf(address string) uint16 {
	u, err := url.Parse(address)
	if err != nil {
		return 0
	}
	port, _ := strconv.ParseUint(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]), 10, 16)
	return uint16(port)
}
