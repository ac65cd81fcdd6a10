package main

import (
	"fmt"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

const (
	detect        = 500 * time.Millisecond // vipd's default
	storeDelay    = 2 * time.Millisecond   // of each request to the witness's store
	probeInterval = 5 * time.Second        // of the load balancer: the shortest that Azure allows
	probePort     = 761

	// With priority 100, keepalived detects a failure after 3.6 intervals (RFC 9568 §6.1): 505 ms.
	tunedInterval = 140 * time.Millisecond
)

// The names of the systems, in samples and on the page.
const (
	plain       = "vipd"
	relayed     = "vipd, relay"
	tenGroups   = "vipd, 10 groups"
	witnessed   = "vipd, 2 hosts and a store witness"
	keepDefault = "keepalived, defaults"
	keepTuned   = "keepalived, advert_int 0.14"
)

// service says how Apache runs on the hosts.
type service int

const (
	noService  service = iota
	onHolder           // the notify script starts and stops it
	everywhere         // all the time
)

// system describes what runs in a lab.
type system struct {
	name  string
	hosts int
	// phase is the range of the random wait before a fault: a multiple of the heartbeat interval.
	phase time.Duration
	// stagger is the mean time between the faults in two labs, so that their elections rarely coincide.
	stagger time.Duration

	keepalived bool
	advert     time.Duration // 0 is keepalived's default

	groups, addresses int
	relay, witness    bool

	service  service
	balancer bool
}

func plainVipd() system {
	return system{name: plain, hosts: 3, phase: detect * 15 / 100, stagger: 80 * time.Millisecond}
}

func relayVipd() system {
	s := plainVipd()
	s.name, s.relay = relayed, true
	return s
}

func groupedVipd(name string, groups int) system {
	s := plainVipd()
	s.name, s.groups = name, groups
	s.stagger = 200 * time.Millisecond
	return s
}

func witnessVipd() system {
	s := plainVipd()
	s.name, s.hosts, s.witness = witnessed, 2, true
	return s
}

func servingVipd() system {
	s := relayVipd()
	s.service, s.balancer, s.stagger = everywhere, true, 250*time.Millisecond
	return s
}

func defaultKeepalived() system {
	return system{name: keepDefault, hosts: 3, phase: time.Second, keepalived: true}
}

func tunedKeepalived() system {
	return system{name: keepTuned, hosts: 3, phase: 5 * tunedInterval, keepalived: true, advert: tunedInterval}
}

// balanced puts a system behind the load balancer, whose probes then determine the phase.
func balanced(s system) system {
	s.service, s.balancer, s.phase = onHolder, true, probeInterval
	return s
}

// start starts the service and the daemon on the host with the given index.
func (s system) start(h *lab.Host, index int, vipd string) (_ *lab.Daemon, err error) {
	notify := ""
	switch s.service {
	case onHolder:
		notify, err = h.InstallApache()
	case everywhere:
		err = h.RunApache()
	case noService:
	}
	if err != nil {
		return nil, err
	}
	if s.keepalived {
		// With adjacent priorities, both backups would take over at once.
		return h.StartKeepalived(lab.KeepalivedConfig{Priority: 150 - 50*index, AdvertInt: s.advert, Notify: notify})
	}
	cfg := lab.VipdConfig{Binary: vipd, Detect: detect, Groups: s.groups, Further: max(0, s.addresses-1), Notify: notify}
	if s.witness {
		if cfg.More, err = h.UseStore(); err != nil {
			return nil, err
		}
	}
	if s.relay {
		cfg.More += "\nrelay: true"
	}
	if s.relay || s.balancer {
		cfg.Interface = "lo"
		cfg.More += fmt.Sprintf("\nprobe: {listen: '0.0.0.0:%d'}", probePort)
	}
	return h.StartVipd(cfg)
}
