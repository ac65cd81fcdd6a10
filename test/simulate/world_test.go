package simulate

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hooks"
)

// fail records that a scenario has gone wrong. The simulator itself fails only through an invariant.
func (w *world) fail(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failLocked(fmt.Sprintf(format, args...))
}

// failLocked is [world.fail] for a caller that holds w.mu.
func (w *world) failLocked(text string) {
	w.timeline.add("SCENARIO", "%s", text)
	w.broken = append(w.broken, text)
}

// All invariants would hold if the world never checked them.
func TestEachInvariantIsSeenToBeBroken(t *testing.T) {
	tests := map[string]struct {
		wrong func(w *world, a, b *vipd)
		want  string
	}{
		"two gates": {func(_ *world, a, b *vipd) {
			open(a, time.Second)
			open(b, time.Second)
		}, "two gates are open"},
		"address without lease": {func(_ *world, a, _ *vipd) {
			time.Sleep(time.Minute)
			_ = calls{a.host, a.process}.Bind(time.Second)
		}, "binds the address, and its gate"},
		"address stays": {func(w *world, a, _ *vipd) {
			open(a, time.Second)
			_ = calls{a.host, a.process}.Bind(time.Hour)
			time.Sleep(time.Minute)
			w.inspect()
		}, "still has the address"},
		"MASTER without lease": {func(w *world, a, _ *vipd) {
			time.Sleep(time.Minute)
			w.hookBegins(a, hooks.Event{State: "MASTER"})
		}, "notify MASTER, and the gate"},
		"hooks overlap": {func(w *world, a, _ *vipd) {
			w.hookBegins(a, hooks.Event{State: "BACKUP"})
			w.hookBegins(a, hooks.Event{State: "FAULT"})
		}, "begins while BACKUP runs"},
		"hook twice": {func(w *world, a, _ *vipd) {
			w.hookBegins(a, hooks.Event{State: "BACKUP"})
			w.hookEnds(a, hooks.Event{State: "BACKUP"}, nil)
			w.hookBegins(a, hooks.Event{State: "BACKUP", Previous: "BACKUP"})
		}, "comes twice"},
		"the lead is passed around": {func(w *world, a, b *vipd) {
			for range w.hosts {
				for _, h := range []*host{a.host, b.host, a.host} {
					w.checkHandOverRate(h)
				}
			}
		}, "in a second that a host did"},
		"history changes": {func(w *world, a, _ *vipd) {
			w.checkStatus(a, cluster.Status{History: []cluster.Change{{Term: 3, To: "vm1"}}}, time.Now())
			w.checkStatus(a, cluster.Status{History: []cluster.Change{{Term: 3, To: "vm2"}}}, time.Now())
		}, "its history says of term 3"},
		"a join is lost": {func(w *world, a, _ *vipd) {
			w.ledger.ends(in, nil, "x")
			open(a, time.Second)
			w.checkStatus(a, cluster.Status{Lease: cluster.Lease{Held: true}}, time.Now())
		}, "x, whose join was acknowledged, is no voter"},
		"a removal is lost": {func(w *world, a, _ *vipd) {
			w.ledger.ends(out, nil, "x")
			open(a, time.Second)
			w.checkStatus(a, cluster.Status{Lease: cluster.Lease{Held: true}, Members: []cluster.MemberStatus{{ID: "x"}}}, time.Now())
		}, "x, whose leave or removal was acknowledged, is still a member"},
		"a witness opens its gate": {func(_ *world, a, _ *vipd) {
			a.host.settings.Node.Witness = true
			open(a, time.Second)
		}, "is a witness, and opens its gate"},
		"a witness binds": {func(_ *world, a, _ *vipd) {
			a.host.settings.Node.Witness = true
			_ = calls{a.host, a.process}.Bind(time.Second)
		}, "is a witness, and binds"},
		"a fault of the protocol": {func(w *world, _, _ *vipd) {
			w.checkExit(&vipd{host: w.hosts[0], process: new(process)}, fmt.Errorf("run: %w", lease.ErrFault))
		}, "opened against the rules"},
		"a crash is not fenced": {func(w *world, a, b *vipd) {
			bindUnderLease(a)
			w.hookBegins(a, hooks.Event{State: "MASTER"})
			a.kill("is killed", false)
			time.Sleep(time.Minute)
			bindUnderLease(b)
		}, "has neither stopped its service nor been fenced"},
		"a hand-over is not in order": {func(w *world, a, b *vipd) {
			bindUnderLease(a)
			w.hookBegins(a, hooks.Event{State: "MASTER"})
			_ = calls{a.host, a.process}.Unbind()
			w.checkHandOver(a)
			time.Sleep(time.Minute)
			bindUnderLease(b)
		}, "has neither stopped its service nor been fenced"},
		"what was not let go is called so": {func(w *world, a, _ *vipd) {
			w.hookBegins(a, hooks.Event{State: "MASTER"})
			w.checkRelease(a)
		}, "says that it has let go, and has not"},
		"a hand-over with the address": {func(w *world, a, _ *vipd) {
			bindUnderLease(a)
			w.checkHandOver(a)
		}, "hands over, and has the address"},
		"fencing itself": {func(w *world, a, _ *vipd) {
			w.hookBegins(a, hooks.Event{State: "FENCE", OldHolder: "vm1"})
		}, "fences itself"},
		"load balancers use a host that does not serve": {func(w *world, a, _ *vipd) {
			time.Sleep(time.Minute)
			w.checkProbe(a, "", true)
		}, "load balancers are told to use this host, and its gate"},
		"load balancers use a host that stops its service": {func(w *world, a, _ *vipd) {
			open(a, time.Hour)
			w.checkProbe(a, "BACKUP", true)
		}, "notify BACKUP stops the service, and load balancers are told"},
		"a lease after a pause": {func(_ *world, a, _ *vipd) {
			a.host.paused = pauseRecord{by: a.host.disk.contents(), since: time.Now()}
			time.Sleep(time.Minute)
			open(a, time.Second)
		}, "begins a lease, and has been paused"},
		"a move in the frost": {func(_ *world, a, _ *vipd) {
			time.Sleep(time.Minute)
			_ = calls{a.host, a.process}.Arm()
			open(a, time.Hour)
			a.host.pinned = a
			calls{a.host, a.process}.SetDeadline(0)
		}, "gives up its lease, and the cluster is frozen"},
		"the best host does not hold": {func(w *world, _, b *vipd) {
			b.host.settings.Node.Priority, b.host.settings.Preempt = 200, true
			w.awaitBest()
		}, "vm2 is the best host and preempts, and nobody holds"},
		"the best host does not hold, on the slowest supported link": {func(w *world, _, b *vipd) {
			w.network.near.delay, w.network.near.jitter = w.detect/10, 0
			b.host.settings.Node.Priority, b.host.settings.Preempt = 200, true
			w.awaitBest()
		}, "vm2 is the best host and preempts, and nobody holds"},
		"a service on two hosts": {func(w *world, a, b *vipd) {
			b.host.settings.Hooks.Fence = []string{"fence"}
			w.hookBegins(a, hooks.Event{State: "MASTER"})
			w.hookBegins(b, hooks.Event{State: "MASTER"})
		}, "vm2 starts the service, which runs on vm1"},
		"a fence that costs the quorum": {func(w *world, a, _ *vipd) {
			w.profile.StaysOff = true
			w.fenceHost(a.host.name)
			w.running.Wait()
		}, "1 of 2 hosts are fenced"},
		"the address before its unit": {func(w *world, a, _ *vipd) {
			w.profile.VIPAfter = true
			bindUnderLease(a)
		}, "binds the address before default-data.service runs"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Detect: time.Second})
				test.wrong(w, w.hosts[0].spawn(), w.hosts[1].spawn())
				if broken := strings.Join(w.broken, "; "); !strings.Contains(broken, test.want) {
					t.Errorf("got %q, want %q", broken, test.want)
				}
			})
		})
	}
}

func TestPowerCutStopsTheUnitsOfAllGroupsAfterTheDaemonHasDied(t *testing.T) {
	for name, cut := range map[string]func(h *host){
		"fenced":       func(h *host) { h.world.fenceHost(h.name) },
		"retired":      (*host).retire,
		"off for good": (*host).powerOffForGood,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Detect: time.Second, Groups: true, Units: true})
				defer w.stop()
				w.over = true // a fenced host stays off
				for _, part := range w.hosts[0].parts() {
					part.units.systemd.Queue(part.unitNames()[0], true)
				}
				time.Sleep(time.Second)
				cut(w.hosts[0])
				for _, part := range w.hosts[0].parts() {
					if item := part.runningItem(); item != "" {
						t.Errorf("%s runs", item)
					}
				}
			})
		})
	}
}

func TestSlowDiskExcusesNoExit(t *testing.T) {
	for name, c := range map[string]struct {
		faults  diskFaults
		err     error
		excused bool
	}{
		"slow":    {diskFaults{delay: time.Second}, nil, false},
		"failing": {diskFaults{fails: 1}, io.ErrShortWrite, true},
		"hanging": {diskFaults{hang: make(chan struct{})}, nil, true},
	} {
		d := newWorld(1, Profile{Nodes: 2, Detect: time.Second}).hosts[0].spawn()
		d.host.disk.set(c.faults)
		_ = volume{&handle{disk: d.host.disk}, d}.watch(func() error { return c.err })
		if d.diskFailed.Load() != c.excused {
			t.Errorf("a write to a %s disk excuses an exit: %t", name, !c.excused)
		}
	}
}

// bindUnderLease opens the gate of a host for some seconds, and has it bind the address.
func bindUnderLease(d *vipd) {
	d.host.settings.Hooks.Fence = []string{"fence"}
	open(d, 10*time.Second)
	_ = calls{d.host, d.process}.Bind(time.Second)
}

// The world must not report correct behaviour as an error.
func TestWhoeverLetGoInOrderOrWasGatedNeedsNoFencing(t *testing.T) {
	for name, letGo := range map[string]func(w *world, d *vipd){
		"in order": func(w *world, d *vipd) {
			for _, state := range []string{"MASTER", "BACKUP"} {
				w.hookBegins(d, hooks.Event{State: state, Previous: d.script.last})
				w.hookEnds(d, hooks.Event{State: state}, nil)
			}
			_ = calls{d.host, d.process}.Unbind()
			w.checkRelease(d)
		},
		"fenced": func(w *world, d *vipd) {
			w.hookBegins(d, hooks.Event{State: "MASTER"})
			w.fenceHost(d.host.name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Detect: time.Second})
				a, b := w.hosts[0].spawn(), w.hosts[1].spawn()
				bindUnderLease(a)
				letGo(w, a)
				w.mu.Lock()
				w.over = true // a fenced host stays off
				w.mu.Unlock()
				time.Sleep(time.Minute)
				bindUnderLease(b)
				if len(w.broken) > 0 {
					t.Error(w.broken)
				}
			})
		})
	}
}

func open(d *vipd, length time.Duration) {
	calls{d.host, d.process}.SetDeadline(int64(d.host.clock.now().Add(length)))
}

func TestWhatADeadProcessDoesHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 1, Detect: time.Second})
		d := w.hosts[0].spawn()
		d.kill("is killed", false)
		open(d, time.Second)
		if err := d.handle.SetUint64([]byte("n"), 1); err != nil {
			t.Error(err)
		}
		next := w.hosts[0].spawn()
		if _, err := next.handle.GetUint64([]byte("n")); err == nil {
			t.Error("it has written to the disk")
		}
		if w.hosts[0].kernel.isOpen(w.hosts[0].clock.now()) {
			t.Error("it has opened the gate")
		}
	})
}

func TestAWriteThatACrashCutsOffIsDoneOrNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen, rng := make(map[bool]bool), newRandom(1, 1)
		for range 50 {
			disk := &disk{random: rng, data: newData()}
			p := &process{random: disk.random}
			h := disk.open(p)
			disk.set(diskFaults{hang: make(chan struct{})})
			go func() { _ = h.StoreLog(&raft.Log{Index: 1}) }()
			time.Sleep(time.Second)
			p.dead.Store(true)
			h.crash()
			last, _ := disk.open(p).LastIndex()
			seen[last == 1] = true
			disk.set(diskFaults{})
			time.Sleep(time.Second)
			if after, _ := disk.open(p).LastIndex(); after != last {
				t.Error("a dead process has written")
			}
		}
		if len(seen) != 2 {
			t.Errorf("always the same: %v", seen)
		}
	})
}

func TestWhatWasWrittenIntoACutLinkArrivesAfterItIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, Detect: time.Second})
		a, b := w.hosts[0].spawn().process, w.hosts[1].spawn().process
		from, to := w.hosts[0].address, w.hosts[1].address
		l := w.network.listen(to, b)
		pair := func() (io.WriteCloser, io.Reader) {
			here, err := w.network.dial(t.Context(), a, from, to)
			if err != nil {
				t.Fatal(err)
			}
			there, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			return here, there
		}
		oldHere, oldThere := pair()
		newHere, newThere := pair()
		w.network.change(from, to, func(l *link) { l.cut = true })
		_, _ = oldHere.Write([]byte("old"))
		_ = oldHere.Close()
		time.Sleep(time.Minute)
		w.network.heal()
		_, _ = newHere.Write([]byte("new"))
		buffer := make([]byte, 3)
		if _, err := io.ReadFull(newThere, buffer); err != nil || string(buffer) != "new" {
			t.Errorf("got %q, %v", buffer, err)
		}
		if got, err := io.ReadAll(oldThere); err != nil || string(got) != "old" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func TestAStoppedProcessDoesNothingUntilItIsContinued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 1, Detect: time.Second})
		d := w.hosts[0].spawn()
		deadline := func() lease.Instant {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.hosts[0].kernel.deadline
		}
		d.process.stop()
		go open(d, time.Hour)
		time.Sleep(time.Minute)
		if deadline() != 0 {
			t.Error("it has opened the gate")
		}
		d.process.resume()
		time.Sleep(time.Second)
		if deadline() == 0 {
			t.Error("it does not go on")
		}
	})
}

func TestARefusedConnectionIsNoTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, Detect: time.Second})
		d := w.hosts[0].spawn()
		_, err := w.network.dial(t.Context(), d.process, w.hosts[0].address, w.hosts[1].address)
		var timeout interface{ Timeout() bool }
		if err == nil || errors.As(err, &timeout) && timeout.Timeout() {
			t.Errorf("got %v", err)
		}
	})
}

// A holder asks its successor whether the successor can take over, and on a slow network never gets
// the answer in time. A leader that holds nothing must not wait for the answer.
func TestALeaderThatCannotHoldHandsOverOnASlowNetwork(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second, Far: 0.2})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		h := w.serving(false).host
		w.mu.Lock()
		h.kernel.faults.arm = true
		h.kernel.disarm(h.clock.now())
		h.kernel.changed()
		w.mu.Unlock()
		time.Sleep(10 * time.Second)
		if d := w.serving(true); d == nil || d.host == h {
			t.Errorf("%s holds\n%s", name(d), w.timeline)
		}
	})
}

// The operator who ran the command may have lost the connection, and it takes effect after the faults have ended.
func TestAHostThatLeavesLateJoinsAgain(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second, Groups: true})
		defer w.stop()
		best := w.hosts[2]
		best.settings.Node.Priority, best.settings.Preempt = 200, true
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		for _, check := range []func(){w.checkGroupRecovery, w.awaitBest} {
			time.Sleep(time.Minute)
			d := w.daemonOf(best)
			w.mu.Lock()
			w.ledger.ends(out, errDead, d.id)
			w.mu.Unlock()
			if err := d.leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			check()
			if w.failed() {
				t.Errorf("%q, %q\n%s", w.broken, w.group.broken, w.timeline)
			}
		}
	})
}
