package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

const password = "m4rker"

// disks returns resources for words such as "a:/dir".
func disks(words ...string) (all []Service) {
	for _, word := range words {
		name, dir, _ := strings.Cut(word, ":")
		all = append(all, Of(&ocf.Resource{Name: name, Provider: "test", Type: name, Params: map[string]string{"dir": dir, "password": password}}))
	}
	return all
}

// resourceRig is a manager of OCF resources on virtual time.
type resourceRig struct {
	*testing.T
	*Manager
	agents ocftest.Host
	set    *ocf.Set
	logged *observer.ObservedLogs
	crash  context.CancelFunc
}

func withResources(t *testing.T, list []Service, test func(r *resourceRig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &resourceRig{T: t}
		r.boot(list)
		test(r)
		r.crash()
		time.Sleep(time.Minute)
		if all := fmt.Sprint(r.logged.AllUntimed(), r.Reports(), r.Diagnostics()); strings.Contains(all, password) {
			t.Errorf("a secret is in %s", all)
		}
	})
}

// boot starts the manager of a new daemon.
func (r *resourceRig) boot(list []Service) {
	core, logged := observer.New(zap.DebugLevel)
	ctx, cancel := context.WithCancel(r.Context())
	r.set, r.logged, r.crash = ocf.NewSet(&r.agents, zap.New(core)), logged, cancel
	m := NewManager(new(systemdtest.Host), r.set, list, zap.New(core))
	r.Manager = m
	go func() { _ = m.Run(ctx) }()
}

func (r *resourceRig) expect(err error, part string) {
	r.Helper()
	if part == "" && err != nil || !strings.Contains(fmt.Sprint(err), part) {
		r.Fatalf("got %v, want %q", err, part)
	}
}

func (r *resourceRig) calls(want ...string) {
	r.Helper()
	if got := r.agents.Calls(); !slices.Equal(got, want) {
		r.Fatalf("the calls are %q, want %q", got, want)
	}
}

func TestResourceStopFailsUnlessAProbeFindsItStopped(t *testing.T) {
	for fault, want := range map[ocftest.Fault]string{
		ocftest.Lies: "stop succeeded, but monitor says that it runs", ocftest.Hangs: "stop timed out after 2s",
		1: "stop failed (exit code 1): no luck with …", 5: "exit code 5",
	} {
		withResources(t, disks("a:/1"), func(r *resourceRig) {
			r.expect(r.Start(r.Context()), "")
			r.agents.Break("stop", fault)
			r.expect(r.Stop(r.Context()), want)
			r.crash()
			r.boot(nil)
			if failure := dirty.Tagged(r.Items()); !strings.Contains(failure, want) {
				r.Errorf("the next daemon knows of %q", failure)
			}
			time.Sleep(time.Minute)
			r.agents.Set("a:/1", false)
			time.Sleep(time.Minute)
			if !r.Stopped() || r.agents.Load() != nil {
				r.Errorf("after a stop by hand, the records are %v", r.agents.Load())
			}
		})
	}
}

func TestResourceConfirmationOverridesABrokenMonitor(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.agents.Break("monitor", 1)
		r.expect(r.Stop(r.Context()), "stop succeeded, but monitor failed")
		r.set.Confirm()
		time.Sleep(time.Minute)
		if r.expect(r.Stop(r.Context()), ""); !r.Stopped() {
			r.Error(r.Reports())
		}
	})
}

func TestResourceMonitorDecidesTheCheck(t *testing.T) {
	for fault, want := range map[ocftest.Fault]string{
		190: "", 1: "failed", 5: "this host lacks", 6: "every host", 7: "does not run", 8: "promoted", 9: "promoted", 191: "promoted", ocftest.Hangs: "timed out",
	} {
		withResources(t, disks("a:/1"), func(r *resourceRig) {
			r.expect(r.Start(r.Context()), "")
			r.agents.Break("monitor", fault)
			time.Sleep(ocftest.Interval + ocftest.Timeout + time.Second/2)
			if r.expect(r.Check("a"), want); diag.Has(r.Diagnostics(), diag.CodeResourceDegraded) != (fault == 190) {
				r.Errorf("%d: %v", fault, r.Diagnostics())
			}
		})
	}
}

func TestResourceIsStoppedAfterAFailedStart(t *testing.T) {
	for fault, want := range map[ocftest.Fault]string{1: "start failed", ocftest.Hangs: "timed out", 6: "every host", ocftest.Lies: "start succeeded, but"} {
		withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
			r.agents.Break("start", fault)
			r.expect(r.Start(r.Context()), want)
			r.expect(r.Stop(r.Context()), "")
			r.calls("start a:/1", "stop a:/1")
		})
	}
}

func TestResourceThatCannotRunHereIsNoFailedStop(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		for _, action := range []string{"start", "stop", "monitor"} {
			r.agents.Break(action, 6)
		}
		r.expect(r.Start(r.Context()), "every host")
		r.expect(r.Stop(r.Context()), "")
		r.expect(r.Obstacle(r.Context()), "a cannot run")
		r.agents.Break("monitor", ocftest.None)
		time.Sleep(2 * ocftest.Interval)
		r.expect(r.Obstacle(r.Context()), "")
	})
}

func TestResourceOnAStandbyIsStopped(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.agents.Set("b:/2", true)
		r.expect(r.Stop(r.Context()), "")
		r.calls("stop b:/2")
		r.agents.Set("a:/1", true)
		time.Sleep(2 * ocftest.Interval)
		r.calls("stop a:/1")
	})
}

func TestResourceIsStoppedWithTheParametersOfItsStart(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2", "c:/3"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.calls("start a:/1", "start b:/2", "start c:/3")
		ctx, cancel := context.WithCancel(r.Context())
		go r.Supervise(ctx)
		reload := func(words ...string) { r.Set(disks(words...), nil); r.Wake(); time.Sleep(time.Minute) }
		reload("a:/1", "b:/2", "c:/3")
		r.calls()
		reload("a:/1", "b:/new", "c:/3")
		r.calls("stop c:/3", "stop b:/2", "start b:/new", "start c:/3")
		reload("b:/new", "c:/3")
		r.calls("stop c:/3", "stop b:/new", "stop a:/1", "start b:/new", "start c:/3")
		cancel()
		r.crash()
		r.boot(disks("c:/other"))
		r.expect(r.Stop(r.Context()), "")
		r.calls("stop c:/3", "stop b:/new")
	})
}

func TestResourceWhoseProbeFailsOnAStandbyIsStoppedOnce(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("monitor", 1)
		r.expect(r.Stop(r.Context()), "")
		time.Sleep(time.Minute)
		r.calls("stop a:/1")
		r.agents.Break("monitor", 8)
		if time.Sleep(time.Minute); dirty.Tagged(r.Items()) == "" {
			r.Error("a promoted resource counts as stopped")
		}
	})
}

func TestResourceThatIsRedefinedRestartsTheLaterItems(t *testing.T) {
	// items returns a unit for a word such as "web", and a resource for "name:agent:dir".
	items := func(words string) (all []Service) {
		for word := range strings.FieldsSeq(words) {
			s := Default(word)
			if parts := strings.Split(word, ":"); len(parts) == 3 {
				s = disks(parts[0] + ":" + parts[2])[0]
				s.OCF.Type = parts[1]
			}
			all = append(all, s)
		}
		return all
	}
	for reloads, want := range map[string]string{
		"web a:fs:/2 b:fs:/3 z:ip:/":                         "stop z:/, stop b:/3, stop a:/1, start a:/2, start b:/3, start z:/",
		"web a:lv:/1 b:fs:/3 z:ip:/":                         "stop z:/, stop b:/3, stop a:/1, start a:/1, start b:/3, start z:/",
		"web a:fs:/1 c:fs:/3 z:ip:/":                         "stop z:/, stop b:/3, start c:/3, start z:/",
		"web a:fs:/1 b:fs:/3 c:fs:/4 z:ip:/":                 "stop z:/, start c:/4, start z:/",
		"web b:fs:/3 z:ip:/":                                 "stop z:/, stop b:/3, stop a:/1, start b:/3, start z:/",
		"web a b:fs:/3 z:ip:/":                               "stop z:/, stop b:/3, stop a:/1, start b:/3, start z:/",
		"web c:lv:/1 b:fs:/3 z:ip:/":                         "stop z:/, stop b:/3, stop a:/1, start c:/1, start b:/3, start z:/",
		"web:lv:/4 a:fs:/1 b:fs:/3 z:ip:/":                   "stop z:/, stop b:/3, stop a:/1, start web:/4, start a:/1, start b:/3, start z:/",
		"web a:fs:/1 b:fs:/4 z:ip:/; a:fs:/1 b:fs:/4 z:ip:/": "stop z:/, stop b:/3, stop a:/1, start a:/1, start b:/4, start z:/",
	} {
		withResources(t, items("web a:fs:/1 b:fs:/3 z:ip:/"), func(r *resourceRig) {
			r.expect(r.Start(r.Context()), "")
			r.agents.Calls()
			synctest.Wait()
			for words := range strings.SplitSeq(reloads, ";") {
				r.Set(items(words), nil)
			}
			if records := r.agents.Load(); len(records) != 3 {
				r.Errorf("%s: the records are %v", reloads, records)
			}
			go r.Supervise(r.Context())
			r.Wake()
			time.Sleep(time.Second)
			r.calls(strings.Split(want, ", ")...)
		})
	}
}

func TestResourceThatMovesToAnotherGroupIsForgotten(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		if r.Set(nil, disks("a:/1")); r.agents.Load() != nil {
			r.Errorf("the records are %v", r.agents.Load())
		}
		r.expect(r.Stop(r.Context()), "")
		r.calls("start a:/1")
	})
}

func TestResourceIsNotBoundByTheTimeoutsOfUnits(t *testing.T) {
	items := disks("a:/1")
	items[0].StartTimeout = time.Nanosecond
	withResources(t, items, func(r *resourceRig) { r.expect(r.Start(r.Context()), "") })
}

func TestResourceLogsEachFailedStart(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.agents.Break("start", 1)
		r.expect(r.Start(r.Context()), "start failed")
		r.expect(r.Start(r.Context()), "start failed")
		if got := r.logged.FilterField(zap.String("code", string(diag.UnitStartFailed))).Len(); got != 2 {
			r.Errorf("logged %d times", got)
		}
	})
}

func TestResourceThatIsDegradedRuns(t *testing.T) {
	if got := observeResource("a", ocf.Status{Phase: ocf.Running, Err: errors.New("degraded")}); !got.runs() || got.Text != "active" {
		t.Errorf("got %+v", got)
	}
}
