package kernel

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/vip"
)

// This file installs and removes gates on behalf of a daemon that is not running: at boot, and for `vipd release`. A
// gate outlives its process, so that a crashed daemon's VIPs stay blocked. It belongs to an instance, which is named by
// the path of its control socket. Locking that socket ensures that no running daemon loses its gate.

// CloseGate installs a closed gate while no daemon runs, and leaves it in the kernel.
func CloseGate(cfg vip.Config) (err error) {
	if len(cfg.Addresses) == 0 && cfg.Routing.Empty() && len(journaledRoutes(cfg.Instance)) == 0 { // as on a witness
		return nil
	}
	socket, err := control.Claim(cfg.Instance)
	if err != nil {
		return fmt.Errorf("nothing was closed: %w", err)
	}
	defer func() { err = errors.Join(err, socket.Unlock()) }()
	defer func() { err = errors.Join(err, ClearRoutes(cfg)) }()
	if len(cfg.Addresses) == 0 {
		return nil
	}
	if err := clearWithheld(cfg.Instance); err != nil {
		return err
	}
	gate, err := armGate(cfg, zap.NewNop())
	if err != nil {
		return err
	}
	gate.Close()
	return nil
}

// Release removes what a dead daemon has left, and returns the addresses removed.
func Release(cfg vip.Config) (removed []netip.Addr, err error) {
	socket, err := control.Claim(cfg.Instance)
	if err != nil {
		return nil, fmt.Errorf("nothing was released: %w", err)
	}
	defer func() { err = errors.Join(err, socket.Unlock()) }()
	removed, err = vip.Clear(cfg)
	return removed, errors.Join(err, clearWithheld(cfg.Instance), ClearRoutes(cfg))
}

// armGate installs a closed gate. A VIP may still be behind the gate of another
// instance; if that instance's daemon has exited, its gate is removed first.
func armGate(cfg vip.Config, log *zap.Logger) (*vip.Gate, error) {
	for {
		g, err := vip.Arm(cfg, log)
		other, shared := errors.AsType[*vip.SharedError](err)
		if !shared {
			return g, err
		}
		socket := strings.TrimSuffix(other.Instance, withheldSuffix)
		if !control.Ended(socket) {
			return nil, err
		}
		if _, failed := Release(vip.Config{Instance: socket}); failed != nil {
			return nil, err
		}
		log.Info("removed the gate of a stopped instance, which covered a VIP of this one", zap.String("socket", socket))
	}
}
