package scriptrunner

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

const configFile = "/etc/vipd/vipd.yaml"

// fixture is a daemon's Dispatcher and a runner in this process. Scripts that the runner starts have HOME=/runner.
type fixture struct {
	*testing.T
	*Dispatcher
	dir      string
	listener *net.UnixListener
	stop     func()

	mu     sync.Mutex
	inFile []Spec // nil means that the file is broken
	daemon peer
	vetErr error
}

func newFixture(t *testing.T, inFile ...Spec) *fixture {
	dir, err := os.MkdirTemp("", "runner") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	f := &fixture{T: t, dir: dir, inFile: inFile, daemon: 7, Dispatcher: newDispatcher(configFile, dir+"/web.sock", true)}
	if f.listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: f.socket}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.listener.Close() })
	f.start()
	return f
}

// change runs edit while the runner does not look.
func (f *fixture) change(edit func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit()
}

func (f *fixture) start() {
	source := Source{
		File: configFile,
		Load: func(func(string) bool) (specs []Spec, err error) {
			if f.change(func() { specs = f.inFile }); specs == nil {
				err = errors.New("the file has mistakes")
			}
			return specs, err
		},
		Vet: func(Spec) (user program.User, err error) {
			f.change(func() { err = f.vetErr })
			return program.User{Home: "/runner"}, err
		},
	}
	r := runner{catalog: openCatalog(source, f.dir+"/web.json"), authenticate: func(*net.UnixConn) (p peer, _ error) {
		f.change(func() { p = f.daemon })
		return p, nil
	}}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- r.serve(ctx, f.listener) }()
	f.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			f.Error(err)
		}
	})
	f.Cleanup(f.stop)
}

// run runs a script that leaves nothing behind, and returns its output.
func (f *fixture) run(ctx context.Context, s Spec, args []string, env ...string) (string, error) {
	output := make(chan string, 1)
	err := Route{s, f.Dispatcher}.Run(ctx, time.Minute, Job{
		Command: program.Command{Argv: slices.Concat(s.Command, args), Env: env, User: program.User{Home: "/daemon"}},
		Read:    func(r io.Reader) { text, _ := io.ReadAll(r); output <- strings.TrimSpace(string(text)) },
	})
	return <-output, err
}

// runsIn checks which process runs a script that prints its HOME.
func (f *fixture) runsIn(want string, s Spec) {
	f.Helper()
	if got, err := f.run(f.Context(), s, nil); got != want || err != nil {
		f.Errorf("%s ran in %q (%v), want %s", s.Key, got, err, want)
	}
	found := f.Diagnostics([]Spec{s})
	warned := len(found) == 1 && found[0].Code == diag.CodeScriptRunnerUnavailable &&
		found[0].Subject == "vipd-scripts@web.service"
	if warned != (want == "/daemon" && !s.Sandboxed) {
		f.Errorf("diagnostics after a run in %s: %v", want, found)
	}
}

func shell(key, line string) Spec {
	return Spec{Key: key, Command: []string{"/bin/sh", "-c", line, "sh"}, Instance: "web"}
}

func TestRunnerPassesArgumentsEnvironmentAndResult(t *testing.T) {
	notify := shell("hooks.notify", `echo $HOME "$@" "$VIPD_REASON"; exit 3`)
	f := newFixture(t, notify)
	got, err := f.run(t.Context(), notify, []string{"INSTANCE", "web", "MASTER", "100"}, "VIPD_REASON=a; b\nc")
	if exit, ok := errors.AsType[exited](err); !ok || exit.ExitCode() != 3 || err.Error() != "exit status 3" || got != "/runner INSTANCE web MASTER 100 a; b\nc" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRunnerGivesAScriptItsUmask(t *testing.T) {
	check := shell("checks[a]", "echo $HOME; umask")
	check.Umask = "0177"
	f := newFixture(t, check)
	if got, err := f.run(t.Context(), check, nil); got != "/runner\n0177" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRunnerReportsWhyAScriptDidNotStart(t *testing.T) {
	missing := Spec{Key: "checks[a]", Command: []string{"/nonexistent"}}
	f := newFixture(t, missing)
	_, err := f.run(t.Context(), missing, nil)
	if _, early := errors.AsType[StartError](err); !early || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	f.change(func() { f.vetErr = hint.New("others can change it", "chmod") })
	_, err = f.run(t.Context(), missing, nil)
	taken, vetted := Route{missing, f.Dispatcher}.Vet()
	if want := "others can change it (hint: chmod)"; hint.Text(err) != want || !taken || hint.Text(vetted) != want {
		t.Errorf("run: %v; vet: %v, %v", err, taken, vetted)
	}
}

func TestRunnerRefusesWhatTheFileDoesNotSay(t *testing.T) {
	ran := filepath.Join(t.TempDir(), "ran")
	notify, check, sandboxed := shell("hooks.notify", "touch "+ran), shell("checks[a]", "touch "+ran), shell("checks[b]", "touch "+ran)
	sandboxed.Sandboxed = true
	otherUser := check
	otherUser.User = "nobody"
	otherUmask := check
	otherUmask.Umask = "0000"
	f := newFixture(t, notify, check, sandboxed)
	r, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer pipe.Close()
	run := func(s Spec, args string, env ...string) request {
		return request{Op: opRun, File: configFile, Scripts: []string{s.id()}, Args: strings.Fields(args), Env: env}
	}
	for name, req := range map[string]request{
		"another command":      run(shell("checks[a]", "true; touch "+ran), ""),
		"another user":         run(otherUser, ""),
		"another umask":        run(otherUmask, ""),
		"a sandboxed script":   run(sandboxed, ""),
		"arguments to a check": run(check, "INSTANCE web MASTER 100"),
		"no arguments":         run(notify, ""),
		"another instance":     run(notify, "INSTANCE db MASTER 100"),
		"another hook's state": run(notify, "INSTANCE web FENCE 100"),
		"no priority":          run(notify, "INSTANCE web MASTER --help"),
		"another variable":     run(check, "", "BASH_ENV=/tmp/x"),
		"an unknown VIPD_":     run(check, "", "VIPD_OTHER=1"),
		"a malformed value":    run(check, "", "VIPD_LEADER=a b"),
		"another file":         {Op: opRun, File: "/tmp/vipd.yaml", Scripts: []string{check.id()}},
		"no script":            {Op: opRun, File: configFile},
		"an unknown operation": {Op: "later", File: configFile, Scripts: []string{check.id()}},
	} {
		if got, err := exchange(t.Context(), f.socket, time.Minute, req, pipe); err != nil || got.Refused == nil || testkit.Exists(ran) {
			t.Fatalf("%s: got %+v, %v; ran: %v", name, got, err, testkit.Exists(ran))
		}
	}
	if got, err := exchange(t.Context(), f.socket, time.Minute, run(check, ""), nil); err != nil || got.Refused == nil {
		t.Errorf("without an output: got %+v, %v", got, err)
	}
	valid := run(check, "", "VIPD_STATE=MASTER", "VIPD_TERM=3", "VIPD_ADDRESSES=10.0.0.1 fd00::1",
		"VIPD_INTERFACE=eth0.7", "VIPD_LEADER=", "VIPD_OLD_ADDRESS=fe80::1%eth0")
	if got, err := exchange(t.Context(), f.socket, time.Minute, valid, pipe); err != nil || got != (reply{}) || !testkit.Exists(ran) {
		t.Errorf("a valid request: got %+v, %v", got, err)
	}
}

func TestRunnerKeepsAppliedScriptsUntilTheDaemonRestarts(t *testing.T) {
	applied, edited := shell("hooks.master", "echo $HOME"), shell("hooks.master", "echo $HOME # edited")
	f := newFixture(t, applied)
	f.Register(t.Context(), []Spec{applied})
	f.change(func() { f.inFile = nil })
	f.runsIn("/runner", applied)
	f.stop()
	f.start()
	f.runsIn("/runner", applied)
	f.change(func() { f.inFile = []Spec{edited} })
	f.runsIn("/runner", edited)
	f.runsIn("/runner", applied)
	f.change(func() { f.daemon++ })
	f.runsIn("/daemon", applied)
}

func TestRunnerKeepsOnlyTheHooksThatStopForTheNextProcess(t *testing.T) {
	stop := shell("hooks.stop", "echo $HOME")
	f := newFixture(t, stop)
	f.Register(t.Context(), []Spec{stop})
	f.change(func() { f.inFile = nil })
	f.change(func() { f.daemon++ })
	f.runsIn("/runner", stop)
	notify := retired(map[string]Spec{"": {Key: "hooks.notify"}})[""]
	for state, want := range map[string]bool{"MASTER": false, "BACKUP": true, "STOP": true} {
		if err := notify.checkArguments([]string{"INSTANCE", "", state, "100"}); (err == nil) != want {
			t.Errorf("%s: %v", state, err)
		}
	}
}

func TestRunnerKillsTheGroupWhenTheDaemonGivesUp(t *testing.T) {
	child := filepath.Join(t.TempDir(), "child")
	slow := shell("checks[a]", "trap '' TERM; sleep 1000 & echo $! >"+child+".new; mv "+child+".new "+child+"; wait")
	f := newFixture(t, slow)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { _, err := f.run(ctx, slow, nil); ended <- err }()
	testkit.Eventually(t, "the script runs", func() bool { return testkit.Exists(child) })
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) || testkit.Running(t, child) {
		t.Errorf("got %v; the child runs: %v", err, testkit.Running(t, child))
	}
}

func TestDispatcherRepeatsARunThatLostItsRunner(t *testing.T) {
	check := shell("checks[a]", "echo $HOME")
	f := newFixture(t, check)
	f.stop()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.runsIn("/runner", check)
	}()
	var conn *net.UnixConn
	testkit.Eventually(t, "the daemon connects", func() bool {
		_ = f.listener.SetDeadline(time.Now().Add(time.Second))
		conn, _ = f.listener.AcceptUnix()
		return conn != nil
	})
	if _, out, err := receive(conn); err != nil || out.Close() != nil || conn.Close() != nil {
		t.Fatal(err)
	}
	f.start()
	<-done
}

func TestDispatcherRunsScriptsItselfWhileTheRunnerIsAway(t *testing.T) {
	tier.CI(t)
	ran := filepath.Join(t.TempDir(), "ran")
	check := shell("checks[a]", "echo $HOME | tee -a "+ran)
	f := newFixture(t, check)
	f.stop() // the socket still accepts connections, as with systemd
	f.runsIn("/daemon", check)
	f.start()
	f.Register(t.Context(), []Spec{check})
	f.runsIn("/runner", check)
	f.stop()
	_ = f.listener.Close()
	f.runsIn("/daemon", check)
	if got := testkit.Read(t, ran); got != "/daemon\n/runner\n/daemon\n" {
		t.Errorf("the runs were:\n%s", got)
	}
}

func TestDispatcherReportsAPermissionErrorInTheSandbox(t *testing.T) {
	fixed := filepath.Join(t.TempDir(), "fixed")
	notify := shell("hooks.notify", "case $3 in MASTER) [ -e "+fixed+" ] || echo 'su: cannot set groups: Operation not permitted' >&2 ;; FAULT) exit 1 ;; esac")
	outside := notify
	notify.Sandboxed = true
	f := newFixture(t, notify, outside)
	call := func(s Spec, state string) error {
		_, err := f.run(t.Context(), s, []string{"INSTANCE", "web", state, "100"})
		return err
	}
	testkit.Eventually(t, "the error is reported", func() bool { return call(notify, "MASTER") == nil && len(f.Diagnostics([]Spec{notify})) > 0 })
	if err := call(notify, "FAULT"); err == nil || err.Error() != "exit status 1 in the sandbox" {
		t.Errorf("a silent failure: %v", err)
	}
	found := f.Diagnostics([]Spec{notify})
	if len(found) != 1 || found[0].Code != diag.CodeScriptDenied || found[0].Subject != "hooks.notify" {
		t.Errorf("after a run for another state: %v", found)
	}
	if err := call(outside, "MASTER"); err != nil || len(f.Diagnostics([]Spec{outside})) > 0 {
		t.Errorf("outside the sandbox: %v, %v", err, f.Diagnostics([]Spec{outside}))
	}
	if err := os.WriteFile(fixed, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := call(notify, "MASTER"); err != nil || len(f.Diagnostics([]Spec{notify})) > 0 {
		t.Errorf("after a clean run: %v, %v", err, f.Diagnostics([]Spec{notify}))
	}
}

func TestDenialsAreFoundInAnyPartOfTheOutput(t *testing.T) {
	for output, want := range map[string]string{
		"touch: Read-only |file system\n|" + strings.Repeat("more\n", 1000): "read-only file system",
		"sysctl: permission denied on key":                                  "permission denied",
		"root@vm2: Permission denied (publickey).":                          "",
		"connection refused":                                                "",
	} {
		var d denials
		for part := range strings.SplitSeq(output, "|") {
			_, _ = d.Write([]byte(part))
		}
		if got := d.found(); got != want {
			t.Errorf("%.40q: got %q, want %q", output, got, want)
		}
	}
}

func TestRouteWithoutADispatcherRunsAChild(t *testing.T) {
	f := &fixture{T: t}
	if got, err := f.run(t.Context(), shell("checks[a]", "echo $HOME; exit 3"), nil); got != "/daemon" || err == nil || err.Error() != "exit status 3" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestDispatcherForgetsAPermissionErrorOnceTheRunnerTakesTheScript(t *testing.T) {
	check := shell("checks[a]", "echo permission denied")
	f := newFixture(t)
	for _, denied := range []bool{true, false} {
		if _, err := f.run(t.Context(), check, nil); err != nil || diag.Has(f.Diagnostics([]Spec{check}), diag.CodeScriptDenied) != denied {
			t.Errorf("%v: %v", err, f.Diagnostics([]Spec{check}))
		}
		f.change(func() { f.inFile = []Spec{check} })
	}
}
