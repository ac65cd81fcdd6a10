package supervisor

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config/configtest"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
)

const webUnit = "web.service"

// server is a unit with the key liveness that has just started. Its check runs after a call of hold.
type server struct {
	systemdtest.Host
	t       *testing.T
	monitor *health.Monitor
}

func nobody(context.Context, string) string { return "" }

func withServer(t *testing.T, test func(*server)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t}
		defer s.PowerOff()
		units := configtest.Serving("", "192.0.2.20/24", webUnit).Services
		units[0].Liveness = netip.MustParseAddrPort("127.0.0.1:80")
		g := &Supervisor{Units: services.NewManager(s, ocf.NewSet(ocf.System{}, zap.NewNop()), units, zap.NewNop())}
		go g.Units.Run(t.Context())
		if err := g.Units.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.monitor = health.NewMonitor([]health.Check{g.livenessCheck(units[0], nobody)}, zap.NewNop())
		s.monitor.SetRestarts(g.Units.Restarted)
		go s.monitor.Run(t.Context(), func(health.Verdict) {})
		test(s)
	})
}

func (s *server) hold() {
	go s.monitor.RunHolderChecks(s.t.Context(), health.Service{ID: 1, Started: time.Now()})
}

func (s *server) failureAfter(d time.Duration) string {
	time.Sleep(d)
	return s.monitor.Verdict().Service.Failure
}

func TestLivenessCheckNamesAUnitThatHangsWithinSeconds(t *testing.T) {
	withServer(t, func(s *server) {
		s.hold()
		if failure := s.failureAfter(5 * time.Second); failure != "" {
			s.t.Errorf("while it answers: %s", failure)
		}
		s.Hang(webUnit)
		failure := s.failureAfter(3500 * time.Millisecond)
		if !strings.Contains(failure, "web.service=127.0.0.1:80") || !strings.Contains(failure, systemd.ErrFrozen.Error()) {
			s.t.Errorf("the failure is %q", failure)
		}
		if probe := fmt.Sprint(s.monitor.Checks()[0].Probe); !strings.Contains(probe, webUnit) {
			s.t.Errorf("the probe is described as %q", probe)
		}
	})
}

func TestLivenessCheckToleratesABriefStop(t *testing.T) {
	withServer(t, func(s *server) {
		s.hold()
		s.Hang(webUnit)
		time.AfterFunc(systemd.FrozenPatience-time.Millisecond, func() { s.Thaw(webUnit) })
		for range 50 {
			if failure := s.failureAfter(100 * time.Millisecond); failure != "" {
				s.t.Fatal(failure)
			}
		}
	})
}

func TestLivenessCheckExcusesARestartOfItsUnit(t *testing.T) {
	withServer(t, func(s *server) {
		s.hold()
		time.Sleep(5 * time.Second)
		s.Slow(webUnit, 10*time.Second)
		s.Restart(webUnit)
		if failure := s.failureAfter(8 * time.Second); failure != "" {
			s.t.Errorf("during the restart: %s", failure)
		}
	})
}
