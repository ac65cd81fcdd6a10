package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// Many short runs, since the machine's speed varies more than the paths differ.
const (
	throughputRounds = 100
	throughputAmount = "64M"
)

// The names of the paths.
const (
	bare      = "without vipd"
	bareAgain = "another host without vipd, as a control"
	bareVXLAN = "plain VXLAN forwarding"
	viaRelay  = "through the relay"

	oneAddress    = "1 VIP"
	manyAddresses = "1,000 VIPs"
	manyGroups    = "20 groups"
	toVIP         = ", VIP traffic"
	toHost        = ", other traffic"
)

// offloaded names the samples of a path. The client's interface has Linux's defaults.
const offloaded = "with segmentation offload"

// path is a way from a lab's client to an address of a host.
type path struct {
	name string
	lab  *lab.Lab
	to   netip.Addr
}

// paths collects the paths, and the labs that they need.
type paths struct {
	all     []path
	labs    []*lab.Lab
	servers []*lab.Host
}

// measureThroughput measures all paths in turn, in a new order each round, so that a drift of the
// machine's speed affects them alike.
func measureThroughput(ctx context.Context, b *bench, r *record) (err error) {
	var p paths
	defer func() {
		for _, l := range p.labs {
			err = errors.Join(err, l.Close())
		}
	}()
	if err := errors.Join(p.addBaselines(ctx), p.addControl(), p.addGates(ctx, b.vipd), p.addRelay(ctx, b.vipd)); err != nil {
		r.fail(err) // the other paths are still of use
	}
	lab.Pause(ctx, 3*time.Second) // until the VIPs have been announced
	b.note("%d paths are ready", len(p.all))
	return p.measure(ctx, b.runs(throughputRounds), r)
}

// measure runs rounds over all paths. It drops a path that fails, so that all samples stay paired.
func (p *paths) measure(ctx context.Context, rounds int, r *record) error {
	for range rounds {
		rand.Shuffle(len(p.all), func(i, j int) { p.all[i], p.all[j] = p.all[j], p.all[i] })
		var working []path
		for _, way := range p.all {
			rate, err := way.rate(ctx, throughputAmount)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				r.fail(fmt.Errorf("%s: %w", way.name, err))
				continue
			}
			r.add(key(way.name, offloaded), rate)
			working = append(working, way)
		}
		p.all = working
	}
	return nil
}

// add routes the client's packets for an address to the host via.
func (p *paths) add(name string, l *lab.Lab, via, host *lab.Host, to netip.Addr) error {
	p.all = append(p.all, path{name, l, to})
	if !slices.Contains(p.servers, host) {
		p.servers = append(p.servers, host)
		if err := startIperfServer(host); err != nil {
			return err
		}
	}
	if to == via.Address {
		return nil
	}
	return l.Client.IP(fmt.Sprintf("route replace %s/32 via %s", to, via.Address))
}

// addBaselines adds a host without vipd, reached directly and through a VXLAN tunnel from another
// host. As with the relay, the answers return through the tunnel.
func (p *paths) addBaselines(ctx context.Context) error {
	l, err := lab.New(lab.Config{Hosts: 3})
	if err != nil {
		return err
	}
	p.labs = append(p.labs, l)
	direct, server, entrance := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	tunnel := func(h, peer *lab.Host, own, other int, route netip.Addr) error {
		return h.IP(fmt.Sprintf("link add vx0 type vxlan id 7 local %s remote %s dstport 4789 dev eth0 udpcsum", h.Address, peer.Address),
			fmt.Sprintf("addr add 192.0.2.%d/30 dev vx0", own), "link set vx0 up", fmt.Sprintf("route add %s/32 via 192.0.2.%d", route, other))
	}
	_, err = entrance.Run(ctx, "sysctl", "-q", "net.ipv4.ip_forward=1")
	return errors.Join(err, server.IP("addr add "+l.Floating.String()+"/32 dev lo"),
		tunnel(server, entrance, 1, 2, l.Client.Address), tunnel(entrance, server, 2, 1, l.Floating),
		p.add(bare, l, direct, direct, direct.Address), p.add(bareVXLAN, l, entrance, server, l.Floating))
}

// addControl adds a path that is the same as the baseline. Its ratio shows the method's own error.
func (p *paths) addControl() error {
	l, err := lab.New(lab.Config{Hosts: 1})
	if err != nil {
		return err
	}
	p.labs = append(p.labs, l)
	return p.add(bareAgain, l, l.Hosts[0], l.Hosts[0], l.Hosts[0].Address)
}

// addGates adds clusters of one host, which keeps the background load low.
func (p *paths) addGates(ctx context.Context, vipd string) error {
	for _, s := range []system{{name: oneAddress}, {name: manyAddresses, addresses: 1000}, {name: manyGroups, groups: 20}} {
		s.hosts = 1
		a, err := openArena(ctx, s, vipd)
		if err != nil {
			return err
		}
		p.labs = append(p.labs, a.Lab)
		h := a.Hosts[0]
		if err := errors.Join(p.add(s.name+toVIP, a.Lab, h, h, a.vips()[0]), p.add(s.name+toHost, a.Lab, h, h, h.Address)); err != nil {
			return err
		}
	}
	return nil
}

func (p *paths) addRelay(ctx context.Context, vipd string) error {
	a, err := openArena(ctx, relayVipd(), vipd)
	if err != nil {
		return err
	}
	p.labs = append(p.labs, a.Lab)
	holder, err := a.holder(ctx)
	if err != nil {
		return err
	}
	return p.add(viaRelay, a.Lab, a.Others(holder)[0], holder, a.Floating)
}
