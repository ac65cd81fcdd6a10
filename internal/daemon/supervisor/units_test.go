package supervisor

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/configtest"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

func TestUnitsOfOthersLackTheGroupsOwn(t *testing.T) {
	file := configtest.Serving("", "192.0.2.1/24", "a.service")
	file.Groups = []*config.Config{configtest.Serving("web", "192.0.2.2/24", "b.service")}
	if got := unitsOfOthers(file, "web"); !slices.Equal(got, file.Services) {
		t.Errorf("got %+v", got)
	}
}

func TestUnitChecksWatchLivenessOnlyWithThatKey(t *testing.T) {
	port := netip.MustParseAddrPort("127.0.0.1:80")
	c := configtest.Serving("", "192.0.2.1/24", "a.service", "b.service")
	c.Services[1].Liveness = port
	g := &Supervisor{Units: services.NewManager(new(systemdtest.Host), ocf.NewSet(ocf.System{}, zap.NewNop()), c.Services, zap.NewNop())}
	var names []string
	for _, check := range g.unitChecks(c) {
		names = append(names, check.Name)
		probe, _ := check.Probe.(health.Own)
		if !check.Holder || check.Interval == 0 || check.Timeout == 0 || probe.What == "" || probe.Try == nil {
			t.Errorf("%s is no complete holder check: %+v", check.Name, check)
		}
		if isOfUnit := check.Name != systemd.LivenessCheckName("b.service", port); isOfUnit && probe.Changed == nil {
			t.Errorf("%s does not run when its unit changes", check.Name)
		}
	}
	if want := []string{"a.service", "b.service", systemd.LivenessCheckName("b.service", port)}; !slices.Equal(names, want) {
		t.Errorf("the checks are %q, want %q", names, want)
	}
}

func TestCheckServiceAwaitsThePortOnlyAfterAStart(t *testing.T) {
	for name, c := range map[string]struct{ up, renotified, awaits bool }{
		"a start":                        {awaits: true},
		"new checks of a running server": {up: true},
		"a hook that a reload has added": {renotified: true},
	} {
		file := configtest.Serving("", "192.0.2.1/24", "a.service")
		g := &Supervisor{Units: services.NewManager(new(systemdtest.Host), ocf.NewSet(ocf.System{}, zap.NewNop()), file.Services, zap.NewNop())}
		g.Monitor = health.NewMonitor(nil, zap.NewNop())
		g.Agent = agent.New(agent.Config{Resume: &agent.State{Service: agent.Service{Renotified: c.renotified}}})
		awaits := false
		g.Interruptions = &services.Interruptions{
			Units:  g.Units,
			Found:  func() []uint16 { return []uint16{80} },
			Report: func(i services.Interruption) { awaits = awaits || i.Cause == services.ByStart },
		}
		ended, end := context.WithCancel(t.Context())
		end()
		g.CheckService(ended, agent.StartChecks{Up: c.up})
		if awaits != c.awaits {
			t.Errorf("%s: the wait for the port begins: %t", name, awaits)
		}
	}
}

func TestUnitCheckFailsOnceItsUnitHasDied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := new(systemdtest.Host)
		defer host.PowerOff()
		c := configtest.Serving("", "192.0.2.1/24", "a.service")
		g := &Supervisor{Units: services.NewManager(host, ocf.NewSet(ocf.System{}, zap.NewNop()), c.Services, zap.NewNop())}
		go g.Units.Run(t.Context())
		if err := g.Units.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		probe, _ := g.unitChecks(c)[0].Probe.(health.Own)
		before := probe.Try(t.Context())
		host.Crash("a.service", false)
		time.Sleep(time.Minute)
		if after := probe.Try(t.Context()); before != nil || after == nil {
			t.Errorf("the check ends with %v before the crash, and with %v after it", before, after)
		}
	})
}

func TestPassedChecksAreKnownAndHealthy(t *testing.T) {
	checks := []health.Result{{Name: "passed", Known: true, Healthy: true}, {Name: "failed", Known: true}, {Name: "assumed", Healthy: true}}
	if got := passedChecks(checks); !slices.Equal(got, []string{"passed"}) {
		t.Errorf("got %q", got)
	}
}
