package agent

import (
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

func TestLogNamesTheReloadThatRestartsTheService(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	a := Agent{cfg: Config{Log: zap.New(core)}}
	a.logChanges(State{}, State{Service: Service{Restarting: true}}, PolicyChanged{Policy: Policy{Displaced: true}})
	if all := logs.All(); len(all) != 1 || !strings.Contains(all[0].Message, "reload") {
		t.Errorf("got %+v", all)
	}
}
