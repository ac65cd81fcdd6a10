package readiness

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// hosts are the monitors of a scene, which call each other.
type hosts struct {
	*testing.T
	monitors map[string]*Monitor

	mu     sync.Mutex
	status cluster.Status
	silent string            // the leader has no contact with it
	cut    map[string]bool   // by "vm1>vm2"
	terms  map[string]uint64 // what each host reports
	calls  map[string]int    // by "vm1>vm2", and the calls of Changed by "vm1"
}

func withHosts(t *testing.T, test func(*hosts)) {
	synctest.Test(t, func(t *testing.T) {
		h := &hosts{
			T: t, monitors: map[string]*Monitor{}, status: newScene().Status,
			cut: map[string]bool{}, terms: map[string]uint64{}, calls: map[string]int{},
		}
		for _, m := range h.status.Members {
			h.monitors[m.ID] = NewMonitor(h.config(m.ID))
		}
		for _, m := range h.monitors {
			go func() { _ = m.Run(t.Context()) }()
		}
		h.after(15*time.Second+time.Second/2, func() {})
		test(h)
	})
}

func (h *hosts) config(self string) Config {
	status := func(silent string) cluster.Status {
		s := h.status
		s.ID, s.Members = self, slices.Clone(s.Members)
		for i, m := range s.Members {
			if m.ID == silent {
				s.Members[i].Contact = time.Hour
			}
		}
		return s
	}
	return Config{
		Status:  func() cluster.Status { h.mu.Lock(); defer h.mu.Unlock(); return status("") },
		Ask:     func(context.Context) cluster.Status { h.mu.Lock(); defer h.mu.Unlock(); return status(h.silent) },
		Changed: func() { h.mu.Lock(); defer h.mu.Unlock(); h.calls[self]++ },
		Parts: func() map[string]hostreport.Part {
			h.mu.Lock()
			defer h.mu.Unlock()
			return map[string]hostreport.Part{"": {CloudTerm: h.terms[self]}}
		},
		Exchange: func(_ context.Context, to string, m hostreport.Message) (hostreport.Message, error) {
			h.mu.Lock()
			h.calls[self+">"+to]++
			cut := h.cut[self+">"+to]
			h.mu.Unlock()
			if cut {
				return hostreport.Message{}, errors.New("cut")
			}
			return h.monitors[to].Answer(self, m), nil
		},
	}
}

// after makes a change, lets time pass, and returns the calls of that time.
func (h *hosts) after(d time.Duration, change func()) map[string]int {
	h.mu.Lock()
	change()
	clear(h.calls)
	h.mu.Unlock()
	time.Sleep(d)
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.calls)
}

func (h *hosts) cutLinks(links string) {
	for link := range strings.FieldsSeq(links) {
		h.cut[link] = true
	}
}

func (h *hosts) knows(self string) Knowledge { return h.monitors[self].Knowledge(self) }

// link returns what a host says of its link to another: works, blocked or untested.
func (h *hosts) link(from, to string) string {
	switch l, tested := h.knows(from).Reports[from].Links[to]; {
	case !tested:
		return "untested"
	case l.Failure != "":
		return "blocked"
	}
	return "works"
}

func TestMonitorsCallOncePerIntervalAndAtOnceWithNews(t *testing.T) {
	withHosts(t, func(h *hosts) {
		if calls := h.after(6*hostreport.Interval, func() {}); calls["vm1>vm2"] < 5 || calls["vm1>vm2"] > 6 ||
			calls["vm1"] < 5 || calls["vm1"] > 6 || calls["vm1>vm1"] > 0 {
			h.Errorf("the calls of six quiet intervals are %v", calls)
		}
		for term := range uint64(3) {
			calls := h.after(3*time.Second, func() { h.terms["vm2"] = 80 + term })
			for _, self := range []string{"vm1", "vm2"} {
				if got := h.knows(self).Reports["vm2"].Groups[""].CloudTerm; got != 80+term || calls[self] == 0 {
					h.Errorf("%s knows of port %d after the calls %v", self, got, calls)
				}
			}
		}
	})
}

func TestMonitorRelaysReportsPastABlockedLink(t *testing.T) {
	withHosts(t, func(h *hosts) {
		h.after(2*hostreport.Interval, func() { h.cutLinks("vm2>vm3 vm3>vm2") })
		for term := range uint64(3) {
			calls := h.after(4*time.Second, func() { h.terms["vm3"] = 80 + term })
			k := h.knows("vm2")
			if k.Reports["vm3"].Groups[""].CloudTerm != 80+term || h.link("vm2", "vm3") != "blocked" || len(k.Down) > 0 || calls["vm3>vm2"] != 2 {
				h.Errorf("vm2 knows %+v after the calls %v", k, calls)
			}
		}
		h.after(3*time.Second, func() { clear(h.cut) })
		if got := h.link("vm2", "vm3"); got != "works" {
			h.Errorf("the healed link is %s", got)
		}
	})
}

func TestMonitorBlamesNoLinkWhileThePeerOrTheLeaderIsDown(t *testing.T) {
	for name, down := range map[string]func(*hosts){
		"the peer is silent":   func(h *hosts) { h.silent = "vm3" },
		"the peer has stopped": func(h *hosts) { h.status.Members[2].Stopped = true },
		"the leader is silent": func(h *hosts) { h.silent = "vm1" },
		"there is no leader":   func(h *hosts) { h.status.Leader = cluster.Member{} },
	} {
		for before, want := range map[time.Duration]string{0: "works", 2 * hostreport.Interval: "untested"} {
			withHosts(t, func(h *hosts) {
				h.after(before, func() { h.cutLinks("vm2>vm3 vm3>vm2 vm1>vm3 vm3>vm1") })
				h.after(5*hostreport.Interval, func() { down(h) })
				if k := h.knows("vm2"); h.link("vm2", "vm3") != want || !slices.Equal(k.Down, []string{"vm3"}) || len(k.Reports) != 2 {
					h.Errorf("%s after %s: vm2 knows %+v", name, before, k)
				}
				h.monitors["vm2"].Answer("vm3", hostreport.Message{})
				if k := h.knows("vm2"); len(k.Down) > 0 {
					h.Errorf("%s: a peer that has called is down", name)
				}
			})
		}
	}
}

func TestMonitorBlamesALinkAgainWhenItsPeerIsBack(t *testing.T) {
	withHosts(t, func(h *hosts) {
		h.after(2*hostreport.Interval, func() { h.cutLinks("vm1>vm2 vm2>vm1") })
		for _, step := range []struct{ silent, want string }{{"vm2", "untested"}, {"vm3", "blocked"}} {
			if h.after(hostreport.Interval, func() { h.silent = step.silent }); h.link("vm1", "vm2") != step.want {
				h.Errorf("while %s is silent, the link is %s", step.silent, h.link("vm1", "vm2"))
			}
		}
	})
}

func TestMonitorForgetsWhoNoLongerReports(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*hosts)
		reports int
		link    string
	}{
		"the peer has no vote": {func(h *hosts) { h.status.Members[2].Voter = false }, 2, "untested"},
		"this host has none":   {func(h *hosts) { h.status.Members[0].Voter = false }, 1, "untested"},
		"this host is removed": {func(h *hosts) { h.status.Removed = true }, 1, "untested"},
	} {
		withHosts(t, func(h *hosts) {
			h.after(5*hostreport.Interval/2, func() { c.change(h) })
			if k := h.knows("vm1"); len(k.Reports) != c.reports || h.link("vm1", "vm3") != c.link {
				h.Errorf("%s: vm1 knows %+v", name, k)
			}
		})
	}
}

func TestProbeIsReportedOnceConfirmedOrOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		problem := func(code diag.Code) []hostreport.Problem {
			return []hostreport.Problem{{Code: code}}
		}
		results, ran := make(chan []hostreport.Problem), make(chan time.Time)
		m := NewMonitor(Config{
			Status: func() cluster.Status { return cluster.Status{} }, Parts: func() map[string]hostreport.Part { return nil }, Changed: func() {},
			Probes: []hostreport.Probe{{Overdue: problem("overdue"), Run: func(ctx context.Context) []hostreport.Problem {
				select {
				case ran <- time.Now():
					return <-results
				case <-ctx.Done():
					return nil
				}
			}}},
		})
		go func() { _ = m.Run(t.Context()) }()
		reported := func() (code diag.Code) {
			synctest.Wait()
			for _, p := range m.Knowledge("vm1").Reports["vm1"].Problems {
				code += p.Code
			}
			return code
		}
		<-ran
		if time.Sleep(hostreport.Interval); reported() != "overdue" {
			t.Error("a probe that hangs is not reported")
		}
		for i, step := range []struct{ finds, want diag.Code }{{"", ""}, {"full", ""}, {"", ""}, {"full", ""}, {"full", "full"}, {"", ""}} {
			found, pause := problem(step.finds), hostreport.Interval/5
			if step.finds == "" {
				found, pause = nil, hostreport.Interval
			}
			results <- found
			got, ended := reported(), time.Now()
			if paused := (<-ran).Sub(ended); got != step.want || (paused-pause).Abs() > time.Second {
				t.Errorf("run %d: %q is reported, and the next follows after %s", i+1, got, paused)
			}
		}
		close(results)
	})
}
