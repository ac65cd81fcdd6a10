package vip

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/bpf"
)

// Try tests whether the daemon could arm a gate and run its relay on this host.
// It changes nothing on the host's interfaces and leaves nothing in the kernel.
//
// It loads and tests the programs with at most the systemd unit's capabilities,
// and looks for conflicting qdiscs and filters. With CAP_SYS_ADMIN, as in a
// root shell, it also attaches the programs in a scratch network namespace.
func Try(cfg Config) error { return try(cfg, hasTCX) }

func try(cfg Config, hasTCX func() (bool, error)) error {
	var tcx bool
	err := inScratchNamespace(func(isolated bool) error {
		return withUnitCapabilities(func() error {
			g, err := load(cfg, zap.NewNop())
			if err != nil {
				return explainBPF(err)
			}
			defer g.discard()
			if tcx, err = hasTCX(); err != nil {
				return err
			}
			g.tcx = tcx
			return g.try(isolated)
		})
	})
	if err == nil {
		err = findObstacles(cfg, tcx)
	}
	if err != nil {
		return fmt.Errorf("make a gate: %w", err)
	}
	return nil
}

// try tests a loaded gate. It attaches the programs only in an isolated namespace.
func (g *Gate) try(isolated bool) error {
	if err := g.selfTest(); err != nil {
		return err
	}
	if isolated {
		if err := g.tryAttach(); err != nil {
			return err
		}
	}
	if g.relay == nil {
		return nil
	}
	if err := g.relay.try(isolated); err != nil {
		return fmt.Errorf("relay: %w", err)
	}
	return nil
}

// tryAttach gates lo.
func (g *Gate) tryAttach() error {
	if g.tcx {
		if err := g.ensureLabels(); err != nil {
			return err
		}
	}
	lo, err := netlink.LinkByIndex(loopback)
	if err != nil {
		return fmt.Errorf("find lo: %w", explainNetlink(err))
	}
	return g.checkLink(lo)
}

// try loads the programs for a dummy uplink. In an isolated namespace, it also
// creates the tunnel and attaches them, with lo as the uplink.
func (r *Relay) try(isolated bool) error {
	r.programs.Uplink = loopback
	r.programs.MTU = 1500
	r.programs.MAC = make([]byte, 6)
	if err := r.load(); err != nil || !isolated {
		return err
	}
	tunnel, err := r.tunnel()
	if err != nil {
		return err
	}
	lo := linkAt(loopback)
	return errors.Join(r.attach(tunnel, bpf.FromTunnel), r.attach(lo, bpf.FromUplink), r.attach(lo, bpf.ToUplink))
}

// findObstacles returns what would keep the programs off the host's interfaces. With tcx, only lo
// (for the labels) and the relay's uplink need tc filters.
func findObstacles(cfg Config, tcx bool) error {
	links, err := netstate.Links()
	if err != nil {
		return fmt.Errorf("list links: %w", explainNetlink(err))
	}
	uplink := 0
	if cfg.Relay != nil {
		link, err := uplinkOf(cfg.Relay.Own)
		if err == nil {
			uplink = link.Attrs().Index
		} else if !errors.Is(err, errNoUplink) { // the caller checks node.address
			return fmt.Errorf("relay: %w", err)
		}
	}
	unfiltered, _ := netstate.Unfiltered() // after an error, each interface is asked
	for _, link := range links {
		if a := link.Attrs(); !unfiltered[a.Index] && (!tcx || a.Index == loopback || a.Index == uplink) {
			if err := findObstacle(link, tcx); err != nil && exists(link) {
				return fmt.Errorf("%s: %w", a.Name, err)
			}
		}
	}
	return nil
}

func findObstacle(link netlink.Link, tcx bool) error {
	if _, err := replaceableIngress(link); err != nil || tcx {
		return err
	}
	for _, d := range []direction{ingress, egress} {
		if _, err := firstFilters(link, d); err != nil {
			return err
		}
	}
	return nil
}

// inScratchNamespace runs f on the calling goroutine in a new network namespace, which ends with f.
// If the caller may not create one, f runs where the caller is, and isolated is false.
func inScratchNamespace(f func(isolated bool) error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if !effectiveCapabilities().has(unix.CAP_SYS_ADMIN) {
		return f(false)
	}
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return f(false)
	}
	defer home.Close()
	enterHome := func() error { return unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) }
	if enterHome() != nil || unix.Unshare(unix.CLONE_NEWNET) != nil { // first verify that it can return
		return f(false)
	}
	defer func() {
		if err := enterHome(); err != nil {
			panic(fmt.Errorf("return to the network namespace: %w", err)) // other goroutines would run in the wrong one
		}
	}()
	return f(true)
}
