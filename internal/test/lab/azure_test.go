//go:build integration

package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// metadataService is the metadata service of Azure. All hosts get the same events, as in an
// availability set.
type metadataService struct {
	mu       sync.Mutex
	event    string         // an event as JSON; empty: there is none
	asked    map[string]int // how often each virtual machine has asked for events
	dead     string         // the virtual machine that gets no answer
	approved string         // the bodies of all approvals
}

// startMetadataService starts the service on the balancer, which has no other role in this test.
// The virtual machine of vm1 is prod-vm1.
func startMetadataService(t *testing.T, l *Lab) *metadataService {
	t.Helper()
	const address = "169.254.169.254"
	if err := l.Balancer.IP("addr add " + address + "/32 dev eth0"); err != nil {
		t.Fatal(err)
	}
	names := make(map[string]string)
	for _, h := range l.Hosts {
		names[h.Address.String()] = "prod-" + h.Name
		if err := h.IP("route add " + address + "/32 dev eth0"); err != nil {
			t.Fatal(err)
		}
	}
	var listener net.Listener
	err := l.Balancer.ns.within(func() (err error) {
		listener, err = net.Listen("tcp", address+":80")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	m := &metadataService{asked: make(map[string]int)}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		m.answer(w, r, names[from])
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return m
}

func (m *metadataService) answer(w http.ResponseWriter, r *http.Request, vm string) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case r.Header.Get("Metadata") != "true":
		w.WriteHeader(http.StatusBadRequest)
	case m.dead == vm:
		w.WriteHeader(http.StatusInternalServerError)
	case r.URL.Path == "/metadata/instance/compute/name":
		io.WriteString(w, vm)
	case r.Method == http.MethodPost:
		m.approved += string(body)
	default:
		m.asked[vm]++
		fmt.Fprintf(w, `{"DocumentIncarnation": 1, "Events": [%s]}`, m.event)
	}
}

// announce sets the event; an empty status ends the event.
func (m *metadataService) announce(vm, status string, notBefore time.Time) {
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
