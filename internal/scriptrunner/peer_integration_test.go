//go:build integration

package scriptrunner

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// clientVariable makes the test binary a client of the runner in its directory. The value names what it does first.
const clientVariable = "VIPD_TEST_RUNNER_CLIENT"

func TestMain(m *testing.M) {
	if first, isClient := os.LookupEnv(clientVariable); isClient {
		fmt.Print(register(first))
		return
	}
	if limit, isProbe := os.LookupEnv(limitVariable); isProbe {
		fmt.Print(confinedBy(limit))
		return
	}
	m.Run()
}

// register asks the runner for a script, and returns the refusal.
func register(first string) (err error) {
	switch first {
	case "drop root":
		err = syscall.Setuid(65534)
	case "protect the file":
		err = syscall.Mount("tmpfs", "etc", "tmpfs", syscall.MS_RDONLY, "")
	}
	if err != nil {
		return err
	}
	r, err := exchange(context.Background(), "web.sock", time.Minute, request{Op: opRegister, File: configFile, Scripts: []string{Spec{}.id()}}, nil)
	return errors.Join(err, r.Refused.err())
}

// ownUnit returns the longest name of a control group of this process, which its children inherit. The root group has none.
func ownUnit(t *testing.T) (unit string) {
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(groups)) {
		if name := strings.TrimSpace(line[strings.LastIndex(line, "/")+1:]); len(name) > len(unit) {
			unit = name
		}
	}
	return unit
}

// askAsClient serves a unit, and returns what a client in these new namespaces is told. The runner's error for an
// accepted client says whether the directory etc is read-only for it.
func askAsClient(t *testing.T, unit, first string, namespaces uintptr) string {
	dir := t.TempDir()
	t.Chdir(dir) // the socket's full path may be too long
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: "web.sock"})
	if err := errors.Join(err, os.Chmod(".", 0o755), os.Chmod("web.sock", 0o777), os.Mkdir("etc", 0o755)); err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		ended <- Serve(ctx, listener, unit, Source{File: configFile, Load: func(readOnly func(string) bool) ([]Spec, error) {
			return nil, fmt.Errorf("served; read-only: %t, a missing file: %t", readOnly(dir+"/etc"), readOnly(dir+"/etc/missing"))
		}})
	}()
	client := exec.Command("/proc/self/exe")
	client.Env, client.SysProcAttr = append(os.Environ(), clientVariable+"="+first), &syscall.SysProcAttr{Unshareflags: namespaces}
	told, err := client.Output()
	cancel()
	if err := errors.Join(err, <-ended); err != nil {
		t.Fatal(err)
	}
	return string(told)
}

func TestRunnerServesOnlyRootInTheUnitAndNetworkOfTheDaemon(t *testing.T) {
	type client struct {
		unit, first string
		namespaces  uintptr
		told        string
	}
	own := ownUnit(t)
	clients := map[string]client{
		"the daemon":      {own, "", 0, "served; read-only: false, a missing file: false"},
		"in its sandbox":  {own, "protect the file", syscall.CLONE_NEWNS, "served; read-only: true, a missing file: false"},
		"another unit":    {"vipd@absent.service", "", 0, "it serves only vipd@absent.service"},
		"another user":    {own, "drop root", 0, "it serves only root"},
		"another network": {own, "", syscall.CLONE_NEWNET, "it is in another network namespace than the daemon"},
	}
	if len(own) > 1 {
		for name, part := range map[string]string{"a unit with a prefix": own[1:], "a unit with a suffix": own[:len(own)-1]} {
			clients[name] = client{part, "", 0, "it serves only " + part}
		}
	}
	for name, c := range clients {
		t.Run(name, func(t *testing.T) {
			if told := askAsClient(t, c.unit, c.first, c.namespaces); told != c.told {
				t.Errorf("got %q, want %q", told, c.told)
			}
		})
	}
}
