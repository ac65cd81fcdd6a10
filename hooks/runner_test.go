package hooks

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

// aNotifyScript is the usual script of a keepalived installation.
const aNotifyScript = `#!/bin/bash
TYPE=$1
NAME=$2
STATE=$3

case $STATE in
        "MASTER") echo "start httpd" >> LOG
                  exit 0
                  ;;
        "BACKUP"|"STOP"|"FAULT")
                  echo "stop httpd for $TYPE $NAME" >> LOG
                  exit 0
                  ;;
        *)        echo "unknown state"
                  exit 1
                  ;;
esac
`

func TestKeepalivedNotifyScriptWorksUnchanged(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	r := runner(t, strings.ReplaceAll(aNotifyScript, "LOG", log))
	for _, state := range []string{"BACKUP", "MASTER", "FAULT", "STOP"} {
		if err := r.Notify(t.Context(), Event{State: state}); err != nil {
			t.Errorf("%s: %v", state, err)
		}
	}
	if err := r.Notify(t.Context(), Event{State: "DELETED"}); err == nil {
		t.Error("a state that the script refuses is no error")
	}
	stop := "stop httpd for INSTANCE web\n"
	if diff := cmp.Diff(stop+"start httpd\n"+stop+stop, testkit.Read(t, log)); diff != "" {
		t.Errorf("what the script did (-want +got):\n%s", diff)
	}
}

func TestScriptIsToldAllAndNothingElse(t *testing.T) {
	t.Setenv("SECRET", "of the daemon")
	got := filepath.Join(t.TempDir(), "got")
	script := "#!/bin/sh\n(for a in \"$@\"; do echo \"$a\"; done; pwd; tr '\\0' '\\n' </proc/$$/environ) >" + got + "\n"
	r := runner(t, script)
	r.cfg.Notify = append(r.cfg.Notify, "own argument")
	event := Event{State: "MASTER", Previous: "BACKUP", Term: 7, Reason: "vm1 is\nsilent", Leader: "vm2"}
	if err := r.Notify(t.Context(), event); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"own argument", "INSTANCE", "web", "MASTER", "100", "/",
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "HOME=/root",
		"VIPD_STATE=MASTER", "VIPD_PREVIOUS=BACKUP", "VIPD_TERM=7", "VIPD_REASON=vm1 is", "silent",
		"VIPD_ADDRESSES=42.159.241.126 2001:db8::1", "VIPD_INTERFACE=eth0", "VIPD_LEADER=vm2",
		"VIPD_OLD_HOLDER=", "VIPD_OLD_ADDRESS=",
	}
	if diff := cmp.Diff(want, strings.Split(strings.TrimSpace(testkit.Read(t, got)), "\n")); diff != "" {
		t.Errorf("arguments, directory, environment (-want +got):\n%s", diff)
	}
}

func TestAScriptIsRunHoweverLongTheReason(t *testing.T) {
	got := filepath.Join(t.TempDir(), "got")
	r := runner(t, "#!/bin/sh\nprintf %s \"$VIPD_REASON\" >"+got+"\n")
	if err := r.Notify(t.Context(), Event{State: "FAULT", Reason: strings.Repeat("ü", 200<<10)}); err != nil {
		t.Fatal(err)
	}
	if told := testkit.Read(t, got); told != strings.Repeat("ü", maxReason/2)+"…" {
		t.Errorf("it was told %d bytes", len(told))
	}
}

func TestAStateMayHaveACommandOfItsOwn(t *testing.T) {
	told := filepath.Join(t.TempDir(), "told")
	own := testkit.Script(t, `echo "own: $*" >> `+told+`; exit 3`)
	r := runner(t, `echo "all: $*" >> `+told)
	r.cfg.States = map[string][]string{"MASTER": {own, "start"}}
	if err := r.Notify(t.Context(), Event{State: "MASTER"}); err == nil {
		t.Error("no error, though the command for MASTER has failed")
	}
	if err := r.Notify(t.Context(), Event{State: "BACKUP"}); err != nil {
		t.Error(err)
	}
	got, _ := os.ReadFile(told)
	if want := "own: start\nall: INSTANCE web MASTER 100\nall: INSTANCE web BACKUP 100\n"; string(got) != want {
		t.Errorf("the scripts were told\n%s\nwant\n%s", got, want)
	}
}

func TestEachCallRunsItsOwnScript(t *testing.T) {
	got := filepath.Join(t.TempDir(), "got")
	r := runner(t, "#!/bin/sh\necho \"$@: $VIPD_STATE, $VIPD_OLD_HOLDER at $VIPD_OLD_ADDRESS\" >>"+got+"\n")
	script := r.cfg.Notify[0]
	r.cfg.Notify, r.cfg.Prepare, r.cfg.Fence = []string{script, "tell"}, []string{script, "warm", "up"}, []string{script}
	event := Event{State: "MASTER", OldHolder: "vm1", OldAddress: "10.11.12.4"}
	for _, call := range []func(context.Context, Event) error{r.Prepare, r.Fence, r.Notify} {
		if err := call(t.Context(), event); err != nil {
			t.Error(err)
		}
	}
	const vm1 = ", vm1 at 10.11.12.4\n"
	want := "warm up INSTANCE web PREPARE 100: PREPARE" + vm1 + "INSTANCE web FENCE 100: FENCE" + vm1 + "tell INSTANCE web MASTER 100: MASTER" + vm1
	if diff := cmp.Diff(want, testkit.Read(t, got)); diff != "" {
		t.Errorf("what was run (-want +got):\n%s", diff)
	}
}

func TestASimulationIsCalledForEveryScriptThereIs(t *testing.T) {
	r := NewRunner(Config{Notify: []string{"notify"}, Fence: []string{"fence"}}, zap.NewNop())
	refused := errors.New("refused")
	var got []string
	r.RunInstead(func(_ context.Context, e Event) error {
		got = append(got, e.State)
		return refused
	})
	if err := r.Fence(t.Context(), Event{}); !errors.Is(err, refused) || !strings.HasSuffix(err.Error(), "(fence INSTANCE  FENCE 0)") {
		t.Errorf("got %v, want %v, and then the command", err, refused)
	}
	if err := r.Prepare(t.Context(), Event{}); err != nil {
		t.Errorf("there is no such script: %v", err)
	}
	if err := r.Notify(t.Context(), Event{State: "STOP"}); !errors.Is(err, refused) {
		t.Errorf("got %v, want %v", err, refused)
	}
	if diff := cmp.Diff([]string{"FENCE", "STOP"}, got); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
}

func TestWithoutAScriptACallDoesNothing(t *testing.T) {
	r := NewRunner(Config{}, zap.NewNop())
	for _, call := range []func(context.Context, Event) error{r.Notify, r.Prepare, r.Fence} {
		if err := call(t.Context(), Event{State: "MASTER"}); err != nil {
			t.Error(err)
		}
	}
}

func TestScriptWithoutInterpreterLineIsRunByTheShell(t *testing.T) {
	if err := runner(t, `[ "$3" = MASTER ]`).Notify(t.Context(), Event{State: "MASTER"}); err != nil {
		t.Error(err)
	}
}

func TestFailuresSayWhatToDo(t *testing.T) {
	script := testkit.Script(t, "#!/bin/sh\nexit 3\n")
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, []byte("#!/bin/sh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	slow := testkit.Script(t, "#!/bin/sh\nsleep 1000\n")
	tests := map[string]struct{ file, want, hint string }{
		"exit status":       {script, "exit status 3", "journalctl"},
		"last line":         {testkit.Script(t, "#!/bin/sh\necho starting\necho no space left >&2\necho\nexit 1\n"), "exit status 1: no space left (", "journalctl"},
		"missing":           {"/nonexistent/notify.sh", `"/nonexistent/notify.sh" does not exist`, "path"},
		"not in PATH":       {"vipd-no-such-program", "not found", "path"},
		"not executable":    {plain, strconv.Quote(plain) + " is not executable", "chmod +x"},
		"no interpreter":    {testkit.Script(t, "#!/nonexistent/bash\n"), "the interpreter of ", "first line"},
		"timeout":           {slow, "still running after 200ms, killed", "hooks.timeout"},
		"killed by another": {testkit.Script(t, "#!/bin/sh\nkill -9 $$\n"), "signal: killed", "journalctl"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Notify: []string{test.file}, Timeout: 200 * time.Millisecond, Instance: "web"}
			if test.file != slow {
				cfg.Timeout = time.Minute
			}
			err := NewRunner(cfg, zap.NewNop()).Notify(t.Context(), Event{State: "MASTER"})
			if err == nil || !strings.Contains(err.Error(), test.want) || !strings.HasSuffix(err.Error(), " ("+test.file+" INSTANCE web MASTER 0)") {
				t.Errorf("got %v, want %q, and then the command", err, test.want)
			}
			if !strings.Contains(hint.Of(err), test.hint) {
				t.Errorf("the hint of %v does not say %q", err, test.hint)
			}
		})
	}
}

func TestAScriptRunsAsTheUserThatIsConfigured(t *testing.T) {
	const want = "the user httpd has not been resolved"
	r := runner(t, "#!/bin/sh\n")
	r.cfg.User = program.User{Name: "httpd"}
	configured := r.Notify(t.Context(), Event{State: "MASTER"})
	r.cfg.User, r.cfg.Vet = program.User{}, func([]string) (program.User, error) { return program.User{Name: "httpd"}, nil }
	vetted := r.Notify(t.Context(), Event{State: "MASTER"})
	for _, err := range []error{configured, vetted} {
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestACancelledCallFailsWithTheCause(t *testing.T) {
	cause := errors.New("told to stop")
	ctx, cancel := context.WithCancelCause(t.Context())
	started := filepath.Join(t.TempDir(), "started")
	r := runner(t, "#!/bin/sh\ntouch "+started+"\nsleep 1000\n")
	go func() {
		testkit.Eventually(t, "the script runs", func() bool { return testkit.Exists(started) })
		cancel(cause)
	}()
	if err := r.Notify(ctx, Event{State: "MASTER"}); !errors.Is(err, cause) {
		t.Errorf("got %v, want %v", err, cause)
	}
	if err := r.Notify(ctx, Event{State: "MASTER"}); !errors.Is(err, cause) {
		t.Errorf("a call under a context that has ended: got %v, want %v", err, cause)
	}
}

func TestCallsDoNotOverlap(t *testing.T) {
	dir := t.TempDir()
	r := runner(t, "#!/bin/sh\nmkdir "+dir+"/lock || exit 1\nsleep 0.05\nrmdir "+dir+"/lock\n")
	errs := make(chan error)
	r.cfg.Prepare, r.cfg.Fence = r.cfg.Notify, r.cfg.Notify
	for _, call := range []func(context.Context, Event) error{r.Notify, r.Prepare, r.Fence, r.Notify, r.Notify} {
		go func() { errs <- call(t.Context(), Event{State: "BACKUP"}) }()
	}
	for range 5 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
}

func TestWaitingForTheTurnEndsWithTheContext(t *testing.T) {
	r := runner(t, "#!/bin/sh\n")
	r.running <- struct{}{} // another call is running
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Notify(ctx, Event{State: "MASTER"}); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "wait for the previous hook") {
		t.Errorf("got %v; want %v while it waited", err, context.Canceled)
	}
}

// runner returns a Runner of the given script, with a time limit that no test reaches.
func runner(t *testing.T, script string) *Runner {
	t.Helper()
	return NewRunner(Config{
		Notify:    []string{testkit.Script(t, script)},
		Timeout:   time.Minute,
		Instance:  "web",
		Priority:  100,
		Addresses: []string{"42.159.241.126", "2001:db8::1"},
		Interface: "eth0",
	}, zap.NewNop())
}

func TestCallsAreCountedForEachScript(t *testing.T) {
	r := NewRunner(Config{Notify: []string{"notify"}, Fence: []string{"fence"}}, zap.NewNop())
	broken := errors.New("broken")
	r.RunInstead(func(_ context.Context, e Event) error {
		if e.State == "MASTER" || e.State == "FENCE" {
			return broken
		}
		return nil
	})
	_ = r.Notify(t.Context(), Event{State: "MASTER"})
	_ = r.Notify(t.Context(), Event{State: "FAULT"})
	_ = r.Fence(t.Context(), Event{})
	got := r.Tallies()
	for i := range got {
		got[i].Took = 0
	}
	want := []Tally{{Script: "notify", Calls: 2, Failures: 1}, {Script: "fence", Calls: 1, Failures: 1, Failed: true}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// The event script tells of a move. The move must not wait for it.
func TestTheEventScriptRunsBesideTheOthers(t *testing.T) {
	r := NewRunner(Config{Notify: []string{"/notify.sh"}, Event: []string{"/event.sh"}}, zap.NewNop())
	telling, told := make(chan struct{}), make(chan error)
	r.RunInstead(func(ctx context.Context, e Event) error {
		if e.State == "EVENT" {
			close(telling)
			<-ctx.Done()
			return context.Cause(ctx)
		}
		return nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	go func() { told <- r.Tell(ctx, Event{Kind: "lease_gained"}) }()
	<-telling
	if err := r.Notify(t.Context(), Event{State: "MASTER"}); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-told; !errors.Is(err, context.Canceled) {
		t.Errorf("the event script ended with %v", err)
	}
}
