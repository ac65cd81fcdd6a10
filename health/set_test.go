package health

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/program"
)

func TestChecksThatStayAreNotTouched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {fails: true}})
		vetted := func(name string) Check { // the function is another one after each reading of the file
			c := check(name)
			c.Probe = Script{Command: []string{name}, Vet: func() (program.User, error) { return program.User{}, nil }}
			return c
		}
		m := s.monitor(t, vetted("gone"), vetted("web"))
		s.after(1500 * time.Millisecond)
		before := m.Verdict().Checks[1]
		m.Set([]Check{vetted("web"), check("new")})
		s.after(0)
		v := m.Verdict()
		if diff := cmp.Diff(before, v.Checks[0]); diff != "" || before.Failures != 2 || len(v.Checks) != 2 {
			t.Errorf("the check that stays (-before +after):\n%s", diff)
		}
		s.after(2 * time.Second)
		want := map[string][]time.Duration{
			"gone": {0, time.Second},
			"web":  {0, time.Second, 2 * time.Second, 3 * time.Second},
			"new":  {1500 * time.Millisecond, 3 * time.Second}, // with the others
		}
		if diff := cmp.Diff(want, s.starts); diff != "" {
			t.Errorf("starts (-want +got):\n%s", diff)
		}
	})
}

func TestACheckThatHasChangedKeepsItsJudgementAndNeverOverlaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {}})
		m := s.monitor(t, check("web"))
		s.after(500 * time.Millisecond)
		s.set("web", behaviour{fails: true, takes: 400 * time.Millisecond, dies: 100 * time.Millisecond})
		s.after(700 * time.Millisecond) // a run is under way
		slower := check("web")
		slower.Interval = time.Minute
		m.Set([]Check{slower})
		s.after(time.Second)
		if r := m.Verdict().Checks[0]; !r.Healthy || r.Failures != 1 {
			t.Errorf("after one failure: %+v", r)
		}
		if diff := cmp.Diff([]time.Duration{0, time.Second, 1300 * time.Millisecond}, s.starts["web"]); diff != "" || s.most != 1 {
			t.Errorf("%d runs at once, starts (-want +got):\n%s", s.most, diff)
		}
	})
}

func TestANewCheckChangesNothingUntilItHasRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"web": {}, "new": {takes: 400 * time.Millisecond, fails: true}, "bonus": {takes: 400 * time.Millisecond}})
		m := s.monitor(t, check("web"))
		s.after(0)
		bonus := check("bonus")
		bonus.Weight = 20
		m.Set([]Check{check("web"), check("new"), bonus})
		s.after(100 * time.Millisecond)
		if v := m.Verdict(); !v.Known || !v.Healthy || v.Checks[1].Known || v.Checks[2].Healthy {
			t.Errorf("before the new checks have run: %+v", v)
		}
		s.after(400 * time.Millisecond)
		if v := m.Verdict(); !v.Healthy || v.Checks[1].Failures != 1 || v.Checks[1].Since.IsZero() || !v.Checks[2].Healthy {
			t.Errorf("after one run: %+v", v)
		}
		s.after(time.Second)
		if v := m.Verdict(); v.Healthy || v.Reason != "new: exit status 1: new was here" {
			t.Errorf("after two failures: %+v", v)
		}
	})
}

func TestNewCheckMakesNoHostEligible(t *testing.T) {
	exclusive := func(name string) Check {
		c := check(name)
		c.Exclusive = true
		return c
	}
	for name, c := range map[string]struct {
		before, after      Check
		holds, eligibleYet bool
	}{
		"renamed on a replica":      {exclusive("fails"), exclusive("new"), false, false},
		"renamed on a former owner": {exclusive("fails"), exclusive("new"), true, false},
		"renamed on the holder":     {exclusive("passes"), exclusive("new"), true, true},
		"added on a standby":        {check("passes"), exclusive("new"), false, false},
		"made exclusive":            {check("slow"), exclusive("slow"), false, false},
		"ordinary, failing before":  {check("fails"), check("new"), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				slow := behaviour{takes: 400 * time.Millisecond}
				s := newScripts(map[string]behaviour{"passes": {}, "fails": {fails: true}, "new": slow, "slow": slow})
				m := s.monitor(t, c.before)
				s.after(500 * time.Millisecond)
				m.SetHolding(func() bool { return c.holds })
				m.Set([]Check{c.after})
				s.after(100 * time.Millisecond)
				if v := m.Verdict(); !v.Known || (v.Healthy && v.Excluded == "") != c.eligibleYet {
					t.Errorf("before the first run: %+v", v)
				}
				s.after(400 * time.Millisecond)
				if v := m.Verdict(); !v.Healthy || v.Excluded != "" {
					t.Errorf("after the first run: %+v", v)
				}
			})
		})
	}
}

func TestWeightedCheckKeepsItsResultWhenItIsMadeExclusive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripts(map[string]behaviour{"primary": {}})
		c := check("primary")
		c.Weight = 20
		c.Rise = 3
		m := s.monitor(t, c)
		s.after(5 * time.Second)
		c.Exclusive = true
		s.set("primary", behaviour{fails: true})
		c.Fall = 3
		m.Set([]Check{c})
		s.after(0)
		if v := m.Verdict(); !v.Checks[0].Healthy {
			t.Errorf("before fall is reached: %+v", v)
		}
		s.after(5 * time.Second)
		if v := m.Verdict(); v.Checks[0].Healthy || !v.Healthy || v.Excluded != "" {
			t.Errorf("the failure does more than change the priority: %+v", v)
		}
	})
}
