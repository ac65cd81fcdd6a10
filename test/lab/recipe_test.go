//go:build integration && stores

package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"
)

// recipe is a lab with a client that records when it is served. The recipes run one after the other with the
// default detect, since docs/benchmarks.md quotes the outages that they log.
type recipe struct {
	*session
	t    *testing.T
	name string // in the log

	allOK func() // waits until each host reports OK
	// examine returns what `vipd status --check` and `vipd doctor` object to on a host.
	examine func(*Host) error

	mu      sync.Mutex
	served  []time.Time
	failure error // of the last request that failed

	outage time.Duration // of the last call of measure
}

func newRecipe(t *testing.T, name, vip string, programs map[string]string) *recipe {
	t.Helper()
	return newRecipeIn(t, Config{Floating: netip.MustParseAddr(vip)}, name, programs)
}

func newRecipeIn(t *testing.T, size Config, name string, programs map[string]string) *recipe {
	t.Helper()
	for program, debianPackage := range programs {
		if err := need(program, debianPackage); err != nil {
			t.Fatal(err)
		}
	}
	vipdOf(t)
	l := newTestLab(t, size)
	r := &recipe{session: &session{Lab: l, daemons: map[*Host]*Daemon{}}, t: t, name: name}
	r.allOK = func() { r.everyPluginSays(t, 0, "VIPD OK") }
	r.examine = func(h *Host) error { return h.Examine(t.Context()) }
	return r
}

func (r *recipe) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// run runs a program that must succeed, and returns its output.
func (r *recipe) run(h *Host, args ...string) string {
	r.t.Helper()
	out, err := h.Run(r.t.Context(), args...)
	r.must(err)
	return out
}

// start starts a service, whose log a failed test shows.
func (r *recipe) start(h *Host, name string, args ...string) *Daemon {
	r.t.Helper()
	d, err := h.StartService(Service{Name: name, Start: args})
	r.must(err)
	r.t.Cleanup(func() {
		if log := d.Log(); r.t.Failed() {
			r.t.Logf("%s on %s:\n%s", name, h, log[max(0, len(log)-4000):])
		}
	})
	return d
}

// serveHTTP answers each request on a host with the address that it came from.
func (r *recipe) serveHTTP(h *Host, address string) {
	r.t.Helper()
	var listener net.Listener
	r.must(h.Within(func() (err error) { listener, err = net.Listen("tcp4", address); return err }))
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		fmt.Fprintln(w, netip.MustParseAddrPort(request.RemoteAddr).Addr())
	})}
	go server.Serve(listener)
	r.t.Cleanup(func() { server.Close() })
}

// startClient begins a request at each interval, whether or not earlier ones have ended.
func (r *recipe) startClient(interval time.Duration, request func(context.Context) error) {
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	ctx := r.t.Context()
	running.Go(func() {
		for ; ctx.Err() == nil; Pause(ctx, interval) {
			running.Go(func() {
				err := request(ctx)
				r.mu.Lock()
				defer r.mu.Unlock()
				if err != nil {
					r.failure = err
				} else {
					r.served = append(r.served, time.Now())
				}
			})
		}
	})
}

// startHTTPClient requests a page every 10 ms. source is the address that the server must see; "" for any.
func (r *recipe) startHTTPClient(address, source string) {
	client := r.MonitoringClient(500 * time.Millisecond)
	r.startClient(10*time.Millisecond, func(ctx context.Context) error {
		seen, err := get(ctx, client, address)
		if err == nil && source != "" && seen != source {
			r.t.Errorf("the server saw a request from %s, want %s", seen, source)
		}
		return err
	})
}

// awaitService waits until the client has been served 20 more times.
func (r *recipe) awaitService() {
	r.t.Helper()
	count := func() (int, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.served), r.failure
	}
	before, _ := count()
	if err := WaitFor(long, func() (bool, error) { n, _ := count(); return n >= before+20, nil }); err != nil {
		_, failure := count()
		r.t.Fatalf("the client is not served: %v; its last failure: %v", err, failure)
	}
}

// settle waits until each host reports OK, all could vote, and the client is served. It returns the holder.
func (r *recipe) settle() *Host {
	r.t.Helper()
	r.allOK()
	time.Sleep(time.Second) // a daemon that has just started or joined does not vote for one detect
	r.awaitService()
	return awaitVIP(r.t, r.Hosts, r.Floating)
}

// wantQuiet waits for the status, and then checks that it and the doctor find nothing on any host.
func (r *recipe) wantQuiet() {
	r.t.Helper()
	r.allOK()
	found := make([]error, len(r.Hosts))
	var examining sync.WaitGroup
	for i, h := range r.Hosts {
		examining.Go(func() { found[i] = r.examine(h) })
	}
	examining.Wait()
	if err := errors.Join(found...); err != nil {
		r.t.Errorf("the healthy recipe raises an alarm:\n%v", err)
	}
}

// measure calls fault with the holder, waits until the client is served after another host has taken the
// VIP, and logs the longest time between two answers. It returns the old and the new holder.
func (r *recipe) measure(what string, fault func(holder *Host)) (old, next *Host) {
	r.t.Helper()
	old = r.settle()
	r.mu.Lock()
	first := len(r.served) - 1
	r.mu.Unlock()
	fault(old)
	next = awaitVIP(r.t, r.Others(old), r.Floating)
	r.awaitService()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outage = 0
	for i := first + 1; i < len(r.served); i++ {
		r.outage = max(r.outage, r.served[i].Sub(r.served[i-1]))
	}
	r.t.Logf("outage: %s: %s: %v (%s to %s)", r.name, what, r.outage.Round(time.Millisecond), old, next)
	return old, next
}

func (r *recipe) transfer(holder *Host) { r.types(r.t, holder, 0, "transfer") }

func (r *recipe) crash(holder *Host) { r.must(holder.Crash()) }
