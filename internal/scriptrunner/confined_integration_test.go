//go:build integration

package scriptrunner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/program"
)

// limitVariable makes the test binary a daemon. The value names its restrictions.
const limitVariable = "VIPD_TEST_RESTRICTION"

// probe runs the test binary with a restriction, and returns its output.
func probe(limit string, attributes *syscall.SysProcAttr) string {
	daemon := exec.Command("/proc/self/exe")
	daemon.Env, daemon.SysProcAttr = append(os.Environ(), limitVariable+"="+limit, SocketVariable+"=unused.sock"), attributes
	out, err := daemon.CombinedOutput()
	if err != nil {
		return fmt.Sprint(err, ": ", string(out))
	}
	return string(out)
}

// confinedBy restricts this process, and returns whether it would use a runner, and what becomes of an agent without one.
// The first process of a PID namespace stands for the host.
func confinedBy(limit string) (result string) {
	runtime.LockOSThread() // privileges belong to a thread
	var err error
	if os.Getpid() == 1 {
		err = syscall.Mount("proc", "/proc", "proc", 0, "")
	}
	if strings.Contains(limit, "no new privileges") {
		err = errors.Join(err, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	}
	if strings.Contains(limit, "no capabilities") {
		err = errors.Join(err, unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &new([2]unix.CapUserData)[0]))
	}
	if limit == "own mounts" {
		return probe("", &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS})
	}
	if err != nil {
		return err.Error()
	}
	agent := shell("services[data]", `test "$OCF_ROOT" = /ocf && exit 7`)
	agent.Agent = []string{"OCF_ROOT=/ocf"}
	route := Route{Spec: agent}
	if !strings.Contains(limit, "no daemon") {
		route.Dispatcher = newDispatcher(configFile, "", false)
	}
	err = route.RunAgent(context.Background(), Job{Command: program.Command{Argv: agent.Command}, Read: func(r io.Reader) { io.Copy(io.Discard, r) }})
	d := NewDispatcher(configFile)
	return fmt.Sprintf("runner %t, sandbox %t: %v", Route{agent, d}.remote(), d.sandboxed, err)
}

func TestRestrictionsDecideWhereScriptsAndAgentsRun(t *testing.T) {
	const ran, refused = "exit status 7", "OCF agents need root and no sandbox"
	for limit, want := range map[string]string{
		"none":                               "runner false, sandbox false: " + ran,
		"no capabilities, no daemon":         "runner true, sandbox false: " + ran,
		"no capabilities":                    "runner true, sandbox false: " + refused,
		"no new privileges":                  "runner true, sandbox false: " + refused,
		"no capabilities, no new privileges": "runner true, sandbox true: " + refused,
		"own mounts":                         "runner false, sandbox false: " + refused,
		"another user":                       "runner false, sandbox false: " + refused,
		"another user, no new privileges":    "runner false, sandbox false: " + refused,
	} {
		attributes := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
		if strings.Contains(limit, "another user") {
			attributes.Credential, attributes.AmbientCaps = &syscall.Credential{Uid: 65534, Gid: 65534}, []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_DAC_OVERRIDE}
		}
		if got := probe(limit, attributes); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", limit, got, want)
		}
	}
}
