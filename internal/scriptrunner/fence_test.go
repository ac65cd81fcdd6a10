package scriptrunner

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

func TestRunnerGivesAFenceAgentTheInputOfItsOwnFile(t *testing.T) {
	device := func(ip string) *fence.Device {
		return &fence.Device{
			Common:  fence.Settings{Params: []fence.Param{{Name: "password", Value: "m4rker"}}},
			Targets: map[string]fence.Settings{"vm1": {Params: []fence.Param{{Name: "ip", Value: ip}}}},
		}
	}
	s := Spec{Key: "fencing", Command: []string{testkit.Script(t, "#!/bin/sh\necho $HOME $# $(env | grep -c m4rker)\ncat\n")}, Fence: device("192.0.2.1")}
	f := newFixture(t, s)
	run := func(s Spec, call fence.Call) (string, error) {
		output := make(chan string, 1)
		err := Route{s, f.Dispatcher}.Run(t.Context(), time.Minute, Job{
			Command: program.Command{Argv: s.Command, User: program.User{Home: "/daemon"}}, Fence: &call,
			Read: func(r io.Reader) { text, _ := io.ReadAll(r); output <- string(text) },
		})
		return <-output, err
	}
	if got, err := run(s, fence.Call{
		Device: device("192.0.2.2"), Action: fence.Off, Host: "vm1",
	}); got != "/runner 0 0\npassword=…\nip=192.0.2.1\naction=off" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	for _, call := range []fence.Call{{Device: s.Fence, Action: "on", Host: "vm1"}, {Device: s.Fence, Action: fence.Off, Host: "vm2"}} {
		if got, err := run(s, call); got != "" || err == nil {
			t.Errorf("%s for %s: %q, %v", call.Action, call.Host, got, err)
		}
	}
	s.Fence = device("192.0.2.2") // not in the file
	if got, err := run(s, fence.Call{
		Device: s.Fence, Action: fence.Status, Host: "vm1",
	}); got != "/daemon 0 0\npassword=…\nip=192.0.2.2\naction=status" || err != nil {
		t.Errorf("with other parameters: %q, %v", got, err)
	}
}

func TestRunnerReportsTheFailureOfAFenceAgent(t *testing.T) {
	s := shell("fencing", "exit 1")
	s.Fence = &fence.Device{Targets: map[string]fence.Settings{"vm1": {}, "vm2": {File: "/nonexistent"}}}
	d := newDirectRunner(t, s)
	for host, want := range map[string]string{"vm1": "exit status 1", "vm2": "cannot be read"} {
		if got := d.answer(t.Context(), nil, requestFor(opRun, s, "off", host), d.pipe); got.Failed == nil || !strings.Contains(got.Failed.Text, want) {
			t.Errorf("%s: got %+v, want %q", host, got.Failed, want)
		}
	}
}

func TestAgentOutputLosesALineThatWasCutShort(t *testing.T) {
	for _, test := range []struct {
		last     string
		complete bool
		want     string
	}{{"second", true, "first\nsecond"}, {"password=m4", false, "first\n"}, {strings.Repeat("x", maxAgentOutput), true, "first\n"}} {
		var w wholeLines
		io.WriteString(&w, "first\n"+test.last)
		if got := w.text(test.complete); got != test.want {
			t.Errorf("got %.40q, want %q", got, test.want)
		}
	}
}
