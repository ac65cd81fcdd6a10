package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/vip"
)

func machineID(context.Context, Subject) []diag.Diagnostic {
	if datadir.MachineID() != "" {
		return nil
	}
	return []diag.Diagnostic{diag.NoMachineID(preflight.ErrNoMachineID.Error(), hint.Of(preflight.ErrNoMachineID))}
}

func widePrefixes(_ context.Context, s Subject) (found []diag.Diagnostic) {
	vips := s.Config.Floating()
	for _, a := range vips {
		if own, wider := narrowerSubnet(a.Prefix, prefixesOn(a.Interface), vips); wider {
			found = append(found, diag.VIPPrefixWide(a.Prefix, a.Interface, own))
		}
	}
	return found
}

// prefixesOn returns the addresses of an interface; none if they cannot be read.
func prefixesOn(name string) []netip.Prefix {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return nil
	}
	return hostfacts.PrefixesOn(*link)
}

// narrowerSubnet returns the host's own subnet among the addresses of a VIP's interface, and whether the VIP's prefix
// is wider. The VIPs, which a holder has bound as single addresses, are no subnets of the host.
func narrowerSubnet(prefix netip.Prefix, onLink []netip.Prefix, vips []vip.Address) (own netip.Prefix, wider bool) {
	for _, p := range onLink {
		isVIP := slices.ContainsFunc(vips, func(a vip.Address) bool { return a.Prefix.Addr() == p.Addr() })
		if !isVIP && p.Overlaps(prefix) && (!own.IsValid() || p.Bits() < own.Bits()) {
			own = p.Masked()
		}
	}
	return own, own.Bits() > prefix.Bits()
}

// adminPort listens on an ephemeral port of admin.listen's address, since a running daemon may have the configured one.
func adminPort(ctx context.Context, s Subject) []diag.Diagnostic {
	admin := s.Config.Admin
	if !admin.Listen.IsValid() {
		return nil
	}
	if err := admin.TLS.Check(); err != nil {
		return []diag.Diagnostic{diag.AdminUnusable("monitoring cannot reach this host: "+err.Error(), hint.Of(err))}
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(admin.Listen.Addr(), 0).String())
	if err != nil {
		text := fmt.Sprintf("cannot listen for monitoring on %s: %v", admin.Listen, errors.Unwrap(err))
		return []diag.Diagnostic{diag.AdminUnusable(text, "")}
	}
	_ = listener.Close() // it had no connections
	return nil
}

// unitWarnings returns what is unwise about the units that vipd or its hooks start on this host.
func unitWarnings(ctx context.Context, s Subject) (all []diag.Diagnostic) {
	cfg := s.Config
	var listed []config.Service
	hooks := false
	for _, part := range cfg.All() {
		listed = append(listed, part.Services...)
		hooks = hooks || part.Hooks.Notifies()
	}
	for _, part := range cfg.All() {
		for i, item := range part.Services {
			warnings, _ := services.Inspect(ctx, systemd.Bus{}, item, listed) // preflight.Try reports the error
			all = append(all, warnings...)
			if os.Geteuid() == 0 {
				all = append(all, services.Validate(ctx, cfg.AgentHost(part.Group), item, i == 0)...)
			}
		}
	}
	if hooks {
		all = append(all, services.InspectOrder(ctx, config.Unit(cfg.Name)+".service", listed)...)
	}
	return all
}
