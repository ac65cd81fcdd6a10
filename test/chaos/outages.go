package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/vipd/vipd/test/lab"
)

func carrierLost(_ *rig, b blow) (func() error, string, error) {
	return b.host.PlugCable, "", b.host.PullCable()
}

// poisonedCache points the client's neighbour entry at a MAC address that nobody has. Only vipd repairs it.
func poisonedCache(r *rig, _ blow) (func() error, string, error) {
	return nothing, "", r.Client.IP("neigh replace " + r.Floating.String() + " lladdr 02:00:00:00:de:ad dev eth0 nud reachable")
}

// missedAnnouncements drops gratuitous ARP at the client, and moves the VIP meanwhile.
func missedAnnouncements(r *rig, b blow) (func() error, string, error) {
	repair, err := drop(r.Client, "arp", fmt.Sprintf("arp saddr ip %[1]s arp daddr ip %[1]s", r.Floating))
	ctx, cancel := context.WithTimeout(context.Background(), 2*r.detect)
	defer cancel()
	detail := "with a switchover"
	if got, failed := b.host.Vipd(ctx, "transfer"); failed != nil || got.Code != 0 { // other faults may prevent it
		detail = ""
	}
	return repair, detail, err
}

func serviceDies(r *rig, b blow) (func() error, string, error) {
	r.services.stop(b.host)
	return func() error { return r.services.start(b.host) }, "", nil
}

func allServicesDie(r *rig, _ blow) (func() error, string, error) {
	r.services.stop(r.Hosts...)
	return func() error { return r.services.start(r.Hosts...) }, "", nil
}

// firewalled blocks the service on the VIP only, so that the host's own check still passes.
func firewalled(r *rig, b blow) (func() error, string, error) {
	repair, err := drop(b.host, "ip", fmt.Sprintf("ip daddr %s tcp dport %d", r.Floating, servicePort))
	return repair, "", err
}

func allDisksFull(r *rig, _ blow) (func() error, string, error) {
	each := func(do func(*lab.Disk) error) (err error) {
		for _, d := range r.disks {
			err = errors.Join(err, do(d))
		}
		return err
	}
	return func() error { return each((*lab.Disk).Empty) }, "", each((*lab.Disk).Fill)
}

// drop drops the matching packets that arrive at a host. One rule per host and family can be active.
func drop(h *lab.Host, family, match string) (repair func() error, err error) {
	nft := func(script string) error {
		_, err := h.Run(context.Background(), "nft", script)
		return err
	}
	return func() error { return nft("delete table " + family + " chaos") },
		nft(fmt.Sprintf("table %s chaos { chain input { type filter hook input priority 0; %s drop; }; }", family, match))
}
