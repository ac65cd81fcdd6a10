package fence

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

func device(t *testing.T, stored string) *Device {
	file := filepath.Join(t.TempDir(), "fence.key")
	if err := os.WriteFile(file, []byte(stored), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Device{
		Common:  Settings{Params: []Param{{Name: "ipaddr", Value: "192.0.2.1"}, {Name: "username", Value: "$(id); `id`"}}, File: file},
		Targets: map[string]Settings{"vm1": {Params: []Param{{Name: "ip", Value: "192.0.2.2"}}}},
	}
}

func TestInputHasEachParameterOnceAndTheActionLast(t *testing.T) {
	got, _, err := Call{device(t, "\ufeff# comment\r\n\r\npassword=a=b #c\r\n"), Off, "vm1"}.Input()
	if want := "username=$(id); `id`\npassword=a=b #c\nip=192.0.2.2\naction=off\n"; got != want || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if got, _, err := (Call{Device: device(t, "password=x"), Action: Describe}).Input(); got != "action=metadata\n" || err != nil {
		t.Errorf("for the metadata: %q, %v", got, err)
	}
}

func TestInputRefusesWhatCouldChangeTheCall(t *testing.T) {
	for _, line := range []string{
		"action=on", "ACTION=on", "option=reboot", "operation=on", " action=on", "action =on", "--action=on", "method=cycle", "help=1", "version=1",
		"password=m4rker\raction=on", "password=m4rker\u2028x", "password=m4rker\x00", "password=m4rker\xff", "m4rker", "m4rker!=x",
	} {
		got, _, err := (Call{device(t, "\n"+line), Off, "vm1"}).Input()
		if err == nil || !strings.Contains(err.Error(), "line 2") || strings.Contains(hint.Text(err), "m4rker") {
			t.Errorf("%q: %q, %v", line, got, err)
		}
	}
	d := device(t, "")
	for _, c := range []Call{{d, Off, "vm2"}, {d, Off, ""}, {d, Status, "vm1\naction=on"}, {d, "on", "vm1"}, {d, "", "vm1"}} {
		if got, _, err := c.Input(); err == nil {
			t.Errorf("%s for %q: %q", c.Action, c.Host, got)
		}
	}
	if err := errors.Join(os.Remove(d.Common.File), syscall.Mkfifo(d.Common.File, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, _, err := (Call{d, Off, "vm1"}).Input(); err == nil {
		t.Errorf("with a FIFO: %q", got)
	}
}

func TestOutputLosesSecretsAndNoise(t *testing.T) {
	_, clean, err := Call{device(t, "password=it's\"m4rker\npasswd=x7\nlanplus=1\n"), Off, "vm1"}.Input()
	if err != nil {
		t.Fatal(err)
	}
	got := clean(`ip=192.0.2.2 lanplus=1 x7 it's"m4rker 'it\'s"m4rker' "it's\"m4rker" 'it'"'"'s"m4rker'
2026-01-02 03:04:05,678 ERROR: Failed: no login

2026-01-02 03:04:05,679 ERROR: Please use '-h' for usage
`)
	if want := "ip=192.0.2.2 lanplus=… … … '…' \"…\" '…'\nFailed: no login"; got != want {
		t.Errorf("got %q", got)
	}
}

type exit int

func (e exit) Error() string { return fmt.Sprint("exit status ", int(e)) }
func (e exit) ExitCode() int { return int(e) }

func TestSaysOffTellsOffFromAUsageError(t *testing.T) {
	for err, want := range map[error]bool{
		exit(2): true, fmt.Errorf("%w: Status: OFF", exit(2)): true, exit(1): false, nil: false,
		fmt.Errorf("%w: usage: agent on|off", exit(2)): false, fmt.Errorf("%w: Syntax error", exit(2)): false,
	} {
		if SaysOff(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
}

func TestWatcherTestsRarelyAndSoonAfterAFailureOrARecheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewWatcher()
		go w.Run(t.Context())
		var calls, failures atomic.Int32
		// watch asks every second, and returns the number of tests and the distinct results.
		watch := func(d time.Duration) (tests int32, seen []string) {
			for range d / time.Second {
				failure, tested := w.Result("vm1", func(context.Context) error {
					if calls.Add(1); failures.Add(-1) >= 0 {
						return errors.New("no login")
					}
					return nil
				})
				seen = append(seen, fmt.Sprint(tested, " ", failure))
				time.Sleep(time.Second)
			}
			return calls.Swap(0), slices.Compact(seen)
		}
		for _, step := range []struct {
			name     string
			do       func()
			failures int32
			lasts    time.Duration
			tests    int32
			seen     string
		}{
			{"at the start", func() {}, 0, 25 * time.Minute, 3, "false ,true "},
			{"one failure", w.Recheck, 1, time.Minute, 2, "true "},
			{"a failed fencing", w.Doubt, 0, 10 * time.Second, 1, "true "},
			{"lasting failures", w.Recheck, 100, 10 * time.Minute, 9, "true ,true no login"},
			{"the repair", func() {}, 0, MaxRetry, 1, "true no login,true "},
		} {
			failures.Store(step.failures)
			step.do()
			if tests, seen := watch(step.lasts); tests != step.tests || strings.Join(seen, ",") != step.seen {
				t.Errorf("%s: %d tests, results %q", step.name, tests, seen)
			}
		}
	})
}

func TestInputChecksTheParametersOfTheConfiguration(t *testing.T) {
	for p, allowed := range map[Param]bool{
		{Name: "method", Value: `"OnOff"`}: true, {Name: "method", Value: "cycle"}: false, {Name: "action", Value: "on"}: false,
		{Name: "ip=1\naction", Value: "on"}: false, {Name: "ip", Value: "1\naction=on"}: false,
	} {
		d := &Device{Targets: map[string]Settings{"vm1": {Params: []Param{p}}}}
		if got, _, err := (Call{d, Status, "vm1"}).Input(); (err == nil) != allowed || allowed && !strings.HasSuffix(got, "\naction=status\n") {
			t.Errorf("%q: %q, %v", p.Name+"="+p.Value, got, err)
		}
	}
}

func TestIdentityHasOnlyWhatSelectsAMachine(t *testing.T) {
	var params []Param
	for name := range strings.FieldsSeq("port login lanplus delay power_timeout power_wait password key ipaddr") {
		params = append(params, Param{Name: name, Value: `"1"`})
	}
	if got := Identity(append(params, Param{Name: "empty"})); got != "ip=1\nkey=1\nplug=1" {
		t.Errorf("got %q", got)
	}
}

func TestHiderHidesWholeValuesOfAllButPublicParameters(t *testing.T) {
	hide := Hider([]Param{{Name: "domain", Value: "m4rk"}, {Name: "region", Value: "m4rker"}, {Name: "password"}, {Name: "ip", Value: "192.0.2.1"}})
	if got := hide("m4rker m4rk 192.0.2.1"); got != "… … 192.0.2.1" {
		t.Errorf("got %q", got)
	}
}

func TestReadFileRefusesAFileThatItWouldCutShort(t *testing.T) {
	if params, err := ReadFile(device(t, strings.Repeat("#\n", 16<<10/2)+"plug=2").Common.File); err == nil {
		t.Errorf("got %v", params)
	}
}
