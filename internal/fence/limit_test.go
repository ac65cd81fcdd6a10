package fence

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestDefaultTimeoutFollowsTheAgent(t *testing.T) {
	m, err := ParseMetadata(`<resource-agent><parameters><parameter name="power_timeout"><content default="150"/></parameter>
		<parameter name="login_timeout"><content default="5"/></parameter></parameters></resource-agent>`)
	if err != nil {
		t.Fatal(err)
	}
	for want, params := range map[time.Duration][]Param{
		230 * time.Second: nil,
		260 * time.Second: {{Name: "delay", Value: `"30"`}},
		830 * time.Second: {{Name: "stonith_status_sleep", Value: "5"}},
		time.Minute:       {{Name: "power_timeout", Value: "900"}, {Name: "power-timeout", Value: "20"}},
	} {
		d := Device{Timeout: time.Minute, AgentLimit: func() time.Duration { return m.Limit(params) }}
		if d.Horizon() != want || d.CallTimeout() != time.Minute {
			t.Errorf("%v and a timeout: the horizon is %s, and the timeout %s", params, d.Horizon(), d.CallTimeout())
		}
		d.IsDefaultTimeout = true
		if d.CallTimeout() != want {
			t.Errorf("%v: the timeout is %s", params, d.CallTimeout())
		}
	}
}

// Azure lets a VM be read 12 times a minute, once a reserve of 36 reads is used up.
func TestAzureIsPolledNoMoreOftenThanItAllows(t *testing.T) {
	for _, test := range []struct {
		agent  string
		params []Param
		want   string
	}{
		{"/usr/sbin/fence_azure_arm", nil, "stonith_status_sleep=5\npower_timeout=30\n"},
		{"/usr/sbin/fence_azure_arm", []Param{{Name: "power-timeout", Value: "241"}}, "stonith_status_sleep=5\npower_timeout=49\n"},
		{"/usr/sbin/fence_azure_arm", []Param{{Name: "stonith-status-sleep", Value: "2"}}, "stonith-status-sleep=2\n"},
		{"/usr/sbin/fence_ipmilan", nil, ""},
	} {
		d := &Device{Agent: test.agent, Targets: map[string]Settings{"vm1": {Params: test.params}}}
		if got, _, err := (Call{Device: d, Action: Off, Host: "vm1"}).Input(); err != nil || got != test.want+"action=off\n" {
			t.Errorf("%s with %v: got %q, %v", test.agent, test.params, got, err)
		}
	}
}

// exitError is that of an agent which has run, with its last line.
type exitError string

func (e exitError) Error() string { return "exit status 1: " + string(e) }

func (exitError) ExitCode() int { return 1 }

func TestMayStillActOnceTheAgentHasRun(t *testing.T) {
	for err, want := range map[error]bool{
		nil:                                  false,
		errors.New("no such file"):           false,
		fmt.Errorf("agent: %w", ErrTimedOut): true,
		exitError("Failed: Timed out waiting to power OFF"):    true,
		exitError("Unable to obtain correct plug status"):      true,
		exitError("Unable to connect/login to fencing device"): true,
	} {
		if MayStillAct(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
}
