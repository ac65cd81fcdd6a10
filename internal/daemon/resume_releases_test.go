package daemon

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"go.uber.org/zap/zaptest"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/test/compat"
)

// eachReleasedRestart calls check with each restart of a release, as this process inherits it. The clock stands still,
// so that encoding the record shifts no time.
func eachReleasedRestart(t *testing.T, check func(*testing.T, compat.Restart, *inheritance)) {
	for _, release := range compat.RestartReleases() {
		for _, r := range compat.Restarts(t, release) {
			t.Run(release+" "+r.Host, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var in inheritance
					in.load(r.Record(t), 0, zaptest.NewLogger(t))
					if len(in.Groups) == 0 {
						t.Fatal("the record is not read")
					}
					check(t, r, &in)
				})
			})
		}
	}
}

// The record is written back for the release too, which may take over again.
func TestRestartRecordOfEachReleaseIsReadAndWrittenWhole(t *testing.T) {
	eachReleasedRestart(t, func(t *testing.T, r compat.Restart, in *inheritance) {
		again, err := in.encode()
		if err != nil {
			t.Fatal(err)
		}
		compat.CheckRewritten(t, "record", r.Record(t), again)

		g, holds := in.Groups[""], r.Host == "vm1"
		if a := g.Agent; a.Lease.Held != holds || (a.Hook.Role == agent.Master) != holds || g.UnitsStarted != holds || a.Told.Fitness != lease.Ready {
			t.Errorf("vm1 has held the default group, and both hosts were ready; got %+v", g)
		}
	})
}

// A group continues only if both versions describe its layout by the same text.
func TestRestartPlanForTheFileOfEachReleaseIsUnchanged(t *testing.T) {
	eachReleasedRestart(t, func(t *testing.T, r compat.Restart, in *inheritance) {
		file := filepath.Join(t.TempDir(), "vipd.yaml")
		if err := os.WriteFile(file, []byte(r.Config), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(file)
		if err != nil {
			t.Fatal(err)
		}
		plan := RestartPlan(c, in.Outcome.Previous)
		plan.GateErrors = compat.Survives[restart.Plan](t, "plan", r.Plan).GateErrors // the command adds them, from the kernel
		text, err := json.Marshal(plan)
		if err != nil {
			t.Fatal(err)
		}
		compat.CheckRewritten(t, "plan", r.Plan, text)
		for name, g := range in.Groups {
			if plan.Layouts[name] != g.Layout {
				t.Errorf("group %q has the layout %q, and %q in the record", name, plan.Layouts[name], g.Layout)
			}
		}
	})
}
