package hooks

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
)

func TestAServiceThatTheScriptStartsOutlivesIt(t *testing.T) {
	dir := t.TempDir()
	// The service keeps the script's output open, as a carelessly started service does, and writes
	// more than a pipe holds.
	r := runner(t, `#!/bin/sh
(trap 'echo stopped >`+dir+`/stopped; exit' TERM
 while ! [ -e `+dir+`/go ]; do sleep 0.02; done
 head -c 300000 /dev/zero | tr '\0' '\n'
 echo $? >`+dir+`/new; mv `+dir+`/new `+dir+`/written
 while :; do sleep 0.02; done) &
echo $! >`+dir+`/service
`)
	if err := r.Notify(t.Context(), Event{State: "MASTER"}); err != nil {
		t.Fatal(err) // also if Notify waited for the service: the service waits for this test
	}
	t.Cleanup(func() {
		_ = syscall.Kill(testkit.PID(t, dir+"/service"), syscall.SIGTERM)
		testkit.Eventually(t, "the service has stopped", func() bool { return testkit.Exists(dir + "/stopped") })
	})
	if err := os.WriteFile(dir+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the service has written all", func() bool { return testkit.Exists(dir + "/written") })
	if status := strings.TrimSpace(testkit.Read(t, dir+"/written")); status != "0" || !testkit.Running(t, dir+"/service") {
		t.Errorf("writing on ended with status %s; the service runs: %v", status, testkit.Running(t, dir+"/service"))
	}
}

// TestMain runs a hook as vipd does, if a test starts this binary with HOOKS_TEST_SCRIPT.
func TestMain(m *testing.M) {
	if script := os.Getenv("HOOKS_TEST_SCRIPT"); script != "" {
		_ = NewRunner(Config{Notify: []string{script}}, zap.NewNop()).Notify(context.Background(), Event{State: "MASTER"})
		time.Sleep(time.Hour) // until the test kills this process
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func TestTheScriptDiesWithVipdAndTheServiceLives(t *testing.T) {
	dir := t.TempDir()
	// The service writes to the script's output also when vipd is dead.
	script := testkit.Script(t, `#!/bin/sh
(while ! [ -e `+dir+`/dead ]; do sleep 0.02; done
 head -c 300000 /dev/zero | tr '\0' '\n' && echo $? >`+dir+`/written
 exec sleep 1000) & echo $! >`+dir+`/service
echo $$ >`+dir+`/script.new && mv `+dir+`/script.new `+dir+`/script
while :; do sleep 0.02; done
`)
	testkit.Crash(t, "HOOKS_TEST_SCRIPT="+script, "the script runs", func() bool { return testkit.Exists(dir + "/script") })
	testkit.Eventually(t, "the script is gone", func() bool { return !testkit.Running(t, dir+"/script") })
	if err := os.WriteFile(dir+"/dead", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the service has written on", func() bool { return testkit.Exists(dir + "/written") })
	if !testkit.Running(t, dir+"/service") {
		t.Error("the service is gone too")
	}
	_ = syscall.Kill(testkit.PID(t, dir+"/service"), syscall.SIGKILL)
}
