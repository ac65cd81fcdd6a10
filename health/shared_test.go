package health

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
)

// groups is a host whose groups all list the model script "web", under any name and command.
type groups struct {
	*scripts
	t      *testing.T
	shared Shared
}

func newGroups(t *testing.T, b behaviour) *groups {
	return &groups{scripts: newScripts(map[string]behaviour{"web": b}), t: t}
}

// start runs the Monitor of one group in a state, until stop is called or the test ends.
func (g *groups) start(state string, checks ...Check) (m *Monitor, stop func()) {
	m = NewMonitor(checks, zap.NewNop())
	m.Share(&g.shared)
	m.SetEnvironment(func() []string { return []string{"VIPD_STATE=" + state, "VIPD_INTERFACE=eth0"} })
	m.try = func(ctx context.Context, c Check, out io.Writer) error {
		c.Name = "web"
		return g.run(ctx, c, out)
	}
	ctx, cancel := context.WithCancel(g.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = m.Run(ctx, func(Verdict) {}) })
	stop = func() {
		cancel()
		running.Wait()
	}
	g.t.Cleanup(stop)
	return m, stop
}

// runsIn lets time pass, and counts the runs that begin meanwhile. No two may ever overlap.
func (g *groups) runsIn(d time.Duration) int {
	g.t.Helper()
	g.after(0)
	before, _ := g.runs()
	g.after(d)
	begun, atOnce := g.runs()
	if atOnce > 1 {
		g.t.Errorf("%d runs at once", atOnce)
	}
	return begun - before
}

// runs returns how many runs have begun, and the most that have overlapped.
func (g *groups) runs() (begun, atOnce int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.starts["web"]), g.most
}

func TestEqualChecksRunOnceAndEachJudgesForItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroups(t, behaviour{takes: 100 * time.Millisecond})
		patient := check("web")
		patient.Name = "site"
		patient.Fall = 4
		weighted := check("web")
		weighted.Weight = -20
		ofHolder := check("web")
		ofHolder.Holder = true
		first, _ := g.start("MASTER", check("web"))
		g.after(400 * time.Millisecond)
		second, _ := g.start("BACKUP", patient)
		third, _ := g.start("BACKUP", weighted)
		fourth, _ := g.start("MASTER", ofHolder)
		go fourth.RunHolderChecks(t.Context(), Service{ID: 1, Started: time.Now()})
		g.after(2100 * time.Millisecond)
		if n := g.runsIn(10 * time.Second); n != 10 {
			t.Errorf("%d runs in 10 intervals", n)
		}
		g.set("web", behaviour{takes: 100 * time.Millisecond, fails: true})
		g.after(2 * time.Second)
		for i, m := range []*Monitor{first, second, third, fourth} {
			if r := m.Verdict().Checks[0]; r.Failures != 2 || r.Healthy != (m == second) {
				t.Errorf("group %d after two failures: %+v", i+1, r)
			}
		}
	})
}

func TestASharedCheckOutlivesAReloadAndTheEndOfAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroups(t, behaviour{takes: 400 * time.Millisecond})
		first, stop := g.start("MASTER", check("web"))
		g.after(0)
		second, _ := g.start("BACKUP", check("web"))
		g.after(1200 * time.Millisecond) // a run is under way
		changed := check("web")
		changed.Fall = 5
		first.Set([]Check{changed})
		g.after(2 * time.Second)
		if n := g.runsIn(10 * time.Second); n != 10 {
			t.Errorf("%d runs in 10 intervals after a reload", n)
		}
		stop()
		g.after(time.Second)
		if n, r := g.runsIn(10*time.Second), second.Verdict().Checks[0]; n != 10 || !r.Healthy || r.Failures != 0 {
			t.Errorf("%d runs in 10 intervals for the group that stays: %+v", n, r)
		}
	})
}

func TestRunsThatCannotBeSharedTakeTurnsWithoutTimingOut(t *testing.T) {
	slower := check("web")
	slower.Interval = 2 * time.Second
	reading := func(name string) Check {
		c := check("web")
		c.Probe = Script{Command: []string{"web", "test $" + name}}
		return c
	}
	for name, c := range map[string]struct {
		first, second Check
		runs          int
	}{
		"another interval":          {check("web"), slower, 15},
		"a variable that differs":   {reading("VIPD_STATE"), reading("VIPD_STATE"), 20},
		"a variable that is common": {reading("VIPD_INTERFACE"), reading("VIPD_INTERFACE"), 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroups(t, behaviour{takes: 400 * time.Millisecond})
			first, _ := g.start("MASTER", c.first)
			second, _ := g.start("BACKUP", c.second)
			g.after(4900 * time.Millisecond)
			n := g.runsIn(10 * time.Second)
			if timeouts := first.Verdict().Checks[0].Timeouts + second.Verdict().Checks[0].Timeouts; n != c.runs || timeouts > 0 {
				t.Errorf("%s: %d runs and %d timeouts, want %d runs", name, n, timeouts, c.runs)
			}
		})
	}
}

func TestANegatedScriptSharesItsRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroups(t, behaviour{})
		negated := check("web")
		negated.Probe = Script{Command: Negate([]string{"web"})}
		plain, _ := g.start("MASTER", check("web"))
		g.after(0)
		reader, _ := g.start("BACKUP", negated)
		g.after(0)
		if begun, _ := g.runs(); begun != 1 || !plain.Verdict().Healthy || reader.Verdict().Healthy {
			t.Errorf("%d runs: %+v, and negated %+v", begun, plain.Verdict(), reader.Verdict())
		}
	})
	if err := opposite(exec.CommandContext(t.Context(), "false").Run()); err != nil {
		t.Errorf("the opposite of a failure is %v", err)
	}
	if opposite(check("web").timeoutErr()) == nil {
		t.Error("the opposite of a timeout is a success")
	}
}

func TestTheVariablesOfAScriptAreFoundInWhatItRuns(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	library := write("lib", "role=$VIPD_STATE\n", 0o644)
	helper := write("helper", "#!/bin/sh\necho $VIPD_TERM\n", 0o755)
	for name, c := range map[string]struct {
		argv []string
		want variables
	}{
		"none":           {[]string{testkit.Script(t, "#!/bin/sh\n# VIPD_STATE is not used\n/bin/true >"+library+"\n")}, nil},
		"its own":        {[]string{helper}, variables{"VIPD_TERM"}},
		"an argument":    {[]string{"/bin/sh", "-c", "echo $VIPD_CHECK"}, variables{"VIPD_CHECK"}},
		"an interpreter": {[]string{"/bin/sh", library}, variables{"VIPD_STATE"}},
		"a library":      {[]string{write("a", `. "$(dirname "$0")/lib"`, 0o755)}, variables{"VIPD_STATE"}},
		"another script": {[]string{write("b", "exec "+helper, 0o755)}, variables{"VIPD_TERM"}},
		"a binary":       {[]string{write("c", "\x7fELF\x00VVIPD_STATEother", 0o755)}, allVariables()},
	} {
		if got := new(variableScan).readBy(t.Context(), c.argv); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	var scan variableScan
	scan.readBy(t.Context(), []string{helper})
	write("helper", "#!/bin/sh\necho $VIPD_LEADER\n", 0o755)
	if got := scan.readBy(t.Context(), []string{helper}); !slices.Equal(got, variables{"VIPD_LEADER"}) {
		t.Errorf("after an edit: got %q", got)
	}
}
