//go:build integration

package lab

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func startMetadataService(t *testing.T, l *Lab) *MetadataService {
	t.Helper()
	m, err := l.StartMetadataService()
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range l.Hosts {
		if err := h.IP("route add " + MetadataAddress + " dev eth0"); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// announce sets the event; an empty status ends the event.
func (m *MetadataService) announce(vm, status string, notBefore time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.event = ""; status != "" {
		m.event = fmt.Sprintf(`{"EventId": "C7061BAC", "EventStatus": %q, "EventType": "Freeze", "ResourceType": "VirtualMachine", "Resources": [%q],
			"NotBefore": %q, "Description": "", "EventSource": "Platform", "DurationInSeconds": 5}`, status, vm, notBefore.UTC().Format(http.TimeFormat))
	}
}

// Azure migrates the holder, with a notice of 15 s in place of 15 min. The holder itself gets no
// answer from its metadata service: the other members tell it.
func TestTheAddressLeavesAHostBeforeAzureInterruptsIt(t *testing.T) {
	t.Parallel()
	s := &session{Lab: newTestLab(t, Config{}), daemons: map[*Host]*Daemon{}}
	s.prober = startProber(t, s.Lab)
	azure, binary := startMetadataService(t, s.Lab), vipdOf(t)
	for _, h := range s.Hosts {
		s.starts(t, h, func() (*Daemon, error) {
			return h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: "azure: {scheduled_events: true}"})
		})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	holder := s.Host(allVote(t, s.Lab).Holder.Name)
	vm := "prod-" + holder.Name
	is := func(what string, done func() bool) {
		t.Helper()
		err := WaitFor(long, func() (bool, error) {
			azure.mu.Lock()
			defer azure.mu.Unlock()
			return done(), nil
		})
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	is("the holder has told the others the name of its machine", func() bool { return azure.asked[vm] > 2 })
	azure.mu.Lock()
	azure.dead = vm
	azure.mu.Unlock()

	announced := time.Now()
	azure.announce(vm, "Scheduled", announced.Add(15*time.Second))
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	heir, err := s.prober.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h != holder })
	if err != nil {
		t.Fatal(err)
	}
	is("it is approved", func() bool { return strings.Contains(azure.approved, `{"EventId":"C7061BAC"}`) })
	t.Logf("approved %v after the announcement", time.Since(announced).Round(time.Millisecond))
	if status := s.types(t, heir, 0, "status"); !strings.Contains(status, "! Azure halts "+holder.Name+" for about 5s at ") {
		t.Errorf("the status says nothing of the event:\n%s", status)
	}

	azure.announce(vm, "Started", time.Time{})
	time.Sleep(time.Second)
	azure.announce(vm, "", time.Time{})
	if err := WaitFor(long, func() (bool, error) { return !strings.Contains(s.types(t, heir, 0, "status"), "! Azure"), nil }); err != nil {
		t.Error("the status still speaks of the event that has gone")
	}
	if overlap := s.prober.Timeline(0).Overlap(); overlap != 0 {
		t.Errorf("two hosts answered for %v", overlap)
	}
}

func TestAnEventForARelayingHostIsApprovedOnceItIsDrained(t *testing.T) {
	t.Parallel()
	l, binary := newTestLab(t, Config{}), vipdOf(t)
	azure := startMetadataService(t, l)
	for _, h := range l.Hosts {
		more := "azure: {scheduled_events: true}\nrelay: true\nprobe: {listen: 0.0.0.0:761}"
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, Interface: "lo", More: more}); err != nil {
			t.Fatal(err)
		}
	}
	const interval = 3 * time.Second // longer than an approval takes without a drain
	balancer, began := l.StartBalancer(BalancerConfig{Port: 761, Interval: interval, Threshold: 1}), time.Now()
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	standby := l.Others(l.Host(allVote(t, l).Holder.Name))[0]
	if err := WaitFor(long, func() (bool, error) {
		return len(balancer.Well()) == len(l.Hosts) && time.Since(began) > 2*interval, nil
	}); err != nil {
		t.Fatal(err)
	}
	azure.announce("prod-"+standby.Name, "Scheduled", time.Now().Add(15*time.Minute))
	if err := WaitFor(long, func() (bool, error) {
		azure.mu.Lock()
		defer azure.mu.Unlock()
		return azure.approved != "", nil
	}); err != nil {
		t.Fatal(err)
	}
	if in := balancer.Well(); len(in) != len(l.Hosts)-1 || slices.Contains(in, standby) {
		t.Errorf("the event for %s is approved while the load balancer sends to %v", standby, in)
	}
}
