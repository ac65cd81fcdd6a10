package scriptrunner

import (
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// Checks, hooks and cloud scripts use Run, and OCF agents use RunAgent.
func TestOutputReachesALateReaderBeforeTheRunEnds(t *testing.T) {
	tier.CI(t)
	for name, c := range map[string]struct {
		child         string
		agent, remote bool
	}{
		"a script":               {child: "true"},
		"an OCF agent":           {child: "true", agent: true},
		"in the runner":          {child: "true", remote: true},
		"a child keeps the pipe": {child: "sleep 1000"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pid := t.TempDir() + "/pid"
			route := Route{Spec: Spec{Key: "checks[0]", Command: []string{"/bin/sh", "-c", c.child + " & echo $! >" + pid + "; echo why"}}}
			if c.remote {
				route.Dispatcher = newFixture(t, route.Spec).Dispatcher
			}
			out := program.Tail{Limit: program.BriefOutput}
			job := Job{Command: program.Command{Argv: route.Spec.Command}, Read: func(output io.Reader) {
				time.Sleep(5 * program.OutputGrace) // as on a busy machine
				out.Consume(output)
			}}
			var err error
			if c.agent {
				err = route.RunAgent(t.Context(), job)
			} else {
				err = route.Run(t.Context(), time.Minute, job)
			}
			if got := out.End(); err != nil || got != "why" {
				t.Errorf("got %q: %v", got, err)
			}
			if testkit.Running(t, pid) {
				_ = syscall.Kill(testkit.PID(t, pid), syscall.SIGKILL)
			}
		})
	}
}
