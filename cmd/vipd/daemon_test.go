//go:build integration

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/tier"
)

// aDaemon is vipd in a separate process, in the network namespace of the test.
type aDaemon struct {
	*testing.T
	config string
	cmd    *exec.Cmd
	log    *buffer
}

// buffer holds the output of a process so far.
type buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// theHost gives the test a host with its own address, and returns the path of the configuration.
func theHost(t *testing.T) (config string) {
	t.Helper()
	ownNetwork(t)
	return configured(t, "10.11.12.4", "node: {name: vm1, address: 10.11.12.4}\nvip: {interface: lo, addresses: [42.159.241.126]}\n")
}

// configured adds the address to lo. It returns the path of a file with text, and with paths for
// this test. detect is long, so that a busy machine does not cost the daemon its lease.
func configured(t *testing.T, address, text string) (config string) {
	t.Helper()
	ip(t, "address", "add", address+"/32", "dev", "lo")
	dir := t.TempDir()
	config = filepath.Join(dir, "vipd.yaml")
	write(t, config, text+fmt.Sprintf("detect: 2s\ndata_dir: %[1]s/data\nsocket: %[1]s/run/vipd.sock\n", dir))
	return config
}

// start runs a daemon. Its log goes to stderr and is also kept.
func start(t *testing.T, config string, stderr io.Writer) *aDaemon {
	t.Helper()
	d := &aDaemon{T: t, config: config, cmd: exec.Command(os.Args[0], "run", "--config", config), log: &buffer{}}
	d.cmd.Env = append(os.Environ(), asVipd+"=1")
	d.cmd.Stderr = d.log
	if stderr != nil {
		d.cmd.Stderr = stderr
	}
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = d.cmd.Process.Kill()
		if t.Failed() {
			t.Logf("log of the daemon:\n%s", d.log)
		}
	})
	return d
}

// answers waits until a command to the daemon succeeds, and returns the output.
func (d *aDaemon) answers(args ...string) string {
	d.Helper()
	var got outcome
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if got = vipd(d.T, append(args, "--config", d.config)...); got.Code == 0 {
			return got.Stdout
		}
	}
	d.Fatalf("vipd %v: %+v\n%s", args, got, d.log)
	return ""
}

// signal sends a signal to the daemon.
func (d *aDaemon) signal(s syscall.Signal) {
	d.Helper()
	if err := d.cmd.Process.Signal(s); err != nil {
		d.Fatalf("%v: %v\n%s", s, err, d.log)
	}
}

func TestNoHarmlessSignalEndsTheDaemonAndQuitHandsOverFirst(t *testing.T) {
	tier.CI(t)
	d := start(t, theHost(t), nil)
	d.answers("init")
	for _, s := range nonFatalSignals() {
		d.signal(s.(syscall.Signal))
	}
	d.answers("leader")
	d.signal(syscall.SIGQUIT)
	if err := d.cmd.Wait(); err != nil {
		t.Errorf("SIGQUIT: %v, want an orderly end", err)
	}
	log := d.log.String()
	for _, want := range []string{`a signal is ignored {"signal": "user defined signal 1"}`, "\n\ngoroutine "} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
	if found := addresses(t); len(found) != 3 {
		t.Errorf("lo has %v, want no floating address", found)
	}
}

// The reader of the log may end: journald, or the reader of a pipe.
func TestTheDaemonHoldsOnWithoutAReaderOfItsLog(t *testing.T) {
	tier.CI(t)
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	d := start(t, theHost(t), writer)
	_, _ = writer.Close(), reader.Close()
	d.answers("init") // is logged
	d.answers("pause")
	d.answers("resume")
	d.answers("leader")
	d.signal(syscall.SIGTERM)
	if err := d.cmd.Wait(); err != nil {
		t.Errorf("SIGTERM: %v, want an orderly end", err)
	}
}

func TestAfterLeavingTheNextCommandIsAnsweredByADaemonInNoCluster(t *testing.T) {
	tier.CI(t)
	vm1 := start(t, theHost(t), nil)
	_, join, _ := strings.Cut(vm1.answers("init"), "vipd join ")
	vm2 := start(t, configured(t, "10.11.12.5", "node: {name: vm2, address: 10.11.12.5, witness: true}\n"), nil)
	vm2.answers(append([]string{"join"}, strings.Fields(join)...)...)
	vm2.answers("leave")
	got := vipd(t, "status", "--config", vm2.config)
	if got.Code != 0 || !strings.Contains(got.Stdout, "vm2 is in no cluster") {
		t.Errorf("status after leave: %+v\n%s", got, vm2.log)
	}
}

// An operator has wiped /run, and with it the lock of the running daemon.
func TestASecondDaemonLeavesTheKernelToTheFirst(t *testing.T) {
	tier.CI(t)
	config := theHost(t)
	first := start(t, config, nil)
	first.answers("init")
	bound := func() {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); len(addresses(t)) != 4; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("lo has %v, want the floating address as well\n%s", addresses(t), first.log)
			}
		}
	}
	bound()
	if err := os.RemoveAll(filepath.Join(filepath.Dir(config), "run")); err != nil {
		t.Fatal(err)
	}
	second := start(t, config, nil)
	var exit *exec.ExitError
	if err := second.cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != control.CodeFailed ||
		!strings.Contains(second.log.String(), "address already in use") {
		t.Errorf("the second daemon: %v\n%s", err, second.log)
	}
	bound() // also if a busy machine has cost the first daemon its lease meanwhile
	if log := first.log.String(); strings.Contains(log, "another program changed the VIPs") || strings.Contains(log, "the gate is not armed") {
		t.Errorf("the first daemon has noticed:\n%s", log)
	}
}

// After a loss of power, some things that a host needs come late: a file system, a link, a port.
// The vote of the host is needed earlier.
func TestAHostThatOnlyCannotHoldYetVotesAndSaysWhy(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	late := filepath.Join(t.TempDir(), "mnt")
	config := configured(t, "10.11.12.4", fmt.Sprintf(`node: {name: vm1, address: 10.11.12.4}
vip: {interface: lo, addresses: [42.159.241.126]}
checks: [{name: web, script: %[1]s/check.sh, interval: 100ms, timeout: 30s}]
probe: {listen: 10.11.12.4:7610}
all_unhealthy: release
`, late))
	taken, err := net.Listen("tcp", "10.11.12.4:7610")
	if err != nil {
		t.Fatal(err)
	}
	d := start(t, config, nil)
	d.answers("init")
	d.says("does not exist", "address already in use", "vm1 is FAULT")

	_ = taken.Close()
	if err := os.Mkdir(late, 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(late, "check.sh"), "#!/bin/sh\n")
	if err := os.Chmod(filepath.Join(late, "check.sh"), 0o700); err != nil {
		t.Fatal(err)
	}
	d.says("vm1 is MASTER", "probe.listen: healthy", "configuration: healthy", "web: healthy")
}

// says waits until the status contains all of want, wherever its lines are wrapped.
func (d *aDaemon) says(want ...string) {
	d.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		got := strings.Join(strings.Fields(d.answers("status")), " ")
		if !slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(got, part) }) {
			return
		}
		if time.Now().After(deadline) {
			d.Fatalf("status lacks one of %q:\n%s\n%s", want, got, d.log)
		}
	}
}

func TestExitCodeSaysWhetherOnlyTheOperatorCanFixIt(t *testing.T) {
	tier.CI(t)
	config := theHost(t)
	good, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct {
		old, new string
		code     int
	}{
		"a broken file":                {"node:", "nod:", control.CodeFinal},
		"an address that may come yet": {"address: 10.11.12.4", "address: 10.11.12.9", control.CodeUsage},
	}
	for name, test := range tests {
		write(t, config, strings.Replace(string(good), test.old, test.new, 1))
		d := start(t, config, nil)
		_ = d.cmd.Wait()
		if code := d.cmd.ProcessState.ExitCode(); code != test.code {
			t.Errorf("%s: exit code %d, want %d\n%s", name, code, test.code, d.log)
		}
	}
}

func TestAMemberStartsWithItsClustersValuesWhateverTheFileSays(t *testing.T) {
	tier.CI(t)
	config := theHost(t)
	good, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	ip(t, "address", "add", "10.11.12.8/32", "dev", "lo")
	d := start(t, config, nil)
	d.answers("init")
	d.stop()
	for _, address := range []string{"10.11.12.4:7601", "10.11.12.8", "10.11.12.9"} {
		edit := strings.NewReplacer("address: 10.11.12.4", "address: "+address, "detect: 2s", "detect: 3s")
		write(t, config, edit.Replace(string(good)))
		d = start(t, config, nil)
		d.answers("leader")
		status := d.answers("status")
		if !strings.Contains(status, "10.11.12.4:7600") || !strings.Contains(status, "detect_ignored") {
			t.Errorf("with the address %s:\n%s", address, status)
		}
		d.stop()
	}

	write(t, config, strings.Replace(string(good), "address: 10.11.12.4", "address: 10.11.12.8", 1))
	ip(t, "address", "delete", "10.11.12.4/32", "dev", "lo")
	d = start(t, config, nil)
	_ = d.cmd.Wait()
	if code := d.cmd.ProcessState.ExitCode(); code != control.CodeFinal {
		t.Errorf("without the address that the cluster knows: exit code %d\n%s", code, d.log)
	}
}
