package simulate

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/view"
	"github.com/vipd/vipd/test/tier"
)

// These tests have a service without units or checks, whose ports the daemon must find by itself.

// worstVerdict returns the worst that the status says within a time, and whether the history then counts downtime.
func (s *scene) worstVerdict(h *host, d time.Duration) (worst view.Verdict, isDown bool) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		status := s.statusOn(h)
		worst = max(worst, view.VerdictOf(status))
		isDown = isDown || hasOpenDowntime(status)
	}
	return worst, isDown
}

func hasOpenDowntime(status control.Status) bool {
	return slices.ContainsFunc(status.Downtime, func(d control.Downtime) bool { return d.Open })
}

func TestVerdictOnOnePortOfSeveral(t *testing.T) {
	tier.CI(t)
	const exporter, other = 9100, 7000
	for name, c := range map[string]struct {
		closed      uint16
		onAll, idle bool
		want        view.Verdict
	}{
		"443 with clients":          {closed: securePort, want: view.Critical},
		"443 on all hosts":          {closed: securePort, onAll: true, want: view.Critical},
		"443 without clients":       {closed: securePort, idle: true, want: view.Warning},
		"80 without clients":        {closed: servicePort, idle: true, want: view.Critical},
		"a port of the host":        {closed: exporter, want: view.OK},
		"a port of another program": {closed: other, want: view.OK},
	} {
		t.Run(name, func(t *testing.T) {
			inPortScenes(t, func(s *scene, holder *host) {
				listens := []uint16{22, servicePort, securePort, other, exporter}
				s.recable(func(cables *cabling) { cables.server = server{listens: listens} })
				time.Sleep(2 * time.Minute)
				closed := map[string]uint16{holder.address: c.closed}
				for _, h := range s.hosts {
					if c.onAll {
						closed[h.address] = c.closed
					}
				}
				s.recable(func(cables *cabling) {
					cables.idle = c.idle
					cables.server.closed = closed
				})
				if got, isDown := s.worstVerdict(holder, 2*time.Minute); got != c.want || isDown != (c.want == view.Critical) {
					s.fail("the verdict is %d, want %d; downtime: %t; %q", got, c.want, isDown, s.statusOn(holder).Warnings)
				}
				s.recable(func(cables *cabling) { cables.server.closed = nil })
				time.Sleep(3 * time.Minute)
				if got, isDown := s.worstVerdict(holder, time.Second); got != view.OK || isDown {
					s.fail("after the repair: %q; downtime: %t", s.statusOn(holder).Warnings, isDown)
				}
			})
		})
	}
}

func TestVerdictOnAServerThatLeavesItsPort(t *testing.T) {
	tier.CI(t)
	for name, c := range map[string]struct {
		listens []uint16
		idle    bool
		want    view.Verdict
	}{
		"it has died":         {listens: []uint16{}, want: view.Critical},
		"it has been removed": {listens: []uint16{}, idle: true, want: view.OK},
		"it has moved":        {listens: []uint16{securePort}, want: view.OK},
	} {
		t.Run(name, func(t *testing.T) {
			inPortScenes(t, func(s *scene, holder *host) {
				s.recable(func(cables *cabling) {
					cables.idle = c.idle
					cables.server.listens = c.listens
				})
				if got, isDown := s.worstVerdict(holder, time.Minute); got != c.want || isDown != (c.want == view.Critical) {
					s.fail("the verdict is %d, want %d; downtime: %t", got, c.want, isDown)
				}
				if f := s.statusOn(holder).Failover; f.NoPort != (len(c.listens) == 0) {
					s.fail("the next failover is %+v", f)
				}
			})
		})
	}
}

func TestPortThatAllHostsBlockFromTheStartIsCriticalOnlyWithFailingClients(t *testing.T) {
	tier.CI(t)
	for rule, want := range map[portRule]view.Verdict{portClosed: view.Critical, portForClients: view.OK} {
		inScene(t, 1, Profile{Nodes: 2, Pair: pair.Available}, func(s *scene) {
			holder := s.serving(false).host
			s.setPortRule(rule, s.hosts...)
			s.recable(func(cables *cabling) { cables.server.listens = []uint16{securePort} }) // which has never answered
			if got, isDown := s.worstVerdict(holder, 90*time.Second); got != want || isDown != (want == view.Critical) {
				s.fail("the verdict is %d, want %d; downtime: %t", got, want, isDown)
			}
		})
	}
}
