package reload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

// serviceOfEndedAgent returns a service with a unit and further keys. Its agent was cancelled during the MASTER hook.
func (r *rig) serviceOfEndedAgent(units *systemdtest.Host, hooked bool, keys string) *supervisor.Supervisor {
	file := r.parse("top 1 | services: [{unit: app, stop_timeout: 1s}], " + keys)
	c := r.groups[0].Service.Config
	c.Name, c.Systemd, c.Scripts = "ended", units, hooks.NewRunner(file.Hooks, r.Log)
	c.Active = func() *config.Config { return file }
	s := supervisor.New(c)
	s.Agent = agent.New(agent.Config{
		Resume: &agent.State{
			Hook: agent.Hook{Role: agent.Master, Running: true},
			Run:  agent.Run{Service: dirty.MayRun, Hooked: hooked},
		},
		Election: sharedElection{r.Cluster, &r.standby}, Mover: r.Cluster.Mover, Record: s.Record(), Log: r.Log,
	})
	cancelled, cancel := context.WithCancel(r.Context())
	cancel()
	s.Agent.Run(cancelled)
	r.running.Go(func() { _ = s.Units.Run(r.Context()) })
	return s
}

func TestRemovalStopsTheServiceOfAnAgentThatHasEnded(t *testing.T) {
	const notify = "hooks: {notify: [/bin/true]}"
	for name, c := range map[string]struct {
		keys     string
		hooked   bool
		last     agent.Role
		hookErr  error
		stopTime time.Duration
		stops    bool
		want     string // part of the error; empty if there is none
	}{
		"all stops":    {keys: notify, hooked: true, last: agent.Master, stops: true},
		"hook fails":   {keys: notify, last: agent.Master, hookErr: errInjected, stops: true, want: "STOP hook failed"},
		"STOP has run": {keys: notify, last: agent.Stop, hookErr: errInjected, want: errInjected.Error()},
		"hook missing": {hooked: true, last: agent.Master, want: "none stops it"},
		"only units":   {last: agent.Master},
		"unit hangs":   {last: agent.Master, stopTime: 5 * time.Second, want: "app.service did not stop"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, "top 1", func(r *rig) {
				var units systemdtest.Host
				defer units.PowerOff()
				s := r.serviceOfEndedAgent(&units, c.hooked, c.keys)
				var got, want []hooks.Event
				s.Scripts.RunInstead(func(_ context.Context, e hooks.Event) error {
					got = append(got, e)
					return c.hookErr
				})
				s.Units.Permit([]string{"app.service"})
				r.must(s.Hooks.Start(r.Context()))
				_ = s.Hooks.Run(r.Context(), c.last, "", 0, "") // the removal may report this result
				got = nil
				units.Slow("app.service", c.stopTime)
				if c.stops {
					want = append(want, hooks.Event{
						State: "STOP", Previous: "MASTER", Term: r.Cluster.Lease().Term,
						Reason: "the group has left the configuration",
					})
				}
				err := s.Remove(r.Context(), r.File())
				if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) || !slices.Equal(got, want) {
					r.Errorf("got %v, and the hooks get %+v", err, got)
				}
				if c.last != agent.Stop && units.Peek("app.service").Running() {
					r.Error("the unit runs")
				}
			})
		})
	}
}
