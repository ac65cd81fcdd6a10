package simulate

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

// verdict says whether the condition of a diagnostic holds in the real state.
type verdict int

const (
	no    verdict = iota // the diagnostic would be untrue
	maybe                // the host cannot know, or may choose to report the cause instead
	yes                  // the diagnostic is due
)

// judged returns yes if due, else maybe if allowed, else no.
func judged(due, allowed bool) verdict {
	switch {
	case due:
		return yes
	case allowed:
		return maybe
	}
	return no
}

// truth ties a code to the real state.
type truth struct {
	// holds judges the condition in the status of the host v. h is the subject if ofMember is set, and otherwise v.
	// The caller holds world.mu.
	holds    func(s *scene, v, h *host) verdict
	ofMember bool
	lag      time.Duration // how much longer than usualLag the diagnostic may take to appear or to go

	// cause makes the condition hold by doing something to h, and returns how to undo that.
	cause    func(s *scene, h *host) (undo func())
	onHolder bool // h is the holder, and otherwise a standby
	profile  Profile
	combines bool // the cause may be drawn together with others, on any host
}

// usualLag covers a check's interval, an election, a report to the leader and a query's timeout.
const usualLag = 10 * time.Second

// catchUpLag is how long a host that was cut off may have an old log: Raft's back-off grows to 10.24 s, after a request
// that has timed out.
const catchUpLag = 12 * time.Second

// scene is a world in which each host's diagnostics are compared with the truths.
type scene struct {
	*nemesis
	t      *testing.T
	cloud  *cloud
	truths map[diag.Code]truth

	// guarded by world.mu
	marks   map[claim]bool          // what an operator has done, by code and subject
	allowed map[claim]time.Time     // when the verdict was last not no
	due     map[claim]time.Time     // since when it has been yes
	raised  map[diag.Code]bool      // codes that were raised while they were due
	shown   map[diag.Code]time.Time // when a status last had the code
	away    map[*host]time.Time     // when a host last had no link to a leader
	leader  *host                   // as of the last sample; nil if there is none
	cuts    map[[2]*host]bool
	differs disagreements
}

// claim is a diagnostic in the status of a host.
type claim struct {
	code            diag.Code
	viewer, subject *host
}

func TestDiagnosticIsRaisedExactlyWhileItsConditionHolds(t *testing.T) {
	tier.Verify(t)
	for code, truth := range truths() {
		if truth.cause == nil {
			continue
		}
		t.Run(string(code), func(t *testing.T) {
			t.Parallel()
			inScene(t, 1, truth.profile, func(s *scene) {
				h := s.serving(false).host
				if !truth.onHolder {
					h = s.world.others(h)[0]
				}
				undo := truth.cause(s, h)
				s.observeUntil(truth.lag, func() bool { return s.raised[code] })
				if !s.raised[code] {
					t.Error("it was never due and raised")
				}
				undo()
				s.observeUntil(truth.lag, func() bool { return time.Since(s.shown[code]) > usualLag/2 })
			})
		})
	}
}

// The flags -seed and -seeds choose the combinations, as for TestSimulate.
func TestDiagnosticsStayTrueWhenFaultsCombine(t *testing.T) {
	tier.Verify(t)
	all := truths()
	codes := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(code diag.Code) bool { return !all[code].combines })
	for seed := *firstSeed; seed < *firstSeed+max(1, *seeds/8); seed++ {
		setRandom(t, seed)
		inScene(t, seed, Profile{Monitored: seed%2 == 0}, func(s *scene) {
			type fault struct {
				code diag.Code
				host *host
				undo func()
			}
			var active []fault
			for step := 0; step < 12 && !s.failed(); step++ {
				f := fault{code: pick(s.rng, codes), host: s.host()}
				i := slices.IndexFunc(active, func(other fault) bool { return other.code == f.code })
				if i < 0 && len(active) == 3 {
					i = s.rng.below(len(active))
				}
				if i >= 0 {
					s.timeline.add(active[i].host.name, "the cause of %s ends", active[i].code)
					active[i].undo()
					active = slices.Delete(active, i, i+1)
				} else {
					s.timeline.add(f.host.name, "the cause of %s begins", f.code)
					f.undo = all[f.code].cause(s, f.host)
					active = append(active, f)
				}
				s.observe(usualLag + s.rng.upTo(usualLag))
			}
		})
	}
}

func TestCutOffHostDoesNotRepeatOldHealthReports(t *testing.T) {
	inScene(t, 1, Profile{}, func(s *scene) {
		standbys := s.world.others(s.serving(false).host)
		recovers := unhealthy(s, standbys[0])
		s.observe(usualLag)
		cutOff(s, standbys[1])
		recovers()
		s.observe(2 * usualLag)
	})
}

// inScene runs a test on a healthy cluster, by default of three hosts.
func inScene(t *testing.T, seed uint64, p Profile, test func(s *scene)) {
	synctest.Test(t, func(t *testing.T) {
		if p.Detect = 2 * time.Second; p.Nodes == 0 {
			p.Nodes = 3
		}
		w := newWorld(seed, p)
		s := &scene{
			nemesis: newNemesis(w, seed), t: t, cloud: &cloud{t: t, world: w, dead: make(map[string]bool)}, truths: truths(),
			marks: make(map[claim]bool), allowed: make(map[claim]time.Time), due: make(map[claim]time.Time),
			raised: make(map[diag.Code]bool), shown: make(map[diag.Code]time.Time), away: make(map[*host]time.Time),
			differs: disagreements{make(map[*host]time.Time), make(map[*host]time.Time)},
		}
		s.rng = newRandom(seed, 2)
		defer func() {
			w.stop()
			time.Sleep(time.Minute) // goroutines that wait for an answer give up
		}()
		if p.Groups {
			w.group.allMayHold()
		}
		for _, h := range w.hosts {
			h.azure = machine{s.cloud, h.name}
			h.rewrites(withWeightedCheck)
		}
		if w.formCluster() {
			time.Sleep(usualLag)
			test(s)
		}
		if w.failed() || t.Failed() {
			t.Errorf("seed %d: %q\n%s", seed, w.broken, w.timeline)
		}
	})
}

// observeUntil observes for longer than usualLag, and then less often until done or until lag has passed.
func (s *scene) observeUntil(lag time.Duration, done func() bool) {
	s.observe(usualLag + 3*time.Second)
	for end := time.Now().Add(lag + usualLag); !done() && time.Now().Before(end) && !s.failed(); s.observe(time.Second) {
		time.Sleep(lag / 30)
	}
}

// observe samples the real state five times a second, and compares each host's status with it once a second.
func (s *scene) observe(d time.Duration) {
	var asking sync.WaitGroup
	defer asking.Wait()
	for i := 0; i < int(5*d.Seconds()) && !s.failed(); i++ {
		if s.sample(); i%5 == 0 {
			for _, x := range s.alive() {
				asking.Go(func() {
					if status, err := x.operators.Status(s.t.Context()); err == nil {
						s.compare(x, status.Complete())
						s.compareJudges(x.host, status.Complete())
					}
				})
			}
		}
		time.Sleep(time.Second / 5)
	}
}

// subjects returns the hosts that a diagnostic in the status of v can be about.
func (s *scene) subjects(t truth, v *host) []*host {
	if t.ofMember {
		return s.hosts
	}
	return []*host{v}
}

func (s *scene) sample() {
	var leader *host
	var term uint64
	for _, d := range s.alive() {
		if status := d.node.Status(); status.Leading && status.Term > term {
			leader, term = d.host, status.Term
		}
	}
	cuts := make(map[[2]*host]bool)
	s.network.mu.Lock()
	for _, a := range s.hosts {
		for _, b := range s.hosts {
			cuts[[2]*host{a, b}] = a != b && s.network.link(a.address, b.address).cut
		}
	}
	s.network.mu.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	if leader != s.leader { // a new leader takes detect to find out who is unreachable
		clear(s.due)
	}
	s.leader, s.cuts = leader, cuts
	for _, h := range s.hosts {
		if !s.linked(h, leader) {
			s.away[h] = time.Now()
		}
	}
	s.inspectContacts() // the invariants must know when a failed stop may lapse
	for code, t := range s.truths {
		for _, v := range s.hosts {
			for _, h := range s.subjects(t, v) {
				c, verdict := claim{code, v, h}, t.holds(s, v, h)
				if verdict != no {
					s.allowed[c] = time.Now()
				}
				if verdict != yes || !runs(v) {
					delete(s.due, c)
				} else if s.due[c].IsZero() {
					s.due[c] = time.Now()
				}
			}
		}
	}
}

// compare fails for each diagnostic in the status that is untrue, and for each that is overdue.
func (s *scene) compare(d *vipd, status control.Status) {
	all := status.Diagnostics
	for _, g := range status.Groups { // the truths are about the default group, except this one
		all = append(all, slices.DeleteFunc(g.Diagnostics, func(x diag.Diagnostic) bool { return x.Code != diag.CodeGroupOnOneHost })...)
	}
	s.sample()
	time.Sleep(time.Microsecond) // the status shows a decision before the kernel call that follows in the same instant
	s.sample()
	s.mu.Lock()
	defer s.mu.Unlock()
	v := d.host
	if d.process.dead.Load() {
		return
	}
	if diag.Has(all, diag.Other) {
		s.failLocked(fmt.Sprintf("%s has a warning without a code: %q", v.name, status.Warnings))
	}
	for code, t := range s.truths {
		limit := usualLag + t.lag
		for _, h := range s.subjects(t, v) {
			c := claim{code, v, h}
			i := slices.IndexFunc(all, func(x diag.Diagnostic) bool { return x.Code == code && (!t.ofMember || x.Subject == h.name) })
			since, due := s.due[c]
			settled := !s.catchesUp(v) && !s.catchesUp(h)
			switch {
			case i >= 0 && settled && time.Since(s.allowed[c]) > limit:
				s.failLocked(fmt.Sprintf("%s says what is untrue: %s", v.name, all[i].Labelled()))
			case i >= 0:
				s.raised[code], s.shown[code] = s.raised[code] || due, time.Now()
			case due && settled && time.Since(since) > limit && !isHidden(diag.Diagnostic{Code: code, Subject: h.name}, all):
				s.failLocked(fmt.Sprintf("%s lacks %s of %s, and has %q", v.name, code, h.name, status.Warnings))
			}
		}
	}
}

// catchesUp reports whether h has only just found a leader, so that its log, or its record in the log, may be old.
func (s *scene) catchesUp(h *host) bool {
	return s.linked(h, s.leader) && time.Since(s.away[h]) < catchUpLag
}

// isHidden reports whether one of all would hide d.
func isHidden(d diag.Diagnostic, all []diag.Diagnostic) bool {
	return !slices.Contains(diag.Sorted(append(slices.Clip(all), d)), d)
}
