// Package ownaddress decides the address of a host whose configuration names none, so that one file serves all hosts.
//
// A member has the address at which its cluster knows it. Any other host has the first of these:
//   - its entry of cluster.expect;
//   - the address that `vipd init` or `vipd join` has chosen, while the host has that IP;
//   - a guess from the routing table, which lets the daemon run until one of those commands chooses.
package ownaddress

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip/route"
)

// Load is [config.Load] with the host's own address. It changes nothing, whether or not the daemon runs.
func Load(ctx context.Context, file string) (*config.Config, error) {
	cfg, err := config.Load(file)
	if err != nil || cfg.NamesIP() {
		return cfg, err
	}
	if err := Complete(cfg, Ask(ctx, cfg)); err != nil {
		return nil, err
	}
	return cfg, nil
}

// Complete gives cfg the address of this host, unless the file names it.
func Complete(cfg *config.Config, m Membership) (err error) {
	if cfg.NamesIP() {
		return nil
	}
	own := m.Own.Address
	if !own.IsValid() {
		if own, err = outsideCluster(cfg); err != nil {
			return err
		}
	}
	cfg.CompleteAddress(own)
	return nil
}

// outsideCluster returns the address of a host that is no member.
func outsideCluster(cfg *config.Config) (netip.AddrPort, error) {
	network, err := route.ReadNetwork()
	if err != nil {
		return netip.AddrPort{}, err
	}
	vips := VIPsOf(cfg)
	network = withoutVIPs(network, vips)
	if len(cfg.Formation.Expect) > 0 {
		return cfg.ExpectedAddress(network.Has)
	}
	if chosen := Chosen(cfg.DataDir); network.Has(chosen.Addr()) {
		return chosen, nil
	}
	found := Candidates(network, vips, netip.Addr{})
	if len(found) == 0 {
		found = Candidates(network, nil, netip.Addr{})
	}
	if len(found) == 0 {
		return netip.AddrPort{}, cfg.LacksAddress()
	}
	return netip.AddrPortFrom(found[0], cfg.Node.Address.Port()), nil
}

// chosenFile, in the data directory, has the address with which the host is to enter a cluster.
const chosenFile = "address"

// Choose stores the address with which a daemon that starts outside a cluster is to run.
func Choose(dataDir string, address netip.AddrPort) error {
	if err := os.MkdirAll(filepath.Dir(dataDir), 0o755); err != nil { //nolint:gosec // as systemd does for a StateDirectory=
		return err
	}
	if err := os.Mkdir(dataDir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	dir, err := os.Stat(dataDir)
	if err != nil {
		return err
	}
	next, err := renameio.TempFile(dataDir, filepath.Join(dataDir, chosenFile))
	if err != nil {
		return err
	}
	defer next.Cleanup() //nolint:errcheck // it fails only to remove a temporary file
	_, err = next.WriteString(address.String() + "\n")
	if daemonUser := int(dir.Sys().(*syscall.Stat_t).Uid); daemonUser != os.Geteuid() {
		err = errors.Join(err, next.Chown(daemonUser, -1))
	}
	if err != nil {
		return err
	}
	return next.CloseAtomicallyReplace()
}

// Chosen returns what [Choose] has stored, or the zero value.
func Chosen(dataDir string) netip.AddrPort {
	text, _ := os.ReadFile(filepath.Join(dataDir, chosenFile)) // the commands choose again
	address, _ := netip.ParseAddrPort(strings.TrimSpace(string(text)))
	return address
}
