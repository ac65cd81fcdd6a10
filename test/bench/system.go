package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/lab"
)

const (
	detect        = 500 * time.Millisecond // vipd's default
	storeDelay    = 2 * time.Millisecond   // of each request to the witness's store
	probeInterval = 5 * time.Second        // of the load balancer: the shortest that Azure allows
	probePort     = 761
)

// The names of the systems, in samples and on the page.
const (
	plain       = "vipd"
	relayed     = "vipd, relay"
	tenGroups   = "vipd, 10 groups"
	withLinks   = "vipd, 10 groups, 100 interfaces"
	mostGroups  = "vipd, 32 groups"
	witnessed   = "vipd, 2 hosts and a store witness"
	keepDefault = "keepalived, defaults"
	keepTuned   = "keepalived, advert_int 0.14"
	keepMost    = keepTuned + ", 32 instances"
	paceDefault = "Pacemaker, defaults"
	paceTuned   = "Pacemaker, token 500"
)

// service says how Apache runs on the hosts.
type service int

const (
	noService  service = iota
	onHolder           // the notify script starts and stops it
	everywhere         // all the time
	monitored          // all the time, unless it dies; the system checks it
)

// system describes what runs in a lab.
type system struct {
	name  string
	hosts int
	// phase is the range of the random wait before a fault: a multiple of the heartbeat interval.
	phase time.Duration
	// stagger is the mean time between the faults in two labs, so that their elections rarely coincide.
	stagger time.Duration
	// rest is the pause after a repair, in which the standbys connect to each other.
	rest time.Duration

	probes time.Duration // the time between probes; 0 is a millisecond
	detect time.Duration // 0 is vipd's default

	pacemaker bool
	token     time.Duration // 0 is Corosync's default

	keepalived   bool
	advert       time.Duration // 0 is keepalived's default
	preemptDelay time.Duration

	groups, addresses int
	interfaces        int  // further veth interfaces on the first host, which then holds all groups
	busyLoops         int  // run beside each fault
	weighted          bool // the daemons have the CPU weight of their unit, and the busy loops that of another service
	relay, witness    bool
	votesOnly         bool // the last host is a witness
	pair              pair.Mode
	fenced            bool // by an agent with a power switch

	admin  bool // the hosts have an admin port
	byHand bool // the arena forms no cluster

	service  service
	balancer bool
}

func (s system) isVipd() bool { return !s.keepalived && !s.pacemaker }

// detection returns the detection time of vipd, or of a keepalived that is tuned to compare with it.
func (s system) detection() time.Duration {
	return cmp.Or(s.detect, lab.KeepalivedDetection(s.advert), detect)
}

func plainVipd() system {
	return system{name: plain, hosts: 3, phase: detect * 15 / 100, stagger: 80 * time.Millisecond}
}

func shortVipd(detect time.Duration) system {
	s := plainVipd()
	s.name, s.detect = fmt.Sprintf("vipd, detect %v", detect), detect
	return s
}

func relayVipd() system {
	s := plainVipd()
	s.name, s.relay = relayed, true
	return s
}

func groupedVipd(name string, groups int) system {
	s := plainVipd()
	s.name, s.groups, s.probes = name, groups, sparseProbes
	s.rest = connectTime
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
	advert := lab.KeepalivedAdvertInt(detect)
	return system{name: keepTuned, hosts: 3, phase: 5 * advert, keepalived: true, advert: advert}
}

func groupedKeepalived(name string, instances int) system {
	s := tunedKeepalived()
	s.name = name
	s.groups = instances
	s.probes = sparseProbes
	return s
}

func shortKeepalived(advert time.Duration) system {
	s := tunedKeepalived()
	s.name, s.advert = fmt.Sprintf("keepalived, advert_int %v", advert.Seconds()), advert
	s.phase, s.stagger = 6*advert, plainVipd().stagger
	return s
}

func defaultPacemaker() system {
	return system{name: paceDefault, hosts: 3, phase: time.Second, stagger: 700 * time.Millisecond, pacemaker: true}
}

func tunedPacemaker() system {
	s := defaultPacemaker()
	s.name, s.token = paceTuned, detect
	return s
}

// balanced puts a system behind the load balancer, whose probes then determine the phase.
func balanced(s system) system {
	s.service, s.balancer, s.phase, s.probes = onHolder, true, probeInterval, sparseProbes
	return s
}

// start starts the service and the daemon on the host with the given index.
func (a *arena) start(ctx context.Context, index int, vipd string) (_ *lab.Daemon, err error) {
	s, h := a.system, a.Hosts[index]
	for i := 0; index == 0 && i < s.interfaces/2; i++ {
		if err := h.IP(fmt.Sprintf("link add a%[1]d up type veth peer name b%[1]d", i)); err != nil {
			return nil, err
		}
	}
	var notify, check string
	switch s.service {
	case onHolder:
		notify, err = h.InstallApache()
	case everywhere:
		err = h.RunApache()
	case monitored:
		check, err = a.startMonitoredApache(ctx, h)
	case noService:
	}
	if err != nil {
		return nil, err
	}
	switch {
	case s.pacemaker:
		return a.startPacemaker(h, check)
	case s.keepalived:
		return h.StartKeepalived(lab.KeepalivedConfig{
			Priority: lab.Priority(index), AdvertInt: s.advert, Notify: notify, Check: check, Fall: 1, Groups: s.groups, PreemptDelay: s.preemptDelay,
		})
	case s.votesOnly && index == s.hosts-1:
		return h.StartWitness(lab.VipdConfig{Binary: vipd, Detect: s.detection()})
	}
	cfg := lab.VipdConfig{Binary: vipd, Notify: notify}
	if s.weighted {
		unit, err := a.resources.Child(h.Name, lab.UnitWeight)
		if err != nil {
			return nil, err
		}
		cfg.Launcher = unit.Launcher()
	}
	if a.power != nil {
		cfg.More = a.power.Keys
	}
	return s.startVipd(h, cfg, check)
}

func (s system) startVipd(h *lab.Host, cfg lab.VipdConfig, check string) (_ *lab.Daemon, err error) {
	cfg.Detect, cfg.Groups, cfg.Further, cfg.Pins = s.detection(), s.groups, max(0, s.addresses-1), true
	if s.witness {
		if cfg.More, err = h.UseStore(); err != nil {
			return nil, err
		}
	}
	if check != "" {
		cfg.More += fmt.Sprintf("\nchecks: [{name: web, script: %s, interval: 1s, fall: 1}]", check)
	}
	if s.admin {
		cfg.More += fmt.Sprintf("\nadmin: {listen: '%s:%d'}", h.Address, adminPort)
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
