package supervisor

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
)

func TestOpenFenceRequestSparesOnlyAServiceThatRanBeforeIt(t *testing.T) {
	withRig(t, withAgent(), func(r *rig) {
		request := fence.Request{ID: "1", By: vm2.Name, Host: r.Node.Status().ID, Age: time.Minute, Left: time.Minute}
		_, err := r.Host.Fencer.Board.Post(r.t.Context(), vm2.ID, []fence.Request{request})
		r.must(err)
		before := time.Now().Add(-time.Hour)
		for name, c := range map[string]struct {
			hook                agent.Hook
			mayHold, mayProceed bool
		}{
			"it ran before":  {agent.Hook{Role: agent.Master, Wanted: agent.Master, Since: before}, true, true},
			"it began later": {agent.Hook{Role: agent.Master, Wanted: agent.Master, Since: time.Now()}, false, true},
			"it is to start": {agent.Hook{Role: agent.Backup, Wanted: agent.Master, Since: before}, false, false},
			"it is to stop":  {agent.Hook{Role: agent.Master, Wanted: agent.Backup, Since: before}, false, false},
		} {
			r.setHook(c.hook)
			if err := r.fenceObstacle(); (err == nil) != c.mayHold {
				r.t.Errorf("%s: the obstacle is %v", name, err)
			}
			if _, err := r.Record().Survey(r.t.Context(), nil); (err == nil) != c.mayProceed {
				r.t.Errorf("%s: the survey ends with %v", name, err)
			}
		}
	})
}

// stepsBeforeAStart are the calls of an agent that wants to start the service.
var stepsBeforeAStart = map[string]func(*rig) error{
	"a claim": func(r *rig) error {
		_, err := r.Holders(r.Node.Holders).Claim(r.t.Context())
		return err
	},
	"a survey": func(r *rig) error {
		_, err := r.Record().Survey(r.t.Context(), nil)
		return err
	},
}

func (r *rig) wantToStart() {
	r.Record().Report(agent.SetRun{Service: dirty.Stopped, Marked: true, Exclusive: true, Fenced: true})
}

func TestHostWithFencingBecomesDirtyOnceItHasItsVIPs(t *testing.T) {
	file := withScript()
	file.VIPAfter = "a.service"
	for name, step := range stepsBeforeAStart {
		withRig(t, file, func(r *rig) {
			r.wantToStart()
			for _, result := range []error{errInjected, nil} {
				r.AwaitVIPs = func(context.Context) error { return result }
				err := step(r)
				remains, flushErr := r.Host.Keeper.Remains(r.t.Context())
				r.must(flushErr)
				if clean := remains == ""; !errors.Is(err, result) || clean != (result != nil) {
					r.t.Errorf("%s after the result %v: got %v, and clean is %t", name, result, err, clean)
				}
			}
		})
	}
}

func TestStartIsRefusedIfTheWatchdogCannotBeArmed(t *testing.T) {
	file := withoutFencing()
	file.Watchdog.Device = "/dev/watchdog"
	file.Watchdog.Timeout = 10 * time.Second
	for name, step := range stepsBeforeAStart {
		withRig(t, file, func(r *rig) {
			r.dog.SetFault(errInjected)
			r.wantToStart()
			if err := step(r); !errors.Is(err, errInjected) {
				r.t.Errorf("%s ends with %v", name, err)
			}
		})
	}
}
