package main

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/vip"
)

// This file has the methods of [setup.CutoverSite] that look at this host's network and at the other hosts.

func (d *cutoverDaemon) Bound() (bound, all int) {
	for _, group := range d.cfg.All() {
		if len(group.VIP.Addresses) == 0 {
			continue
		}
		all++
		if foreign, _ := vip.NewBinder(group.VIP).Foreign(); len(foreign) > 0 { // [preflight.Try] reports an error
			bound++
		}
	}
	return bound, all
}

func (d *cutoverDaemon) checkKeepalivedHolds(context.Context) error {
	if bound, all := d.Bound(); bound < all {
		return hint.New("keepalived was started, but has not taken the VIP yet",
			"see `journalctl -t Keepalived_vrrp`, before you roll the other hosts back")
	}
	return nil
}

func (d *cutoverDaemon) Addresses() (own []netip.Addr, _ error) {
	found, err := netstate.Addresses(0, 0, nil)
	for _, address := range found {
		ip, _ := netip.AddrFromSlice(address.IP)
		own = append(own, ip.Unmap())
	}
	return own, err
}

func (d *cutoverDaemon) Listeners(k cutover.Keepalived) ([]string, error) {
	return cutover.Listeners(d.plan.VIPs, k)
}

func (d *cutoverDaemon) Ask(ctx context.Context, backup string) (cutover.Answer, error) {
	ctx, end := control.BeginProgress(ctx, backup+" to answer")
	defer end()
	if _, _, err := net.SplitHostPort(backup); err != nil {
		backup = net.JoinHostPort(strings.Trim(backup, "[]"), strconv.Itoa(int(d.cfg.Node.Address.Port())))
	}
	a, err := cutover.Ask(ctx, d.cfg.Node.Address, backup)
	a.CallBackFailure = display.Plain(a.CallBackFailure)
	return a, err
}

// Survey listens for adverts while it probes for the VIPs. detect is the time of three adverts.
func (d *cutoverDaemon) Survey(ctx context.Context, conf cutover.Conf) (setup.Survey, error) {
	ctx, end := control.BeginProgress(ctx, "a sign of the VIP's master")
	defer end()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	heard, err := cutover.HearAdvert(ctx, d.plan.VIPs, conf)
	if err != nil {
		return setup.Survey{}, err
	}
	survey := setup.Survey{Sighting: setup.Vacant}
	limit := time.Now().Add(2*d.cfg.Detect + 3*time.Second) // a failover may be under way
	for time.Now().Before(limit) {
		if survey.Sighting != setup.Taken {
			survey = d.probe(survey)
			if survey.Sighting == setup.Taken {
				limit = time.Now().Add(d.cfg.Detect + time.Second)
			}
		}
		select {
		case <-heard:
			return setup.Survey{Sighting: setup.Advertised}, nil
		case <-ctx.Done():
			return survey, ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
	return survey, nil
}

// probe asks once who answers for the VIPs, and returns what is known then.
func (d *cutoverDaemon) probe(known setup.Survey) setup.Survey {
	for _, group := range d.cfg.All() {
		owners, proxied, err := vip.NewBinder(group.VIP).Probe(vip.Questions)
		switch {
		case len(owners) > 0:
			return setup.Survey{Sighting: setup.Taken, Owner: owners[0].String()}
		case err != nil, len(proxied) > 0, !canProbe(group):
			known.Sighting = setup.Unknown
		}
	}
	return known
}

// canProbe reports whether a holder would answer a probe from this host.
func canProbe(group *config.Config) bool {
	isSilent := func(a vip.Address) bool {
		link, err := net.InterfaceByName(a.Interface)
		return err != nil || link.Flags&net.FlagRunning == 0 || link.Flags&net.FlagBroadcast == 0
	}
	isSteered := group.Cloud != nil || group.Probe.Listen.IsValid()
	isAsked := group.VIP.Announce && !group.VIP.NoDuplicateCheck && !isSteered
	return len(group.VIP.Addresses) == 0 || (isAsked && !slices.ContainsFunc(group.VIP.Addresses, isSilent))
}
