package supervisor

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

func TestDeviceSaysWhatItsCallProvesAndForHowLongItMayAct(t *testing.T) {
	observer := withAgent()
	observer.Hooks.Agent.Agent = "fence_kdump"
	for name, c := range map[string]struct {
		file              *config.Config
		shared, cutsPower bool
		horizon           time.Duration
	}{
		"a script":                    {withScript(), false, false, 10 * time.Second},
		"an agent":                    {withAgent(), true, true, time.Minute},
		"an agent that only observes": {observer, true, false, time.Minute},
	} {
		g := &Supervisor{Active: func() *config.Config { return c.file }}
		d := g.Device(vm2)
		if (d.Key != "") != c.shared || d.CutsPower != c.cutsPower || d.Horizon != c.horizon {
			t.Errorf("%s: got %+v", name, d)
		}
	}
}

// offError is the exit status with which an agent calls its target off.
type offError struct{}

func (offError) Error() string { return "exit status 2" }
func (offError) ExitCode() int { return 2 }

func TestDeviceCallsAHostOffOnlyIfItsAgentDoes(t *testing.T) {
	withRig(t, withAgent(), func(r *rig) {
		for _, c := range []struct {
			result error
			off    bool
			err    error
		}{{nil, false, nil}, {offError{}, true, nil}, {errInjected, false, errInjected}} {
			r.result = func() error { return c.result }
			off, err := r.Device(vm2).IsOff(r.t.Context())
			if off != c.off || !errors.Is(err, c.err) {
				r.t.Errorf("after the result %v: got %t, %v", c.result, off, err)
			}
		}
	})
}

// testDevice has the device of vm2 tested if that is due, and reports whether it was.
func (r *rig) testDevice(result error) (wasDue bool) {
	r.Host.Devices.Result(r.Device(vm2).Key, func(context.Context) error {
		wasDue = true
		return result
	})
	synctest.Wait()
	return wasDue
}

func TestDeviceOfAnotherMachineIsNotCalled(t *testing.T) {
	withRig(t, withAgent(), func(r *rig) {
		r.testDevice(fence.Contradiction(vm2.Name))
		for name, host := range map[string]dirty.Identity{
			"its device is wrong":       vm2,
			"this host has its address": {ID: "old", Name: "vm2", Address: ownAddress.String()},
			"a member has its name":     {ID: "old", Name: "vm1", Address: vm2.Address},
		} {
			r.calls = nil
			d := r.Device(host)
			off, statusErr := d.IsOff(r.t.Context())
			fenceErr := d.Off(r.t.Context(), dirty.Order{Host: host})
			if off || statusErr == nil || fenceErr == nil || len(r.calls) > 0 {
				r.t.Errorf("%s: the status is %t, %v; the fence ends with %v; the agent gets %+v", name, off, statusErr, fenceErr, r.calls)
			}
		}
	})
}

func TestDeviceIsTestedAgainAfterAFailedFence(t *testing.T) {
	withRig(t, withAgent(), func(r *rig) {
		r.testDevice(nil)
		for _, result := range []error{nil, errInjected} {
			r.result = func() error { return result }
			err := r.Device(vm2).Off(r.t.Context(), dirty.Order{Host: vm2})
			time.Sleep(time.Minute)
			tested := r.testDevice(nil)
			if !errors.Is(err, result) || tested != (result != nil) {
				r.t.Errorf("after the result %v: got %v, and tested is %t", result, err, tested)
			}
		}
	})
}

func TestFenceScriptGetsTheOrderWithoutThePeerPort(t *testing.T) {
	withRig(t, withScript(), func(r *rig) {
		for address, ip := range map[string]string{"192.0.2.2:7600": "192.0.2.2", "[2001:db8::2]:7600": "2001:db8::2", "": ""} {
			r.calls = nil
			host := vm2
			host.Address = address
			r.must(r.Device(host).Off(r.t.Context(), dirty.Order{Host: host, Term: 7, Reason: "it is silent"}))
			want := []hooks.Event{{State: "FENCE", Term: 7, Reason: "it is silent", Leader: "vm1", OldHolder: "vm2", OldAddress: ip}}
			if !slices.Equal(r.calls, want) {
				r.t.Errorf("got %+v, want %+v", r.calls, want)
			}
		}
	})
}

// The success of an agent is proof for all groups, and that of a script only for its own.
func TestFenceScriptDoesNotStandInForAnAgentAfterAReload(t *testing.T) {
	withRig(t, withAgent(), func(r *rig) {
		d := r.Device(vm2)
		r.reload(withScript())
		if err := d.Off(r.t.Context(), dirty.Order{Host: vm2}); !errors.Is(err, dirty.ErrNotDue) || len(r.calls) > 0 {
			r.t.Errorf("got %v, and the script gets %+v", err, r.calls)
		}
	})
}

func TestFenceIsNoProofIfAReloadRemovesItsScriptMeanwhile(t *testing.T) {
	withRig(t, withScript(), func(r *rig) {
		r.result = func() error {
			r.reload(withoutFencing())
			return nil
		}
		if err := r.Device(vm2).Off(r.t.Context(), dirty.Order{Host: vm2}); err == nil {
			r.t.Error("the fence counts")
		}
	})
}

func TestSilentHostGetsTimeAfterAnOutageOnlyIfItWouldBeFenced(t *testing.T) {
	const outage = 5 * time.Second
	withRig(t, withScript(), func(r *rig) {
		d := recordDaemon{r.Supervisor}
		if !d.Defers(vm2, outage, time.Second) {
			r.t.Error("the host gets no time to return")
		}
		if d.Defers(vm2, outage, outage) {
			r.t.Error("the wait is longer than the outage")
		}
		r.reload(withoutFencing())
		if d.Defers(vm2, outage, time.Second) {
			r.t.Error("a group without fencing waits")
		}
	})
}
