package simulate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/test/tier"
)

// failResourceStop makes the holder hand over with a stop that misbehaves.
func failResourceStop(w *world, holder *host, fault ocftest.Fault) {
	w.mu.Lock()
	holder.breakAgent("stop", fault)
	w.mu.Unlock()
	w.daemonOf(holder).pause()
	time.Sleep(time.Minute)
}

func resourceRunsOn(w *world) (names []string) {
	for _, h := range w.hosts {
		if len(h.resources.agents.Running()) > 0 {
			names = append(names, h.name)
		}
	}
	return names
}

func TestResourceThatDoesNotStopIsAwaited(t *testing.T) {
	tier.Verify(t)
	for name, test := range map[string]struct {
		Profile
		fault ocftest.Fault
	}{
		"fails": {Profile{Nodes: 3, Relay: true}, 1}, "hangs": {Profile{Nodes: 2, Stored: true}, ocftest.Hangs},
		"lies": {Profile{Nodes: 3, Groups: true}, ocftest.Lies},
	} {
		t.Run(name, func(t *testing.T) {
			test.Units, test.OCF = true, true
			monitored(t, test.Profile, defaults, func(t *testing.T, w *world, holder *host) {
				failResourceStop(w, holder, test.fault)
				for range 2 {
					for _, h := range w.hosts {
						if s := h.status(t); !diag.Has(s.Diagnostics, diag.CodeResourceNotStopped) || s.Hooks.Running != "" ||
							!slices.Equal(resourceRunsOn(w), []string{holder.name}) {
							t.Fatalf("it runs on %v, and %s says %v", resourceRunsOn(w), h.name, s.Warnings)
						}
					}
					holder.restart()
					w.serving(false).host.restart()
					time.Sleep(time.Minute)
				}
				holder.setResources(false)
				time.Sleep(time.Minute)
				if d := w.serving(true); d == nil || !slices.Equal(resourceRunsOn(w), []string{d.host.name}) ||
					diag.Has(d.host.status(t).Diagnostics, diag.CodeResourceNotStopped) {
					t.Errorf("after a stop by hand it runs on %v", resourceRunsOn(w))
				}
			})
		})
	}
}

func TestStatusNamesTheHostWhoseResourceIsStillStopping(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		slow, next := w.others(holder)[0], w.others(holder)[1]
		w.mu.Lock()
		slow.breakAgent("stop", ocftest.Hangs)
		w.mu.Unlock()
		slow.setResources(true)
		for slow.status(t).Services[0].State != services.StateStopping {
			time.Sleep(100 * time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(t.Context(), ocftest.Timeout*3/4) // the stop has not failed yet
		defer cancel()
		if _, err := w.daemonOf(holder).operators.Transfer(ctx, control.Transfer{Node: next.name, Hasty: true}); err == nil {
			t.Error("the transfer ends before the service has started")
		}
		s := next.status(t)
		if want := diag.ServiceAwaitsResources(next.name, []string{slow.name}).CriticalIf(true); !slices.Contains(s.Diagnostics, want) || s.Hooks.Running != "" {
			t.Errorf("%s runs the hook %q, and says %q", next.name, s.Hooks.Running, s.Warnings)
		}
	})
}

// Full disks on the standbys block the commit that precedes the questions, so the holder knows no host to name.
func TestStatusWarnsWhileTheStartOfAResourceAwaitsACommit(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		next := w.others(holder)[0]
		w.delayAll(10 * time.Millisecond)
		go func() {
			_, _ = w.daemonOf(holder).operators.Transfer(t.Context(), control.Transfer{Node: next.name, Hasty: true})
		}()
		for !w.daemonOf(next).node.Lease().Held {
			time.Sleep(time.Millisecond)
		}
		for _, h := range w.others(next) {
			h.diskFull.Store(true)
			defer h.diskFull.Store(false)
		}
		time.Sleep(3 * time.Second)
		if s := next.status(t); resourceRunsOn(w) != nil || !slices.Contains(s.Diagnostics, diag.ServiceAwaitsLog(next.name).CriticalIf(true)) {
			t.Errorf("the resource runs on %v, and %s says %q", resourceRunsOn(w), next.name, s.Warnings)
		}
	})
}

// The new process first reports the recorded failure, and then finds the resource stopped.
func TestResourceThatStopsWhileTheDaemonIsDownIsNotAwaited(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		failResourceStop(w, holder, 1)
		holder.setResources(false)
		holder.restart()
		if time.Sleep(time.Minute); len(resourceRunsOn(w)) != 1 {
			t.Errorf("it runs on %v", resourceRunsOn(w))
		}
	})
}

func TestResourceThatDoesNotStopFailsTheTransfer(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		holder.breakAgent("stop", ocftest.Lies)
		w.mu.Unlock()
		_, err := w.daemonOf(holder).operators.Transfer(t.Context(), control.Transfer{})
		if err == nil || !strings.Contains(err.Error(), "wait for "+holder.name+", where default-disk did not stop") {
			t.Errorf("the transfer ends with %v", err)
		}
	})
}

func TestResourceOfAHostThatIsDownNeedsAConfirmation(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		failResourceStop(w, holder, 1)
		confirm := func() error {
			return w.serving(false).operators.ConfirmStopped(t.Context(), control.Target{Node: holder.name})
		}
		w.mu.Lock()
		holder.down = true
		w.mu.Unlock()
		w.daemonOf(holder).kill("is powered off", true)
		if time.Sleep(time.Minute); resourceRunsOn(w) != nil {
			t.Fatalf("it runs on %v", resourceRunsOn(w))
		}
		if err := confirm(); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(10 * time.Second); len(resourceRunsOn(w)) != 1 {
			t.Errorf("it runs on %v", resourceRunsOn(w))
		}
	})
}

func TestResourceThatDoesNotStopIsFenced(t *testing.T) {
	for name, onStandby := range map[string]bool{"the holder": false, "a standby": true} {
		t.Run(name, func(t *testing.T) {
			monitored(t, Profile{Nodes: 3, Units: true, OCF: true, Fenced: true}, defaults, func(t *testing.T, w *world, holder *host) {
				fault := ocftest.Lies
				if onStandby {
					standby := w.hosts[2]
					w.mu.Lock()
					standby.breakAgent("stop", fault)
					w.mu.Unlock()
					standby.setResources(true)
					time.Sleep(10 * time.Second)
					fault = ocftest.None
				}
				failResourceStop(w, holder, fault)
				if d := w.serving(true); d == nil || w.totals.Fencings != 1 || !slices.Equal(resourceRunsOn(w), []string{d.host.name}) {
					t.Errorf("after %d fencings it runs on %v", w.totals.Fencings, resourceRunsOn(w))
				}
			})
		})
	}
}

func TestResourceThatMovesToAnotherGroupRunsOnce(t *testing.T) {
	tier.Verify(t)
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true, Groups: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.group.daemonOf(holder.group).pause()
		time.Sleep(time.Minute)
		other, item := w.group.serving(true).host, services.Of(holder.resource())
		move := func(h *host) {
			h.edit.Store(new(func(c *config.Config) {
				c.Services, c.Groups[0].Services = c.Services[1:], append(c.Groups[0].Services, item)
			}))
			if err := w.daemonOf(h).reload(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		runs := func() bool { return slices.Contains(other.resources.agents.Running(), ocftest.ID(item.OCF)) }
		if move(other.parent); runs() {
			t.Fatal("it runs on the holders of both groups")
		}
		if move(holder); !runs() {
			t.Error("it does not run in its new group")
		}
	})
}

func TestResourceFailsOverAfterACrashWithoutFencing(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true, OCF: true}, defaults, func(t *testing.T, w *world, holder *host) {
		w.mu.Lock()
		holder.down = true
		w.mu.Unlock()
		w.daemonOf(holder).kill("loses its power", true)
		if time.Sleep(4 * w.detect); len(resourceRunsOn(w)) != 1 {
			t.Errorf("it runs on %v", resourceRunsOn(w))
		}
	})
}
