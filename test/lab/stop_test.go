//go:build integration

package lab

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/test/testkit"
)

// stopCase is a unit whose stop is verified against a real systemd.
type stopCase struct {
	unit, file string
	before     string // typed after the start
	failure    string // in the error of each stop; "" if the unit stops
	remedy     string // typed to end the failure; "" means the command in the hint
	ended      bool   // no process is left although the stop has failed
}

func stopCases() []stopCase {
	const (
		oneshot = "[Service]\nType=oneshot\nRemainAfterExit=yes\nTimeoutStopSec=300ms\n"
		deaf    = "[Service]\nTimeoutStopSec=300ms\nExecStart=sh -c 'trap \"\" TERM; exec sleep infinity'\nExecStartPost=sleep 0.2\n"
		plain   = "[Service]\nExecStart=sleep infinity\n"
		forking = "[Service]\nType=forking\nGuessMainPID=no\nExecStart=sh -c 'sleep infinity &'\n"
		ended   = "; while systemctl is-active $unit; do sleep 0.05; done; sleep 0.3"
	)
	return []stopCase{
		{unit: "command.service", file: oneshot + "ExecStart=true\nExecStop=false\n", failure: "ExecStop="},
		{unit: "hanging.service", file: oneshot + "ExecStart=true\nExecStop=sleep infinity\n", failure: "ExecStop="},
		{unit: "post.service", file: plain + "ExecStopPost=false\n", failure: "ExecStopPost=", ended: true},
		{unit: "typo.service", file: plain + "ExecStop=false\n", failure: "ExecStop=", ended: true},
		{unit: "slow.service", file: plain + "TimeoutStopSec=300ms\nExecStop=sleep infinity\n", failure: "ExecStop=", ended: true},
		{unit: "survivor.service", file: deaf + "SendSIGKILL=no\n", failure: "still runs"},
		{
			unit:    "child.service",
			file:    "[Service]\nKillMode=process\nTimeoutStopSec=300ms\nExecStart=sh -c 'sleep infinity & wait'\nExecStartPost=sleep 0.2\n",
			failure: "still runs",
		},
		{
			unit: "mnt.mount", file: "[Unit]\nDefaultDependencies=no\n[Mount]\nWhat=tmpfs\nWhere=/mnt\nType=tmpfs\n",
			before: "cd /mnt; sleep infinity >/dev/null 2>&1 & echo $! >/run/user.pid", failure: "still mounted", remedy: "kill $(cat /run/user.pid); sleep 0.2",
		},
		{unit: "brief.service", file: "[Service]\nKillMode=process\nExecStart=sh -c 'sleep 1 & wait'\nExecStartPost=sleep 0.2\n"},
		{unit: "java.service", file: "[Service]\nExecStart=sh -c 'trap \"exit 143\" TERM; sleep infinity & wait'\nExecStartPost=sleep 0.2\nExecStop=true\n"},
		{unit: "killed.service", file: deaf + "ExecStop=true\n"},
		{unit: "ignored.service", file: oneshot + "ExecStart=true\nExecStop=-false\n"},
		{unit: "crashed.service", file: plain + "ExecStop=false\n", before: "systemctl kill -s KILL $unit" + ended},
		{unit: "ended.service", file: plain + "ExecStop=kill $MAINPID\n", before: "systemctl kill $unit" + ended},
		{unit: "postfix.service", file: forking + "ExecStop=false\n", before: "systemctl kill -s KILL $unit" + ended},
		{unit: "disk.service", file: forking + "ExecStop=true\nExecStop=false\n", failure: "ExecStop=", ended: true},
		{unit: "unstarted.service", file: oneshot + "ExecStart=false\nExecStopPost=false\n"},
	}
}

// The test boots a system, and runs itself in it.
func TestSystemdStopIsVerified(t *testing.T) {
	if os.Getenv("LAB_BOOTED") != "" {
		for _, c := range stopCases() {
			t.Run(c.unit, c.verify)
		}
		return
	}
	unitFiles := make(map[string]string)
	for _, c := range stopCases() {
		unitFiles[c.unit] = c.file
	}
	runBooted(t, unitFiles, "")
}

// systemd unloads a stopped unit with its last process, and forgets when it has stopped.
func TestSystemdStopSucceedsIfTheLastProcessEndsBetweenTwoQueries(t *testing.T) {
	const unit = "brief.service"
	if os.Getenv("LAB_BOOTED") == "" {
		cases := stopCases()
		runBooted(t, map[string]string{unit: cases[slices.IndexFunc(cases, func(c stopCase) bool { return c.unit == unit })].file}, "")
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	delayCalls(t, "GetAll", 1500*time.Millisecond)
	var host systemd.Bus
	if err := host.Start(ctx, unit); err != nil {
		t.Fatal(err)
	}
	if err := host.Stop(ctx, unit); err != nil {
		t.Error(err)
	}
}

// delayCalls delays the calls of one method on the system bus.
func delayCalls(t *testing.T, method string, delay time.Duration) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "bus")
	listener, err := net.Listen("unix", file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+file)
	forward := func(client net.Conn) {
		defer client.Close()
		bus, err := net.Dial("unix", "/run/dbus/system_bus_socket")
		if err != nil {
			return
		}
		defer bus.Close()
		go io.Copy(client, bus)
		for buffer := make([]byte, 4096); err == nil; {
			var n int
			if n, err = client.Read(buffer); bytes.Contains(buffer[:n], []byte(method)) {
				time.Sleep(delay)
			}
			bus.Write(buffer[:n])
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client)
		}
	}()
}

// runBooted runs the test in a system that has these units, once with each of the environments.
func runBooted(t *testing.T, unitFiles map[string]string, environments ...string) {
	t.Helper()
	runBootedFrom(t, "/", unitFiles, environments...)
}

// runBootedFrom is runBooted with another file system than that of this machine.
func runBootedFrom(t *testing.T, root string, unitFiles map[string]string, environments ...string) {
	t.Helper()
	files := map[string]string{
		"etc/systemd/system/lab.target": "[Unit]\nWants=dbus.socket\n",
		"usr/bin/lab.test":              testkit.Read(t, "/proc/self/exe"),
		"usr/lib/sysusers.d/vipd.conf":  testkit.Read(t, units+"sysusers.conf"),
	}
	for name, text := range unitFiles {
		files["etc/systemd/system/"+name] = text
	}
	system, err := newTestLab(t, Config{Hosts: 1}).Hosts[0].Boot(SystemConfig{Root: root, Unit: "lab.target", Files: files})
	if err != nil {
		t.Fatal(err)
	}
	if err := WaitFor(long, func() (bool, error) {
		r, err := system.Type(t.Context(), "systemctl is-active dbus.socket")
		return err == nil && r.Code == 0, nil
	}); err != nil {
		t.Fatalf("%v\n%s", err, system.Log())
	}
	for _, environment := range environments {
		if r, err := system.Type(t.Context(), environment+" LAB_BOOTED=1 lab.test -test.parallel 8 -test.run '^"+t.Name()+"$'"); err != nil || r.Code != 0 {
			t.Errorf("%s: %v\n%s%s", environment, err, r.Stdout, r.Stderr)
		}
	}
}

func (c stopCase) verify(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	shell := func(line string) {
		t.Helper()
		if out, err := exec.CommandContext(ctx, "sh", "-c", "unit="+c.unit+"; "+line).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	var host systemd.Bus
	if err := host.Start(ctx, c.unit); (err != nil) != (c.unit == "unstarted.service") {
		t.Fatalf("the start: %v", err)
	}
	shell(c.before)
	err := host.Stop(ctx, c.unit)
	if c.failure != "" {
		if again := host.Stop(ctx, c.unit); !strings.Contains(fmt.Sprint(err), c.failure) || !strings.Contains(fmt.Sprint(again), c.failure) {
			t.Fatalf("got %v, and then %v; want %q", err, again, c.failure)
		}
	}
	shell("systemctl daemon-reload") // systemd forgets how the commands have ended
	if again := host.Stop(ctx, c.unit); (err != nil) != (c.failure != "") || (again != nil) != (c.failure != "") {
		t.Fatalf("got %v, and after a reload %v", err, again)
	}
	if s, err := host.State(ctx, c.unit); err != nil || s.Remains.HasEnded() != c.ended {
		t.Errorf("the remains are %+v: %v", s.Remains, err)
	}
	switch {
	case c.ended:
		if err := host.ResetFailed(ctx, c.unit); err != nil {
			t.Error(err)
		}
	case c.remedy != "":
		shell(c.remedy)
	case err != nil:
		shell(strings.Split(hint.Of(err), "`")[1])
		time.Sleep(200 * time.Millisecond)
	}
	if err := host.Stop(ctx, c.unit); err != nil {
		t.Errorf("after the remedy: %v", err)
	}
}
