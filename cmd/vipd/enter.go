package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/vip/route"
)

// This file prepares `vipd init` and `vipd join` without --vip, on a host whose operator has written the file.

// readyToEnter returns a client of the daemon, which then has the address with which this host is to enter the cluster.
// peer is "" on the first host.
func (o *options) readyToEnter(ctx context.Context, r setup.Request, peer string) (*control.Client, error) {
	daemon, err := o.client()
	if err != nil || o.socket != "" {
		return daemon, err
	}
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		return nil, o.whyNoDaemon(ctx, err)
	}
	present, _ := netip.ParseAddrPort(s.Node.Address) // the daemon has printed it
	if s.Cluster.ID != "" {
		return daemon, r.CheckAddress(present, "this host is a member already")
	}
	if setup.HasExample(o.config) {
		return nil, notSetUp("this host is not set up", o.config)
	}
	cfg, err := ownaddress.Load(ctx, o.config)
	if err != nil {
		return nil, err
	}
	network, err := route.ReadNetwork()
	if err != nil {
		return nil, err
	}
	if err := cfg.CheckListeners(network.Has); err != nil {
		return nil, err
	}
	if cfg.NamesIP() || len(cfg.Formation.Expect) > 0 {
		return daemon, r.CheckAddress(present, "the configuration has another address")
	}
	var member netip.AddrPort
	if peer != "" {
		if member, err = r.ResolvePeer(ctx, peer); err != nil {
			return nil, err
		}
	}
	chosen, err := r.AddressFor(cfg, member, network)
	if err != nil || chosen == present {
		return daemon, err
	}
	return daemon, moveDaemon(ctx, daemon, cfg, chosen)
}

// moveDaemon gives a daemon that is in no cluster another address.
func moveDaemon(ctx context.Context, daemon *control.Client, cfg *config.Config, to netip.AddrPort) error {
	cfg.SetNodeAddress(to)
	if err := cfg.CheckOwnAddress(); err != nil {
		return err
	}
	if err := tryPeerPort(ctx, to); err != nil {
		return err
	}
	if err := ownaddress.Choose(cfg.DataDir, to); err != nil {
		return fmt.Errorf("store this host's address: %w", err)
	}
	if _, err := daemon.Restart(ctx, control.Restart{}); err != nil {
		return fmt.Errorf("give vipd the address %s: %w", to, err)
	}
	return nil
}

// whyNoDaemon returns the problems of the file that would make a start fail, or else unanswered, the error of a call.
func (o *options) whyNoDaemon(ctx context.Context, unanswered error) error {
	if !isStopped(config.SocketOf(o.config)) {
		return unanswered
	}
	cfg, err := ownaddress.Load(ctx, o.config)
	if err == nil && (os.Geteuid() == 0 || cfg.CheckDataDir() == nil) { // to another user, the daemon's directory looks foreign
		_, err = checkMember(cfg)
	}
	if _, isOfFile := errors.AsType[*config.Errors](err); isOfFile {
		return fmt.Errorf("vipd: the daemon is not running, and cannot start with this file:\n%w", err)
	}
	return unanswered
}

// isStopped reports whether no daemon has that control socket.
func isStopped(socket string) bool {
	_, err := os.Lstat(socket)
	return errors.Is(err, os.ErrNotExist) || control.Ended(socket)
}

// notSetUp is the error for a host that has no configuration but the package's example.
func notSetUp(what, file string) error {
	return &control.Error{
		Message: what + ": " + file + " is still the example, and names no VIP of yours",
		Advice: "on the first host, run `" + config.Command("vipd init --vip IP --service UNIT", file) + "`; on the others, run the whole command, with --vip, " +
			"that `vipd token create` prints on a member, or copy a member's file here and start vipd",
		Code: control.CodeFailed,
	}
}
