package restart

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

// roleVariable makes the test binary a daemon that restarts once.
const roleVariable = "VIPD_TEST_RESTART"

func TestMain(m *testing.M) {
	if os.Getenv(roleVariable) == "" {
		m.Run()
		return
	}
	p, err := Receive()
	if p.HasRecord() {
		record, began := p.Record(), time.Now()
		_ = unix.Kill(os.Getpid(), unix.SIGHUP) // the shield must keep it alive
		time.Sleep(10 * time.Millisecond)
		for !errors.Is(unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil), unix.ECHILD) {
			if time.Sleep(time.Millisecond); time.Since(began) > time.Minute {
				fmt.Print("a child is left ")
				break
			}
		}
		for name := range p.inherited.Files {
			if strings.HasPrefix(name, "packet ") {
				fmt.Print("packet ")
			}
		}
		fmt.Fprintf(p.File("output"), "%s %v", record, err)
	} else if err == nil {
		p.Shield = func() func() {
			fmt.Print("shielded ") // the tests may have been started with SIGHUP ignored
			signal.Ignore(unix.SIGHUP)
			return func() {}
		}
		if os.Getenv(roleVariable) == "holder" {
			_, _ = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0) // receives nothing
		}
		_, _ = program.Start(program.Command{Argv: []string{"/bin/sleep", "100"}}, nil)
		err = p.Exec([]byte(`{"term":7}`), map[string]int{"output": 1})
	}
	if err != nil {
		fmt.Print(err)
	}
}

func TestExecPassesTheRecordAndTheFilesOn(t *testing.T) {
	daemon := exec.Command("/proc/self/exe")
	daemon.Env = append(os.Environ(), roleVariable+"=daemon")
	if out, err := daemon.CombinedOutput(); string(out) != `shielded {"term":7} <nil>` || err != nil {
		t.Errorf("got %q, %v", out, err)
	}
}

// installed returns a process whose installed binary is a shell script, and a configuration file.
func installed(t *testing.T, script string) (p *Process, file string) {
	file = filepath.Join(t.TempDir(), "vipd.yaml")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return &Process{path: testkit.Script(t, "#!/bin/sh\n"+script)}, file
}

const printPlan = `printf '{"formats":[1],"version":"%s"}' "$*"`

func TestInspectAcceptsOnlyAPlan(t *testing.T) {
	for script, want := range map[string]string{
		printPlan:                           "",
		printPlan + "; exit 1":              "too old",
		`echo '{"formats":[1],"socket":1}'`: "too old",
		"echo {}":                           `daemon ("{}")`,
		"echo unknown; echo usage; exit 2":  `daemon ("unknown")`,
		"exit 2":                            `daemon ("exit status 2")`,
		"":                                  `daemon ("")`,
	} {
		p, file := installed(t, script)
		t.Chdir(filepath.Dir(file))
		plan, err := p.Inspect(t.Context(), "vipd.yaml")
		if want == "" && (err != nil || plan.Version != "successor --config "+file) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %q, %v; want %q", script, plan.Version, err, want)
		}
	}
}

func TestInspectReportsAMissingOrSilentBinary(t *testing.T) {
	p, file := installed(t, "exec sleep 1000")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, want := range []string{"did not answer in time", "cannot run"} {
		if _, err := p.Inspect(ctx, file); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		os.Remove(p.path)
	}
}

func openFiles(t *testing.T) int {
	all, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

func TestExecRefusesFilesThatChangedAndLeavesNothingOpen(t *testing.T) {
	replace := func(path string) error { // with the same time, as a package manager may set it
		was, err := os.Stat(path)
		return errors.Join(err, os.WriteFile(path+".new", nil, 0o600), os.Chtimes(path+".new", time.Time{}, was.ModTime()), os.Rename(path+".new", path))
	}
	for name, test := range map[string]struct {
		change func(binary, file string) error
		want   string
	}{
		"nothing":           {func(_, _ string) error { return nil }, "permission denied"},
		"a replaced binary": {func(binary, _ string) error { return replace(binary) }, "was changed"},
		"an edited file":    {func(_, file string) error { return os.Chtimes(file, time.Time{}, time.Unix(1, 0)) }, "was changed"},
		"a removed file":    {func(_, file string) error { return os.Remove(file) }, "was changed"},
	} {
		p, file := installed(t, printPlan)
		_, err := p.Inspect(t.Context(), file)
		if err := errors.Join(err, os.Chmod(p.path, 0o600), test.change(p.path, file)); err != nil { // so that the test's process is never replaced
			t.Fatal(err)
		}
		before := openFiles(t)
		if err := p.Exec([]byte("1"), map[string]int{"output": 1}); !strings.Contains(fmt.Sprint(err), test.want) || openFiles(t) > before {
			t.Errorf("%s: %v, with %d more open files", name, err, openFiles(t)-before)
		}
	}
}

func TestReceiveGivesEachDescriptorOutOnceAndClosesTheRest(t *testing.T) {
	// state tells whether a descriptor is closed, or would reach a script.
	state := func(fd int) string {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		if err != nil {
			return "closed"
		}
		return map[int]string{0: "inheritable", unix.FD_CLOEXEC: "open"}[flags]
	}
	for pid, own := range map[int]bool{os.Getpid(): true, os.Getpid() + 1: false} {
		var pipe [2]int
		if err := unix.Pipe(pipe[:]); err != nil {
			t.Fatal(err)
		}
		fds := passOn(t, manifest{PID: pid, Format: Format, Files: map[string]int{"taken": pipe[0], "left": pipe[1]}})
		defer unix.Close(fds[1])
		t.Setenv(manifestVariable, strconv.Itoa(fds[0]))
		p, _ := Receive()
		taken := p.File("taken")
		defer taken.Close()
		if (taken != nil) != own || p.File("taken") != nil || state(fds[0]) != "closed" {
			t.Errorf("own %t: the file is %v, and the record is %s", own, taken, state(fds[0]))
		}
		p.CloseRest()
		if want := map[bool]string{true: "open", false: "closed"}[own]; state(pipe[0]) != want || state(pipe[1]) != "closed" || p.Descriptor("left") != -1 {
			t.Errorf("own %t: the descriptors are %s and %s", own, state(pipe[0]), state(pipe[1]))
		}
	}
	if none := (*Process)(nil); none.Record() != nil || none.File("taken") != nil {
		t.Error("a nil Process has inherited something")
	}
}

func TestExecRefusesARecordThatItCannotWrite(t *testing.T) {
	defer func() { // programs can start again
		if _, err := program.Output(t.Context(), "/bin/true"); err != nil {
			t.Error(err)
		}
	}()
	if err := (&Process{path: "/nonexistent"}).Exec([]byte("{"), nil); !strings.Contains(fmt.Sprint(err), "write the record") {
		t.Errorf("got %v", err)
	}
}
