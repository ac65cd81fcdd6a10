package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/tier"
)

// cloud plays the metadata service of Azure for the hosts of a world, with the times that Microsoft
// describes. Each host gets the events of all.
type cloud struct {
	t     *testing.T
	world *world

	mu       sync.Mutex
	events   []azure.Event
	approved []string        // ids
	dead     map[string]bool // the hosts that get no answer
	lies     func() []azure.Event
}

// machine is the metadata service as one host sees it.
type machine struct {
	*cloud
	name string
}

func (m machine) VM(context.Context) (string, error) { return "prod-" + m.name, nil }

func (m machine) Events(context.Context) ([]azure.Event, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.dead[m.name] {
		return nil, errors.New("no answer")
	}
	if m.lies != nil {
		return m.lies(), nil
	}
	return slices.Clone(m.events), nil
}

func (m machine) Approve(_ context.Context, id string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.Contains(m.approved, id) {
		return nil
	}
	for _, e := range m.events {
		if e.Started || slices.Contains(m.approved, e.ID) {
			m.t.Errorf("%s approves %s, and %s is not over", m.name, id, e.ID)
		}
	}
	m.world.timeline.add(m.name, "approves %s", id)
	m.approved = append(m.approved, id)
	return nil
}

// change changes the event with the id; f returns false to remove the event.
func (c *cloud) change(id string, f func(e *azure.Event) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = slices.DeleteFunc(c.events, func(e azure.Event) bool { return e.ID == id })
	e := azure.Event{ID: id}
	if f(&e) {
		c.events = append(c.events, e)
	}
}

func (c *cloud) hasApproved(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.approved, id)
}

// eventFlow is how a scheduled event goes, from its announcement to its end.
type eventFlow struct {
	azure.Event
	notice    time.Duration // from the announcement to the start without approval
	started   time.Duration // from the start until the event has gone
	cancelled time.Duration // after this time Azure cancels the event; 0: Azure does not
}

// play announces an event, starts it when it is approved or due, and waits until it has gone. It
// calls interrupt when the event starts.
func (c *cloud) play(f eventFlow, interrupt func()) {
	due := time.Now().Add(f.notice)
	c.world.timeline.add("azure", "%s of %v in %s", f.Kind, f.VMs, f.notice)
	f.NotBefore = due.UTC().Truncate(time.Second)
	c.change(f.ID, func(e *azure.Event) bool { *e = f.Event; return true })
	announced := time.Now()
	for time.Now().Before(due) && !c.hasApproved(f.ID) {
		if f.cancelled > 0 && time.Since(announced) > f.cancelled {
			break
		}
		time.Sleep(time.Second)
	}
	if f.cancelled == 0 {
		f.Started, f.NotBefore = true, time.Time{}
		c.change(f.ID, func(e *azure.Event) bool { *e = f.Event; return true })
		c.world.timeline.add("azure", "%s begins", f.ID)
		interrupt()
		time.Sleep(f.started)
	}
	c.change(f.ID, func(*azure.Event) bool { return false })
	c.world.timeline.add("azure", "%s has gone", f.ID)
}

// onAzure runs test in a cluster of three hosts whose metadata service is c.
func onAzure(t *testing.T, test func(t *testing.T, w *world, c *cloud)) {
	t.Helper()
	preemptsAfter(t, 30*time.Second, Profile{}, test)
}

// preemptsAfter is onAzure with a preempt_delay, and with what else p says.
func preemptsAfter(t *testing.T, delay time.Duration, p Profile, test func(t *testing.T, w *world, c *cloud)) {
	t.Helper()
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		p.Nodes, p.Detect = 3, 4*time.Second
		w := newWorld(1, p)
		if p.Groups {
			w.group.allMayHold()
		}
		defer func() {
			w.stop()
			time.Sleep(time.Minute) // goroutines that wait for a lost host give up
		}()
		c := &cloud{t: t, world: w, dead: make(map[string]bool)}
		for _, h := range w.hosts {
			h.azure = machine{c, h.name}
			h.settings.Preempt, h.settings.PreemptDelay = true, delay
		}
		w.hosts[0].settings.Node.Priority = 150 // preempts
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		for w.serving(true) != w.daemonOf(w.hosts[0]) {
			time.Sleep(time.Second)
		}
		time.Sleep(6 * time.Minute) // a host that loses the lease sooner gets a hold-down
		test(t, w, c)
		if t.Failed() {
			t.Log(w.timeline)
		}
	})
}

// moves returns how often the addresses have moved.
func (w *world) moves(t *testing.T) int {
	t.Helper()
	d := w.serving(true)
	if d == nil {
		t.Fatalf("nobody holds\n%s", w.timeline)
	}
	return len(d.node.Status().History)
}

// The flows are those that Microsoft has observed, but end a minute after their start. In each, the
// event concerns the holder, which must have handed over before. When the event has gone, the address
// comes back: the host has the highest priority.
func TestTheAddressIsAwayWhenAzureInterruptsItsHolder(t *testing.T) {
	tier.Verify(t)
	tests := map[string]struct {
		eventFlow
		blind bool // the holder gets no answer from its own metadata service
	}{
		"live migration":              {eventFlow{azure.Event{Kind: "Freeze", Lasts: 5 * time.Second}, 15 * time.Minute, time.Minute, 0}, false},
		"maintenance of the hardware": {eventFlow{azure.Event{Kind: "Freeze", Lasts: 9 * time.Second}, 15 * time.Minute, time.Minute, 0}, true},
		"a user restarts it":          {eventFlow{azure.Event{Kind: "Reboot", User: true}, 15 * time.Minute, time.Minute, 0}, false},
		"the platform redeploys it":   {eventFlow{azure.Event{Kind: "Redeploy"}, 15 * time.Minute, time.Minute, 0}, false},
		"a user redeploys it":         {eventFlow{azure.Event{Kind: "Redeploy", User: true}, 15 * time.Minute, time.Minute, 0}, true},
		"a spot machine is taken":     {eventFlow{azure.Event{Kind: "Preempt"}, 30 * time.Second, time.Minute, 0}, false},
		"cancelled":                   {eventFlow{azure.Event{Kind: "Freeze", VMs: []string{"another"}}, 15 * time.Minute, 0, 5 * time.Minute}, false},
	}
	for what, test := range tests {
		t.Run(what, func(t *testing.T) {
			onAzure(t, func(t *testing.T, w *world, c *cloud) {
				holder, before := w.serving(true), w.moves(t)
				c.mu.Lock()
				c.dead[holder.host.name] = test.blind
				c.mu.Unlock()
				others := len(test.VMs) > 0
				test.ID, test.VMs = "event", append(test.VMs, "PROD-"+holder.host.name)
				c.play(test.eventFlow, func() {
					if d := w.serving(true); d == nil || d == holder {
						t.Errorf("%s serves when %s is interrupted", name(d), name(holder))
					}
					holder.process.stop()
					time.Sleep(9 * time.Second)
					holder.process.resume()
				})
				if got := c.hasApproved("event"); got == others {
					t.Errorf("approved: %v", got)
				}
				if n := w.moves(t) - before; n != 1 {
					t.Errorf("%d moves until the event has gone", n)
				}
				if n := w.serving(true).session.Scrape().Changes.Cloud; n != 1 {
					t.Errorf("%d moves count as asked for by the cloud", n)
				}
				time.Sleep(time.Minute)
				if n := w.moves(t) - before; n != 2 || w.serving(true) != holder {
					t.Errorf("%d moves, and %s holds", n, name(w.serving(true)))
				}
			})
		})
	}
}

func TestMembersThatAUserRestartsAtTheSameTimeAreInterruptedOneAfterAnother(t *testing.T) {
	tier.Verify(t)
	onAzure(t, func(t *testing.T, w *world, c *cloud) {
		var flows sync.WaitGroup
		for _, h := range w.hosts {
			f := eventFlow{azure.Event{ID: h.name, Kind: "Reboot", User: true, VMs: []string{"prod-" + h.name}}, 15 * time.Minute, 4 * time.Minute, 0}
			flows.Go(func() { c.play(f, func() {}) })
		}
		flows.Wait()
		if len(c.approved) != len(w.hosts) {
			t.Errorf("approved are only %v", c.approved)
		}
	})
}

func TestAHostOnFailingHardwareIsLeftOnceAndMayHoldAgain(t *testing.T) {
	tier.Verify(t)
	onAzure(t, func(t *testing.T, w *world, c *cloud) {
		holder, before := w.serving(true), w.moves(t)
		c.change("event", func(e *azure.Event) bool {
			*e = azure.Event{ID: "event", Kind: "Redeploy", VMs: []string{"prod-" + holder.host.name}, NotBefore: time.Now().Add(100 * time.Hour).UTC()}
			return true
		})
		time.Sleep(5 * time.Minute)
		if n := w.moves(t) - before; n != 1 || w.serving(true) == holder {
			t.Fatalf("%d moves, and %s holds", n, name(w.serving(true)))
		}
		if _, err := holder.node.Mover.Move(t.Context(), switchover.Move{Target: holder.host.name}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Minute)
		if n := w.moves(t) - before; n != 2 || w.serving(true) != holder {
			t.Errorf("%d moves, and %s holds after an operator has moved the address back", n, name(w.serving(true)))
		}
		if len(c.approved) > 0 {
			t.Error("it is approved")
		}
	})
}

func TestWhatAUserWantsOfASilentHostIsApprovedByAnother(t *testing.T) {
	onAzure(t, func(t *testing.T, w *world, c *cloud) {
		w.daemonOf(w.hosts[2]).lose()
		time.Sleep(time.Minute)
		began := time.Now()
		c.play(eventFlow{azure.Event{ID: "event", Kind: "Reboot", User: true, VMs: []string{"prod-vm3"}}, 15 * time.Minute, 0, 0}, func() {})
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the restart begins after %s", took)
		}
	})
}

func TestAMetadataServiceThatLiesSeldomMovesTheAddress(t *testing.T) {
	tier.Verify(t)
	onAzure(t, func(t *testing.T, w *world, c *cloud) {
		before, n := w.moves(t), 0
		c.mu.Lock()
		c.lies = func() []azure.Event {
			n++
			return []azure.Event{{ID: fmt.Sprint(n), Kind: "Reboot", Started: true, VMs: []string{"prod-" + name(w.serving(false))}}}
		}
		c.mu.Unlock()
		time.Sleep(19 * time.Minute)
		// Each of the three hosts leaves twice at most, since it waits for 10 minutes in between. That vm1, which
		// is preferred, takes the address back in between is no move that the lies have caused.
		moved := 0
		for _, c := range w.serving(true).node.Status().History[before:] {
			if strings.Contains(c.Reason, "Azure restarts") {
				moved++
			}
		}
		if moved > 6 || moved == 0 {
			t.Errorf("%d moves in 19 minutes because of events", moved)
		}
	})
}

// A user restarts the holder. It comes back while its event has not gone, and hears nothing of its
// metadata service for a minute. Each machine reads only of its own events.
func TestARestartedHostDoesNotTakeTheAddressBackBeforeItsEventIsOver(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			preemptsAfter(t, delay, Profile{}, restartsWhileItsEventRuns)
		})
	}
}

func restartsWhileItsEventRuns(t *testing.T, w *world, c *cloud) {
	t.Helper()
	holder, before := w.serving(true), w.moves(t)
	silence := func(silent func(*host) bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, h := range w.hosts {
			c.dead[h.name] = silent(h)
		}
	}
	silence(func(h *host) bool { return h != holder.host })
	reboot := azure.Event{ID: "event", Kind: "Reboot", User: true, VMs: []string{"prod-" + holder.host.name}}
	c.play(eventFlow{reboot, 15 * time.Minute, time.Minute, 0}, func() {
		holder.lose()
		time.Sleep(30 * time.Second)
		w.mu.Lock()
		holder.host.down = false
		w.mu.Unlock()
		silence(func(*host) bool { return true })
		holder.host.boot()
		time.Sleep(time.Minute)
		silence(func(h *host) bool { return h != holder.host })
	})
	if moves := w.moves(t) - before; moves != 1 {
		t.Errorf("%d moves until the event had gone, want 1", moves)
	}
}

// The host holds both groups. Something makes it harder to move one of them.
func TestAllGroupsAreAwayWhenAzureInterruptsTheirHolder(t *testing.T) {
	tier.Verify(t)
	spot := eventFlow{azure.Event{Kind: "Preempt"}, 30 * time.Second, time.Minute, 0}
	restart := eventFlow{azure.Event{Kind: "Reboot", User: true}, 15 * time.Minute, time.Minute, 0}
	for what, test := range map[string]struct {
		eventFlow
		given func(t *testing.T, w *world)
	}{
		"a spot machine is taken": {spot, func(*testing.T, *world) {}},
		"a user restarts it":      {restart, func(*testing.T, *world) {}},
		"the drain time of the group is longer than the notice": {spot, func(t *testing.T, w *world) {
			for _, h := range w.hosts {
				h.rewrites(func(c *config.Config) { c.Groups[0].DrainTime = time.Hour })
				h.reloads(t)
			}
		}},
		"the other hosts are unhealthy outside of the group": {restart, func(t *testing.T, w *world) {
			for _, h := range w.hosts[1:] {
				h.unhealthy.Store(true)
			}
		}},
	} {
		t.Run(what, func(t *testing.T) {
			preemptsAfter(t, 30*time.Second, Profile{Groups: true}, func(t *testing.T, w *world, c *cloud) {
				holder := w.serving(true)
				if in := w.group.serving(true); in == nil || in.host.name != holder.host.name {
					t.Fatalf("%s does not hold the group", name(holder))
				}
				test.given(t, w)
				time.Sleep(time.Minute)
				test.ID, test.VMs = "event", []string{"prod-" + holder.host.name}
				c.play(test.eventFlow, func() {
					if in := w.group.serving(true); in == nil || in.host.name == holder.host.name {
						t.Errorf("%s holds the group when %s is interrupted", name(in), name(holder))
					}
				})
			})
		})
	}
}

// All files have lost the group, and its log still has a leader.
func TestAGroupThatNobodyHasDelaysNoEvent(t *testing.T) {
	preemptsAfter(t, 30*time.Second, Profile{Groups: true}, func(t *testing.T, w *world, c *cloud) {
		for _, h := range w.hosts {
			h.writes(map[string][]string{"": {outside}})
			h.reloads(t)
		}
		time.Sleep(time.Minute)
		for _, h := range w.hosts {
			began := time.Now()
			c.play(eventFlow{azure.Event{ID: h.name, Kind: "Reboot", User: true, VMs: []string{"prod-" + h.name}}, 15 * time.Minute, time.Minute, 0}, func() {})
			if took := time.Since(began); took > 3*time.Minute {
				t.Errorf("the restart of %s is over after %s", h.name, took)
			}
		}
	})
}
