package lab

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// BalancerConfig has the settings of a cloud's load balancer. The zero value is an HTTP probe of
// port 80, with the shortest interval and the lowest threshold that Azure allows.
type BalancerConfig struct {
	Port        int           // which port of the hosts the health probe asks; 0 means 80
	TCP         bool          // the probe only connects; otherwise the probe asks for http://<fixed address>:<Port>/
	Interval    time.Duration // between two probes of a host, and the longest time of a probe; 0 means 5 s
	Threshold   int           // how many probes without an answer take a host out, and how many TCP probes put it in; 0 means 1
	AllProbedUp bool          // while no host is healthy, new flows go to all hosts (Azure's noHealthyBackendsBehavior)
}

// Balancer is a load balancer with direct server return. It behaves as Azure's Standard Load
// Balancer with floating IP (https://learn.microsoft.com/azure/load-balancer, "Health probes"):
//
//   - It probes the fixed address of each host, each host at its own time. Only status 200, or with
//     a TCP probe a connection, counts as a success. Status 200 puts the host in at once. An explicit
//     no (another status, a reset) takes it out at once, silence only after Threshold probes.
//   - It spreads new flows over the healthy hosts by a hash of addresses, protocol and ports. An
//     established TCP flow stays on its host, also when the host becomes unhealthy. UDP flows move.
//   - It changes only the address of the frame, so the host answers the client directly. Only TCP
//     and UDP pass, and no fragments.
//
// Two differences: Azure takes some more time to put a host in whose health fluctuates. And here
// UDP flows may also move between hosts that stay healthy, when another host comes or goes.
type Balancer struct {
	lab    *Lab
	cfg    BalancerConfig
	probe  func(context.Context, *Host) error
	cancel context.CancelFunc
	done   chan struct{}

	mu   sync.Mutex
	well []*Host
	err  error
}

// StartBalancer starts the load balancer. It forgets the flows of an earlier balancer, and runs
// until Stop or the end of the lab.
func (l *Lab) StartBalancer(cfg BalancerConfig) *Balancer {
	if cfg.Port == 0 {
		cfg.Port = 80
	}
	if cfg.Interval == 0 {
		cfg.Interval = 5 * time.Second
	}
	cfg.Threshold = max(cfg.Threshold, 1)
	ctx, cancel := context.WithCancel(context.Background())
	b := &Balancer{lab: l, cfg: cfg, probe: l.Balancer.healthProbe(cfg), cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(b.done)
		err := b.run(ctx)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.err = err
	}()
	l.onClose(func() { _ = b.Stop() }) // a caller that needs the error calls Stop before
	return b
}

// finding is the result of one probe; err is nil after a success.
type finding struct {
	host *Host
	err  error
}

// run keeps the rules in line with the findings until ctx ends.
func (b *Balancer) run(ctx context.Context) error {
	if err := b.spread(flowTable, nil); err != nil {
		return err
	}
	found := make(chan finding)
	var probing sync.WaitGroup
	defer probing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, h := range b.lab.Hosts {
		probing.Go(func() { b.watch(ctx, h, found) })
	}
	states := map[*Host]health{}
	for {
		if err := b.use(states); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case f := <-found:
			states[f.host] = states[f.host].after(f.err, b.cfg)
		}
	}
}

// watch probes one host at each interval. The first probe comes at a random time within the first
// interval: Azure probes each host from the machine under that host, with a clock of its own.
func (b *Balancer) watch(ctx context.Context, h *Host, found chan<- finding) {
	Pause(ctx, rand.N(b.cfg.Interval))
	ticker := time.NewTicker(b.cfg.Interval)
	defer ticker.Stop()
	for {
		err := b.probe(ctx, h)
		if ctx.Err() != nil {
			return // the end of ctx has cancelled the probe
		}
		select {
		case <-ctx.Done():
			return
		case found <- finding{h, err}:
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// use sends new flows to the healthy hosts.
func (b *Balancer) use(states map[*Host]health) error {
	well := slices.DeleteFunc(slices.Clone(b.lab.Hosts), func(h *Host) bool { return !states[h].well })
	if slices.Equal(well, b.Well()) {
		return nil
	}
	if err := b.spread("", well); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.well = well
	return nil
}

// Well lists the healthy hosts.
func (b *Balancer) Well() []*Host {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.well)
}

// Stop ends the probing and leaves the rules unchanged. The error says why the balancer ended
// earlier, if it did.
func (b *Balancer) Stop() error {
	b.cancel()
	<-b.done
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}
