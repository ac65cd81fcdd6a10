package lab

import (
	"context"
	"errors"
	"net"
	"os"
	"strconv"
)

// health is what the health probes have shown of a host so far.
type health struct {
	well   bool
	series int // probes in a row that speak for the opposite
}

// after returns the health after one more probe, whose error is nil after a success. The answer to an HTTP probe counts
// at once, in both directions. Only silence, and the success of a TCP probe, must repeat.
func (s health) after(err error, cfg BalancerConfig) health {
	if (err == nil) == s.well {
		return health{well: s.well}
	}
	s.series++
	saysYes := err == nil && !cfg.TCP
	saysNo := err != nil && !errors.Is(cause(err), os.ErrDeadlineExceeded)
	if saysYes || saysNo || s.series >= cfg.Threshold {
		return health{well: !s.well}
	}
	return s
}

// healthProbe returns the probe of a load balancer. The error of the probe is nil after a success.
func (h *Host) healthProbe(cfg BalancerConfig) func(context.Context, *Host) error {
	dial, client := h.dialer(cfg.Interval, probeAddress.AsSlice()), h.httpClient(cfg.Interval, probeAddress.AsSlice())
	return func(ctx context.Context, of *Host) error {
		address := net.JoinHostPort(of.Address.String(), strconv.Itoa(cfg.Port))
		if !cfg.TCP {
			_, err := get(ctx, client, address)
			return err
		}
		conn, err := dial(ctx, "tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	}
}
