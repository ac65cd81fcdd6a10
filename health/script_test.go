package health

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

func TestScriptsAreJudgedByTheirExitStatus(t *testing.T) {
	tests := map[string]struct{ script, want, output string }{
		"success":                   {"#!/bin/sh\necho fine\n", "", "fine"},
		"failure":                   {"#!/bin/sh\necho why >&2\nexit 2\n", "exit status 2: why", "why"},
		"a summary after the cause": {"#!/bin/sh\necho a\necho b: error\necho c\nexit 1\n", "exit status 1: b: error / c", "a\nb: error\nc"},
		"killed":                    {"#!/bin/sh\nkill -9 $$\n", "signal: killed", ""},
		"without interpreter":       {"echo fine\n", "", "fine"},
		"missing interpreter":       {"#!/nonexistent/bash\n", "no such file", ""},
		"clean environment":         {"#!/bin/sh\necho $LANG $HOME $SECRET\n", "", "C.UTF-8 /root"},
		"much output":               {"#!/bin/sh\nhead -c 200000 /dev/zero | tr '\\0' x\necho end\n", "", strings.Repeat("x", program.BriefOutput-4) + "end"},
		"a child fails unnoticed":   {"#!/bin/sh\nfalse\ntrue\n", "", ""},
	}
	t.Setenv("SECRET", "of the daemon")
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := runner{check: Check{Probe: Script{Command: []string{testkit.Script(t, test.script)}}, Timeout: time.Minute}, try: try}
			output, err := r.run(t.Context())
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
			if output != test.output {
				t.Errorf("output %q, want %q", output, test.output)
			}
		})
	}
}

func TestAChildThatKeepsTheOutputIsNotWaitedFor(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	r := runner{check: Check{Probe: Script{Command: []string{testkit.Script(t, "#!/bin/sh\nsleep 1000 & echo $! >"+pid+"\n")}}, Timeout: time.Hour}, try: try}
	if _, err := r.run(t.Context()); err != nil {
		t.Error(err)
	}
	if !testkit.Running(t, pid) {
		t.Error("the child has ended before")
	}
	_ = syscall.Kill(testkit.PID(t, pid), syscall.SIGKILL)
}

func TestAScriptThatCannotBeStartedFails(t *testing.T) {
	for want, probe := range map[string]Script{
		"run /nonexistent/check.sh: ":                         {Command: []string{"/nonexistent/check.sh"}},
		"run /bin/true: the user httpd has not been resolved": {Command: []string{"/bin/true"}, User: program.User{Name: "httpd"}},
		"run /bin/true: the user that Vet names has not been resolved": {
			Command: []string{"/bin/true"},
			Vet:     func() (program.User, error) { return program.User{Name: "that Vet names"}, nil },
		},
	} {
		r := runner{check: Check{Probe: probe, Timeout: time.Minute}, try: try}
		if _, err := r.run(t.Context()); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTheTimeoutKillsTheWholeGroup(t *testing.T) {
	dir := t.TempDir()
	output := timesOut(t, "#!/bin/sh\nsleep 1000 & echo $! >"+dir+"/child\necho $$ >"+dir+"/script\necho begun\ntouch BEGUN\nsleep 1000\n")
	if output != "begun" {
		t.Errorf("output %q", output)
	}
	testkit.Eventually(t, "script and child are gone", func() bool {
		return !testkit.Running(t, dir+"/script") && !testkit.Running(t, dir+"/child")
	})
}

func TestAChildInAnotherSessionDoesNotDelayTheTimeout(t *testing.T) {
	pid := filepath.Join(t.TempDir(), "pid")
	timesOut(t, "#!/bin/sh\nsetsid sh -c 'echo $$ >"+pid+"; touch BEGUN; while [ -e "+pid+" ]; do sleep 0.1; done' &\nsleep 1000\n")
	if !testkit.Running(t, pid) {
		t.Error("the child has ended before")
	}
	_ = syscall.Kill(testkit.PID(t, pid), syscall.SIGKILL)
}

// timesOut runs a script that makes the file BEGUN and never ends, and returns the output. It
// doubles the timeout until the script has begun, however busy the machine is.
func timesOut(t *testing.T, text string) (output string) {
	t.Helper()
	begun := filepath.Join(t.TempDir(), "begun")
	file := testkit.Script(t, strings.ReplaceAll(text, "BEGUN", begun))
	for timeout := 300 * time.Millisecond; ; timeout *= 2 {
		r := runner{check: Check{Probe: Script{Command: []string{file}}, Timeout: timeout}, try: try}
		output, err := r.run(t.Context())
		if err == nil || strings.TrimSuffix(err.Error(), ": begun") != "still running after "+timeout.String()+", killed" { // the reason is not "hangs in the kernel"
			t.Errorf("got %v", err)
		}
		if _, err := os.Stat(begun); err == nil || timeout > time.Minute {
			return output
		}
	}
}

// TestMain does nothing for as long as the test lives that has started this binary with
// HEALTH_TEST_SLEEP.
func TestMain(m *testing.M) {
	if os.Getenv("HEALTH_TEST_SLEEP") != "" {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}
	os.Exit(m.Run())
}
