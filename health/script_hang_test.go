package health

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func TestTimeoutCoversThePermissionCheck(t *testing.T) {
	tier.CI(t)
	dir, share := t.TempDir(), make(chan struct{})
	var calls atomic.Int32
	probe := Script{Command: []string{"/usr/bin/touch", dir + "/ran"}, Vet: func() (program.User, error) {
		calls.Add(1)
		<-share
		return program.User{}, nil
	}}
	r := runner{check: Check{Probe: probe, Timeout: 10 * time.Millisecond}, try: try}
	_, err := r.run(t.Context())
	if _, late := errors.AsType[timeoutError](err); !late {
		t.Errorf("got %v, want a timeout", err)
	}
	if _, err := r.run(t.Context()); err == nil || calls.Load() > 1 {
		t.Errorf("the next run: %v, after %d permission checks", err, calls.Load())
	}
	close(share)
	testkit.Eventually(t, "the first run has ended", func() bool { return !r.runs.Hangs("") })
	if testkit.Exists(dir + "/ran") {
		t.Error("the script was started after its timeout")
	}
}

func TestTimeoutCoversTheStart(t *testing.T) {
	tier.CI(t)
	file := testkit.Script(t, "#!/bin/sh\n")
	release := testkit.Stall(t, file)
	r := runner{check: Check{Probe: Script{Command: []string{file}}, Timeout: 10 * time.Millisecond}, try: try}
	_, err := r.run(t.Context())
	if _, late := errors.AsType[timeoutError](err); !late {
		t.Errorf("got %v, want a timeout", err)
	}
	release()
	testkit.Eventually(t, "the run has ended", func() bool { return !r.runs.Hangs("") })
}

func TestServiceStartedByACheckSurvivesItsOutput(t *testing.T) {
	dir := t.TempDir()
	file := testkit.Script(t, "#!/bin/sh\ncd "+dir+"\n(until [ -e go ]; do sleep 0.02; done; head -c 3000000 /dev/zero; echo $? >new; mv new status) &\n")
	r := runner{check: Check{Probe: Script{Command: []string{file}}, Timeout: time.Hour}, try: try}
	if _, err := r.run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the service has written", func() bool { return testkit.Exists(dir + "/status") })
	if status := testkit.Read(t, dir+"/status"); status != "0\n" {
		t.Errorf("writing ended with status %s", status)
	}
}
