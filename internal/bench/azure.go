package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/lab"
)

const (
	newClients        = 50               // new connections each second behind Azure's load balancer
	persistentClients = 20               // clients that keep their connections
	azureInterval     = 5 * time.Second  // of the health probe: the shortest that Azure allows
	azurePatience     = 30 * time.Second // how long after an event all clients may take to be served again
)

// azureTrial is what clients behind Azure's load balancer notice of one event. Packets that the
// balancer sends to a lost host, one that the other hosts do not reach, are lost whatever these do. So
// their connections are counted apart.
type azureTrial struct {
	Gap            time.Duration `json:"gap_ns"`          // the longest time in which no new connection got a page
	Failed         int           `json:"failed"`          // new connections without a page, after a second connect
	Lost           int           `json:"lost"`            // the same, but sent to the lost host
	Closed         int           `json:"closed"`          // persistent connections that were closed or reset
	Hanging        int           `json:"hanging"`         // persistent connections without an answer for a second
	PersistentLost int           `json:"persistent_lost"` // persistent connections to the lost host
	Away           time.Duration `json:"away_ns"`         // the longest time until the client of such a connection got a page again
	Overlap        time.Duration `json:"overlap_ns"`      // how long two hosts answered
}

// notice sums up the requests on new connections, and the losses of persistent connections. lost reports
// whether a connection of a client went to the lost host.
func notice(requests []lab.Request, breaks []lab.Break, lost func(netip.AddrPort) bool) azureTrial {
	var t azureTrial
	var pages []time.Time
	for _, r := range requests {
		switch {
		case r.Err == nil:
			pages = append(pages, r.At.Add(r.Took))
		case lost(r.From):
			t.Lost++
		default:
			t.Failed++
		}
	}
	slices.SortFunc(pages, time.Time.Compare)
	for i := 1; i < len(pages); i++ {
		t.Gap = max(t.Gap, pages[i].Sub(pages[i-1]))
	}
	for _, b := range breaks {
		t.Away = max(t.Away, b.Away)
		switch {
		case lost(b.From):
			t.PersistentLost++
		case errors.Is(b.Err, os.ErrDeadlineExceeded):
			t.Hanging++
		default:
			t.Closed++
		}
	}
	return t
}

// onAzure returns the wanted contestants as their users run them on Azure. Contestants in one group are
// measured at the same time, since seconds count there, not milliseconds. The health probe asks vipd
// itself. With keepalived the probe asks httpd, which the notify script runs on the master.
func onAzure(s settings) [][]contestant {
	var usual, alone []contestant
	const listen = `probe: {listen: "0.0.0.0:761"`
	cfg := lab.VipdConfig{Detect: usualDetect, Interface: "lo", More: fmt.Sprintf("%s, threshold: %d}", listen, s.threshold)}
	if s.wants("vipd") {
		usual = append(usual, behind(761, vipd(s, cfg)))
	}
	if s.wants("vipd-after") {
		cfg := cfg
		cfg.StopLast = true
		last := behind(761, vipd(s, cfg))
		last.install, last.detail = gentleApache, last.detail+", stop_last"
		usual = append(usual, last)
	}
	if s.wants("vipd-relay") {
		cfg.More = "relay: true\n" + listen + "}"
		relaying := behind(761, vipd(s, cfg))
		relaying.detail, relaying.relays = relaying.detail+", relay", true
		usual = append(usual, relaying)
		relaying.detail, relaying.ready, relaying.install = relaying.detail+", httpd on all hosts", true, apacheEverywhere
		alone = append(alone, relaying)
	}
	if s.wants("keepalived") {
		// With priorities next to each other, two hosts take over at once. Their notify scripts then
		// overlap, and leave httpd running on a host without the address.
		usual = append(usual, behind(80, keepalived(s, "defaults", 0, 50)))
	}
	return [][]contestant{usual, alone}
}

// behind returns a contestant with httpd, behind a load balancer whose health probe asks a port.
func behind(probe int, c contestant) contestant {
	c.install, c.probe, c.patience = apache, probe, azurePatience
	return c
}

// measureAzure measures each event behind Azure's load balancer with one contestant.
func (b *bench) measureAzure(ctx context.Context, c contestant) column {
	result := column{Name: c.name, Detail: c.detail, Detect: c.detect, Ready: c.ready, Azure: map[string][]azureTrial{}}
	b.inArena(ctx, c, &result, func(part func(id string, do func(a *arena) error)) {
		for _, s := range azureScenarios() {
			if s.standby && !c.relays || s.id == "transfer" && c.transfer == nil || len(b.events) > 0 && !slices.Contains(b.events, s.id) {
				continue
			}
			for i := range b.azureRuns {
				part("azure", func(a *arena) error { return b.measureEvent(ctx, a, s, i, &result) })
			}
		}
		if c.ready {
			part("azure", func(a *arena) error { return b.measureCost(ctx, a, &result) })
		}
	})
	return result
}

func (b *bench) measureEvent(ctx context.Context, a *arena, s scenario, i int, result *column) error {
	t, err := a.meet(ctx, s, b.threshold)
	if err != nil {
		return fmt.Errorf("%s: %w", s.title, err)
	}
	result.Azure[s.id] = append(result.Azure[s.id], t)
	fmt.Fprintf(b.progress, "%s, %s: %s behind Azure's load balancer %d of %d: no page for %d ms, %d failed, %d lost\n", a.c.name, a.c.detail,
		s.title, i+1, b.azureRuns, t.Gap.Milliseconds(), t.Failed, t.Lost)
	return nil
}

// meet lets one event happen while clients use the service through the balancer. The event comes at
// a random time between two health probes. The clients count as served when no request has failed
// for a second. threshold is that of the health probe.
func (a *arena) meet(ctx context.Context, s scenario, threshold int) (azureTrial, error) {
	holder, err := a.settle(ctx)
	if err != nil {
		return azureTrial{}, err
	}
	if a.balancer == nil {
		a.balancer = a.StartBalancer(lab.BalancerConfig{Port: a.c.probe, Interval: azureInterval, Threshold: threshold})
		lab.Pause(ctx, 3*azureInterval) // as any host of a load balancer that runs for long, each host has seen some probes
	}
	load := a.StartLoad(newClients)
	defer load.Stop()
	if err := served(load, newClients, azurePatience, anyPage); err != nil {
		return azureTrial{}, err
	}
	persistent := a.StartPersistentLoad(persistentClients)
	defer persistent.Stop()
	lab.Pause(ctx, rand.N(azureInterval))
	began, from := time.Now(), a.Prober.Now()
	lab.Pause(ctx, prelude)
	if err := s.fault(ctx, a, holder); err != nil {
		return azureTrial{}, err
	}
	if !s.standby && !a.awaitOther(ctx, holder, from, s.lasts) {
		return azureTrial{}, errors.New("the address did not move")
	}
	if err := errors.Join(served(load, newClients, azurePatience, anyPage), servedAgain(persistent)); err != nil {
		return azureTrial{}, err
	}
	load.Stop()
	persistent.Stop()
	overlap := a.Prober.Timeline(from).Overlap()
	entrances, err := a.balancer.Entrances(ctx)
	t := notice(load.Requests(began), persistent.Breaks(), func(client netip.AddrPort) bool {
		return s.isolates && entrances[client] == holder
	})
	t.Overlap = overlap
	return t, errors.Join(err, s.mend(ctx, a, holder))
}

func anyPage(string) bool { return true }

// servedAgain waits until no client is without a connection.
func servedAgain(persistent *lab.PersistentLoad) error {
	err := lab.WaitFor(azurePatience, func() (bool, error) {
		return !slices.ContainsFunc(persistent.Breaks(), func(b lab.Break) bool { return b.Away == 0 }), nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the clients that keep their connections: %w", err)
	}
	return nil
}
