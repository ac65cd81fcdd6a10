package agent

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// The first survey may take longer than [longWait].
func TestWaitForAHostIsLoggedOnceWhicheverComesFirst(t *testing.T) {
	awaited := []Awaited{{}}
	for name, first := range map[string]Clearance{"the host": {Awaited: awaited}, "the time": {Long: true}} {
		core, logs := observer.New(zap.WarnLevel)
		var before State
		for _, c := range []Clearance{first, {Long: true, Awaited: awaited}, {Long: true, Awaited: awaited}} {
			after := State{Clearance: c}
			logFencing(zap.New(core), before, after, Tick{})
			before = after
		}
		if logs.Len() != 1 {
			t.Errorf("%s first: %d warnings", name, logs.Len())
		}
	}
}

func TestLogHasTheResultOfEachFence(t *testing.T) {
	for name, c := range map[string]struct {
		result   Fenced
		proceeds bool
		want     string
	}{
		"it succeeds": {Fenced{Term: 7}, false, "info the previous holder is fenced map[previous:vm1 term:7]"},
		"it fails": {
			Fenced{Term: 7, Err: "no login"},
			false,
			"error the previous holder can't be fenced; not binding the VIPs map[error:no login previous:vm1 term:7]",
		},
		"with proceed": {
			Fenced{Term: 7, Err: "no login"},
			true,
			"warn the previous holder can't be fenced; taking over anyway map[error:no login previous:vm1 term:7]",
		},
		"it is void": {Fenced{Term: 7, Void: true}, false, ""},
	} {
		core, logs := observer.New(zap.InfoLevel)
		a, before := Agent{cfg: Config{Log: zap.New(core)}}, State{Policy: Policy{FenceProceeds: c.proceeds}}
		before.Fencing.Running, before.Fencing.Target.Name = true, "vm1"
		a.logChanges(before, State{Policy: before.Policy}, c.result)
		var lines []string
		for _, entry := range logs.All() {
			lines = append(lines, fmt.Sprintf("%s %s %v", entry.Level, entry.Message, entry.ContextMap()))
		}
		if got := strings.Join(lines, "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLogNamesTheReloadThatRestartsTheService(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	a := Agent{cfg: Config{Log: zap.New(core)}}
	a.logChanges(State{}, State{Service: Service{Restarting: true}}, PolicyChanged{Displaced: true})
	if all := logs.All(); len(all) != 1 || !strings.Contains(all[0].Message, "reload") {
		t.Errorf("got %+v", all)
	}
}
