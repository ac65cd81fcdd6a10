package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

const (
	settleTimeout = 45 * time.Second
	pollInterval  = 250 * time.Millisecond
	// connectTime is how long a daemon that has started takes to connect to the other standby in each group.
	connectTime = 1500 * time.Millisecond
	// sparseProbes is the time between probes where one a millisecond would load the machine.
	sparseProbes = 10 * time.Millisecond
)

// arena is a lab in which a system runs.
type arena struct {
	*lab.Stage
	system   system
	apaches  map[*lab.Host]*lab.Daemon // of a monitored service
	probers  []*lab.Prober             // one for each group; the first is that of the stage
	balancer *lab.Balancer
	power    *lab.PowerSwitch // nil without fencing
	// Of a weighted system: the parent of the daemons' groups, and its child for the busy loops. The probers are outside,
	// so that the daemons' weight does not starve them.
	resources, neighbour *lab.Cgroup
}

// openArena starts a system. The caller must close the arena.
func openArena(ctx context.Context, s system, vipd string) (*arena, error) {
	l, err := lab.New(lab.Config{Hosts: s.hosts, Gateway: s.pair != ""})
	if err != nil {
		return nil, err
	}
	a := &arena{Stage: lab.NewStage(l), system: s, apaches: make(map[*lab.Host]*lab.Daemon)}
	if err := a.build(ctx, vipd); err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", s.name, err), l.Close())
	}
	return a, nil
}

func (a *arena) build(ctx context.Context, vipd string) (err error) {
	if a.system.fenced {
		if a.power, err = a.StartPowerSwitch(fenceTimeout); err != nil {
			return err
		}
	}
	if a.system.weighted {
		if a.resources, err = a.NewCgroup("machine"); err != nil {
			return err
		}
		if a.neighbour, err = a.resources.Child("neighbour", lab.DefaultWeight); err != nil {
			return err
		}
	}
	for i, h := range a.Hosts {
		if a.Daemons[h], err = a.start(ctx, i, vipd); err != nil {
			return err
		}
	}
	if a.system.balancer {
		port := probePort
		if a.system.keepalived {
			port = 80 // only the master runs Apache
		}
		a.balancer = a.StartBalancer(lab.BalancerConfig{Port: port, Interval: probeInterval})
	}
	if !a.system.isVipd() || a.system.byHand {
		return nil
	}
	if err := a.form(ctx); err != nil {
		return errors.Join(err, errors.New(a.logs()))
	}
	return nil
}

// form forms the cluster.
func (a *arena) form(ctx context.Context) error {
	if err := a.FormCluster(ctx); err != nil {
		return err
	}
	if a.system.witness {
		store, err := a.StartStore(storeDelay)
		if err != nil {
			return err
		}
		return a.AddWitness(ctx, store)
	}
	if a.system.pair != "" {
		if err := command(ctx, a.Hosts[0], "pair", string(a.system.pair)); err != nil {
			return err
		}
	}
	return poll(ctx, "all hosts vote in all groups", func() bool { return a.allVote(ctx) })
}

func (a *arena) allVote(ctx context.Context) bool {
	for i := range a.vips() {
		var args []string
		if a.system.groups > 0 {
			args = []string{"-g", groupName(i)}
		}
		status, err := a.Hosts[0].Status(ctx, args...)
		voters := slices.DeleteFunc(status.Cluster.Members, func(m control.Member) bool { return !m.Voter })
		if err != nil || status.Holder == nil || len(voters) < len(a.Hosts) {
			return false
		}
	}
	return true
}

func groupName(i int) string { return fmt.Sprintf("g%d", i+1) }

// vips returns the first address of each group.
func (a *arena) vips() (all []netip.Addr) {
	if a.system.groups == 0 {
		return []netip.Addr{a.Floating}
	}
	for i := range a.system.groups {
		all = append(all, lab.GroupAddress(i))
	}
	return all
}

func (a *arena) startProbers() error {
	for _, vip := range a.vips() {
		p, err := a.StartProberFor(vip, cmp.Or(a.system.probes, time.Millisecond))
		if err != nil {
			return err
		}
		a.probers = append(a.probers, p)
	}
	a.Prober = a.probers[0]
	return nil
}

// poll waits until done reports true.
func poll(ctx context.Context, what string, done func() bool) error {
	return lab.Until(ctx, settleTimeout, pollInterval, what, done)
}

// holder waits until the hosts agree on the holder, and returns it. It moves all groups there.
func (a *arena) holder(ctx context.Context) (*lab.Host, error) {
	lab.Pause(ctx, a.system.rest)
	switch {
	case a.system.keepalived:
		return a.Hosts[0], nil // it preempts
	case a.system.pacemaker:
		return a.pacemakerHolder(ctx)
	case a.system.groups > 0:
		return a.gather(ctx)
	case a.system.witness:
		if err := poll(ctx, "no host needs the witness", func() bool { return a.witnessIsIdle(ctx) }); err != nil {
			return nil, err
		}
	}
	return a.Agreed(ctx)
}

func (a *arena) witnessIsIdle(ctx context.Context) bool {
	var views []control.WitnessView
	r, err := a.Hosts[0].Vipd(ctx, "witness", "status", "-o", "json")
	return err == nil && json.Unmarshal([]byte(r.Stdout), &views) == nil && len(views) == len(a.Hosts) &&
		!slices.ContainsFunc(views, func(v control.WitnessView) bool { return !v.Voter || v.State != control.WitnessCalm })
}

// gather moves all groups to the host that has most of them, once every host knows a leader.
func (a *arena) gather(ctx context.Context) (most *lab.Host, err error) {
	err = poll(ctx, "one host has all groups", func() bool {
		var missing []int
		most = nil
		for _, h := range a.Hosts {
			if command(ctx, h, "leader", "-g", groupName(a.system.groups-1)) != nil {
				return false
			}
			if lacks := a.groupsNotOn(ctx, h); most == nil || len(lacks) < len(missing) && a.system.interfaces == 0 {
				most, missing = h, lacks
			}
		}
		var moving sync.WaitGroup
		for some := range slices.Chunk(missing, 4) {
			moving.Go(func() {
				for _, i := range some {
					_ = command(ctx, most, "transfer", "-g", groupName(i), most.Name) // the next poll repeats it
				}
			})
		}
		moving.Wait()
		return len(a.groupsNotOn(ctx, most)) == 0
	})
	return most, err
}

func (a *arena) groupsNotOn(ctx context.Context, h *lab.Host) (missing []int) {
	bound, _ := h.Run(ctx, "ip", "-o", "-4", "address", "show") // after an error all count as missing
	for i, vip := range a.vips() {
		if !strings.Contains(bound, " "+vip.String()+"/") {
			missing = append(missing, i)
		}
	}
	return missing
}

// settle waits until the system is in its normal state, and returns the holder. By then a restarted
// vipd has left its quarantine.
func (a *arena) settle(ctx context.Context) (*lab.Host, error) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	holder, err := a.Prober.Whole(ctx, max(a.system.detection()*6/5, 2*aftermath), a.holder)
	if err != nil || a.balancer == nil {
		return holder, err
	}
	return holder, poll(ctx, "the load balancer has found the hosts", func() bool {
		up := a.balancer.Well()
		if a.system.keepalived && len(up) > 1 {
			// keepalived runs its notify scripts concurrently, which can leave Apache on a backup.
			for _, h := range a.Others(holder) {
				_, _ = h.Exec(ctx, h.Dir+"/notify.sh", "INSTANCE", "vipd", "BACKUP") // the next poll repeats it
			}
		}
		return slices.Equal(up, a.Hosts) && a.system.relay || slices.Equal(up, []*lab.Host{holder}) && !a.system.relay
	})
}

// answers reports whether the host is answering for all groups.
func (a *arena) answers(h *lab.Host) bool {
	return !slices.ContainsFunc(a.probers, func(p *lab.Prober) bool { return p.Answering() != h })
}

// command runs a vipd command that must succeed.
func command(ctx context.Context, h *lab.Host, args ...string) error {
	r, err := h.Vipd(ctx, args...)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("vipd %s: exit code %d: %s", args[0], r.Code, r.Stderr)
	}
	return err
}

// logs returns the end of each daemon's log.
func (a *arena) logs() string { return a.Logs(32 << 10) }
