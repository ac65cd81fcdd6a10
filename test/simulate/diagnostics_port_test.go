package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/view"
	"github.com/vipd/vipd/test/tier"
)

// portLag covers the interval of the knocks, their confirmation, the holder's look at its clients and the reports.
const portLag = 30 * time.Second

func portTruths() map[diag.Code]truth {
	closePort := func(s *scene, h *host) func() {
		s.awaitKnocks()
		s.setPortRule(portClosed, h)
		return func() { s.setPortRule(portOpen, h) }
	}
	isCalm := func(s *scene, v *host) bool {
		return holdsVIP(s.leader) && s.count(func(h *host) bool { return !s.linked(v, h) }) == 0
	}
	return map[diag.Code]truth{
		diag.CodeVIPUnreachable: {
			onHolder: true, lag: portLag, cause: closePort,
			holds: func(s *scene, v, _ *host) verdict {
				unserved := holdsVIP(s.leader) && s.leader.portRule() == portClosed
				return judged(unserved && isCalm(s, v) && !s.network.isIdle(), unserved || s.network.intercepts())
			},
		},
		diag.CodeMemberOffSegment: {
			ofMember: true,
			cause: func(s *scene, h *host) func() { // its port on the clients' network is dead
				h.offSegment.Store(true)
				s.recable(func(c *cabling) { c.gatewayDown = true })
				return func() {
					h.offSegment.Store(false)
					s.repairCables()
				}
			},
			holds: func(s *scene, v, h *host) verdict {
				return judged(h.offSegment.Load() && isCalm(s, v), h.offSegment.Load())
			},
		},
		diag.CodeServicePortBlocked: {
			ofMember: true, lag: portLag, cause: closePort,
			holds: func(s *scene, v, h *host) verdict {
				open := s.count(func(o *host) bool { return o.portRule() == portOpen })
				differs := h.portRule() == portClosed && open > 0
				return judged(differs && isCalm(s, v) && s.leader.portRule() == portOpen, differs)
			},
		},
	}
}

// awaitKnocks waits until the hosts have tested the ports.
func (s *scene) awaitKnocks() { time.Sleep(time.Minute) }

// inPortScenes runs a test on three hosts and on a pair.
func inPortScenes(t *testing.T, test func(s *scene, holder *host)) {
	t.Helper()
	for _, p := range []Profile{{}, {Nodes: 2, Pair: pair.Available}} {
		inScene(t, 1, p, func(s *scene) {
			s.awaitKnocks()
			test(s, s.serving(false).host)
		})
	}
}

func (s *scene) statusOn(h *host) control.Status {
	status, err := h.session().operators.Status(s.t.Context())
	s.must(err)
	return status.Complete()
}

func isCritical(status control.Status) bool {
	return slices.ContainsFunc(status.Diagnostics, func(d diag.Diagnostic) bool { return d.Severity == diag.Critical })
}

func TestPortThatClosesOnTheHolderIsCriticalAndDowntime(t *testing.T) {
	tier.CI(t)
	for name, c := range map[string]struct{ idle, onAll bool }{
		"with clients": {},
		"without any":  {idle: true},
		"on all hosts": {onAll: true},
	} {
		t.Run(name, func(t *testing.T) {
			inPortScenes(t, func(s *scene, holder *host) {
				before := len(s.statusOn(holder).Downtime)
				s.recable(func(cables *cabling) { cables.idle = c.idle })
				s.setPortRule(portClosed, holder)
				if c.onAll {
					s.setPortRule(portClosed, s.hosts...)
				}
				s.observe(portLag + 5*time.Second)
				for _, h := range s.hosts {
					if status := s.statusOn(h); !isCritical(status) {
						s.fail("%s has only %q", h.name, status.Warnings)
					}
				}
				s.setPortRule(portOpen, s.hosts...)
				time.Sleep(time.Minute)
				status := s.statusOn(holder)
				if len(status.Warnings) > 0 || len(status.Downtime) != before+1 || s.serving(false).host != holder {
					s.fail("at last %s holds, with %q and %+v", status.Holder.Name, status.Warnings, status.Downtime)
				}
			})
		})
	}
}

func TestVIPThatAnswersNoARPIsDowntime(t *testing.T) {
	tier.CI(t)
	inScene(t, 1, Profile{}, func(s *scene) {
		s.awaitKnocks()
		holder := s.serving(false).host
		before := len(s.statusOn(holder).Downtime)
		s.recable(func(cables *cabling) { cables.idle = true })
		holder.offSegment.Store(true)
		time.Sleep(30 * time.Second)
		if status := s.statusOn(holder); !isCritical(status) || len(status.Downtime) != before+1 {
			s.fail("the holder has %q and %+v", status.Warnings, status.Downtime)
		}
		holder.offSegment.Store(false)
		time.Sleep(time.Minute)
		isOpen := func(d control.Downtime) bool { return d.Open }
		if status := s.statusOn(holder); len(status.Warnings) > 0 || slices.ContainsFunc(status.Downtime, isOpen) {
			s.fail("at last the holder has %q and %+v", status.Warnings, status.Downtime)
		}
	})
}

func TestPortThatOnlyTheHostsCannotReachRaisesNothing(t *testing.T) {
	tier.CI(t)
	for name, c := range map[string]struct {
		rule                  portRule
		idle, onAll, untested bool
	}{
		"clients only":               {rule: portForClients, onAll: true, untested: true},
		"clients only, and none":     {rule: portForClients, onAll: true, idle: true, untested: true},
		"clients only on the holder": {rule: portForClients, untested: true},
		"only at the VIP":            {rule: portForVIP, onAll: true, untested: true},
		"a full server":              {rule: portOverflowing},
	} {
		t.Run(name, func(t *testing.T) {
			inPortScenes(t, func(s *scene, holder *host) {
				before := len(s.statusOn(holder).Downtime)
				s.recable(func(cables *cabling) { cables.idle = c.idle })
				s.setPortRule(c.rule, holder)
				if c.onAll {
					s.setPortRule(c.rule, s.hosts...)
				}
				for range 150 {
					time.Sleep(time.Second)
					if status := s.statusOn(holder); len(status.Warnings) > 0 || len(status.Downtime) > before {
						s.fail("a false alarm: %q, %+v", status.Warnings, status.Downtime)
						return
					}
				}
				notes := view.View{Status: s.statusOn(holder), Now: time.Now()}.FailoverNotes()
				if strings.Contains(strings.Join(notes, "\n"), "port 80 is untested") != c.untested {
					s.fail("the notes on the next failover are %q", notes)
				}
			})
		})
	}
}

func TestSwitchoverAvoidsAStandbyWhosePortIsClosed(t *testing.T) {
	inPortScenes(t, func(s *scene, holder *host) {
		blocked := s.named(s.statusOn(holder).Failover.Successor)
		s.setPortRule(portClosed, blocked)
		s.observe(portLag + 5*time.Second)
		hasOther := len(s.hosts) > 2
		if f := s.statusOn(holder).Failover; (f.State == control.FailoverReady) != hasOther || (f.Successor != blocked.name) != hasOther {
			s.fail("next failover: %s, to %s", f.Text(), f.Successor)
		}
		if _, err := holder.session().operators.Transfer(s.t.Context(), control.Transfer{}); (err == nil) != hasOther {
			s.fail("the transfer ends with %v", err)
		}
		if s.serving(false).host == blocked {
			s.fail("%s holds, although its port is closed", blocked.name)
		}
	})
}

// A pause must move the VIP even if only a blocked host is left.
func TestPortThatIsClosedOnAStandbyStaysBadAfterASwitchoverToIt(t *testing.T) {
	inPortScenes(t, func(s *scene, holder *host) {
		s.setPortRule(portClosed, s.world.others(holder)...)
		s.observe(portLag + 5*time.Second)
		holder.session().setPaused(true, nil)
		time.Sleep(portLag + usualLag)
		for _, h := range s.hosts {
			if status := s.statusOn(h); !isCritical(status) || status.Holder.Name == holder.name {
				s.fail("%s says that %s holds, with %q", h.name, status.Holder.Name, status.Warnings)
			}
		}
	})
}

func TestPortThatClosesOnAStandbyIsFoundWheneverItCloses(t *testing.T) {
	tier.CI(t)
	for phase := time.Duration(0); phase < 20*time.Second; phase += 5 * time.Second {
		inPortScenes(t, func(s *scene, holder *host) {
			time.Sleep(phase)
			s.setPortRule(portClosed, s.world.others(holder)[0])
			time.Sleep(portLag + 5*time.Second)
			if status := s.statusOn(holder); !diag.Has(status.Diagnostics, diag.CodeServicePortBlocked) {
				s.fail("at %s, the status has only %q", phase, status.Warnings)
			}
		})
	}
}

// The new holder was a standby a moment ago, so the others still have results from its own address.
func TestPortThatClosesForAllHostsAfterASwitchoverRaisesNothing(t *testing.T) {
	tier.CI(t)
	for phase := time.Duration(0); phase < 20*time.Second; phase += 5 * time.Second {
		inPortScenes(t, func(s *scene, holder *host) {
			time.Sleep(phase)
			_, err := holder.session().operators.Transfer(s.t.Context(), control.Transfer{})
			s.must(err)
			time.Sleep(3 * time.Second)
			s.setPortRule(portForClients, s.hosts...)
			for range 90 {
				time.Sleep(time.Second)
				if status := s.statusOn(holder); len(status.Warnings) > 0 {
					s.fail("at %s, a false alarm: %q", phase, status.Warnings)
					return
				}
			}
		})
	}
}
