//go:build integration

package lab

import (
	"bufio"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// newTestLab makes a lab that ends with the test.
//
// Tests with a lab mostly wait, so they call t.Parallel. Those that must run alone do not: they load
// or block the whole machine, leave a dead lab that any new lab would sweep up, or open files of a
// disk that this process serves, which every program that it starts would have to close.
func newTestLab(t *testing.T, cfg Config) *Lab {
	t.Helper()
	l, err := New(cfg)
	if err != nil {
		t.Fatalf("make a lab: %v", err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Errorf("close the lab: %v", err)
		}
	})
	return l
}

var (
	builds string // a directory for the tests of this package
	built  = sync.OnceValues(func() (string, error) { return BuildVipd(context.Background(), builds) })
)

// vipdOf returns the path of a vipd that was built for all tests.
func vipdOf(t *testing.T) string {
	t.Helper()
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// sleeper is a service that ignores SIGTERM.
var sleeper = Service{Name: "sleeper", Start: []string{"/bin/sh", "-c", "trap '' TERM INT HUP; sleep 1000 & wait; wait"}, Restart: true}

func TestCloseLeavesNothing(t *testing.T) {
	t.Parallel()
	l, err := New(Config{Hosts: 2})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Hosts[1].StartService(sleeper); err != nil {
		t.Error(err)
	}
	if _, err := l.StartProber(); err != nil {
		t.Error(err)
	}
	l.StartBalancer(BalancerConfig{})
	l.StartPoller(time.Millisecond)
	if len(traces(l.prefix)) == 0 {
		t.Error("the test would not see a trace")
	}
	for range 2 {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
	if left := traces(l.prefix); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestMain lets the test binary run as a process that makes a lab and then waits to be killed. In
// the lab a program waits for a hanging disk. The program has the connection of the disk open, as
// if a library had leaked the connection. So the disk outlives the process that served it, and the
// program can be killed only after the connection was aborted. The program is also in a control group
// of its own.
func TestMain(m *testing.M) {
	if os.Getenv("LAB_TO_BE_KILLED") == "" {
		os.Exit(runTests(m))
	}
	l, err := New(Config{Hosts: 1})
	if err != nil {
		panic(err)
	}
	disk, err := l.Hosts[0].InstallDisk("data", 8)
	if err != nil {
		panic(err)
	}
	disk.Hang()
	if err := bequeath("/dev/fuse"); err != nil {
		panic(err)
	}
	group, err := l.NewCgroup("writer")
	if err != nil {
		panic(err)
	}
	writer := sleeper
	writer.Start = append(group.Launcher(), "/bin/sh", "-c", "trap '' TERM INT HUP; echo x >data/file; sleep 1000")
	d, err := l.Hosts[0].StartService(writer)
	if err != nil {
		panic(err)
	}
	writes := func() (bool, error) {
		call, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", d.PID()))
		return strings.HasPrefix(string(call), fmt.Sprintf("%d ", unix.SYS_WRITE)), err
	}
	if err := WaitFor(long, writes); err != nil {
		panic(err)
	}
	os.Stdout.WriteString(l.prefix + " " + strconv.Itoa(d.PID()) + " " + strconv.Itoa(l.reaper.cmd.Process.Pid) + "\n")
	select {}
}

func runTests(m *testing.M) int {
	var err error
	if builds, err = os.MkdirTemp("", "vipd-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(builds)
	return m.Run()
}

// bequeath lets programs that start from now on inherit the open file with this name.
func bequeath(name string) error {
	open, err := os.ReadDir("/proc/self/fd")
	for _, entry := range open {
		if to, _ := os.Readlink("/proc/self/fd/" + entry.Name()); to == name {
			fd, _ := strconv.Atoi(entry.Name())
			_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0)
		}
	}
	return err
}

// doomed starts such a process. It returns the process, the name of its lab, its service and its
// reaper.
func doomed(t *testing.T) (cmd *exec.Cmd, prefix string, service, reaper int) {
	t.Helper()
	// A background job of a shell ignores SIGINT. The child would inherit that, but not a handler.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, unix.SIGINT)
	defer signal.Stop(interrupts)
	cmd = exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), "LAB_TO_BE_KILLED=1")
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // the process is dead unless the test failed
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(line)
	service, _ = strconv.Atoi(fields[1])
	reaper, _ = strconv.Atoi(fields[2])
	return cmd, fields[0], service, reaper
}

// controlGroups lists the control groups that a lab has made.
func controlGroups(prefix string) (found []string) {
	_ = filepath.WalkDir(unified, func(path string, _ fs.DirEntry, _ error) error { // other groups come and go
		if strings.HasPrefix(filepath.Base(path), prefix) {
			found = append(found, path)
		}
		return nil
	})
	return found
}

func TestDeathOfTheProcessLeavesNothing(t *testing.T) {
	for _, sig := range []unix.Signal{unix.SIGKILL, unix.SIGINT, unix.SIGTERM} {
		t.Run(unix.SignalName(sig), func(t *testing.T) {
			cmd, prefix, service, _ := doomed(t)
			if len(controlGroups(prefix)) == 0 {
				t.Error("the test would not see a control group")
			}
			if err := cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			_ = cmd.Wait() // the error only says that the process was killed
			err := WaitFor(long, func() (bool, error) { return len(traces(prefix)) == 0 && !alive(service), nil })
			if err != nil {
				t.Errorf("left: %v, service alive: %v", traces(prefix), alive(service))
			}
			if left := controlGroups(prefix); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

func TestTheNextLabSweepsUpAfterADeadReaper(t *testing.T) {
	cmd, prefix, _, reaper := doomed(t)
	if err := unix.Kill(reaper, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	newTestLab(t, Config{Hosts: 1})
	if len(traces(prefix)) == 0 {
		t.Error("the lab of a living process was swept up")
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	newTestLab(t, Config{Hosts: 1})
	if left := traces(prefix); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestRebootForgetsAllButTheDisk(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	vm1 := l.Hosts[0]
	hold(t, vm1, "eth0")
	p := startProber(t, l)
	settled(t, p, vm1)
	d, err := vm1.StartService(sleeper)
	if err != nil {
		t.Fatal(err)
	}
	file, err := vm1.WriteFile("kept", "", 0o644)
	if err != nil {
		t.Fatal(err)
	}
	before := d.PID()
	if err := vm1.Reboot(); err != nil {
		t.Fatal(err)
	}
	rebooted := p.Now()
	if after := d.PID(); alive(before) || !alive(after) {
		t.Errorf("service: process %d before, alive %v; %d after, alive %v", before, alive(before), after, alive(after))
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	if !hears(t, vm1, l.Hosts[1], long) {
		t.Error("the host is not back on the network")
	}
	var after Timeline
	probed := func() (bool, error) { after = p.Timeline(rebooted); return len(after.Ticks)-after.Missed() >= 20, nil }
	if err := WaitFor(long, probed); err != nil || after.First(vm1.Name) >= 0 {
		t.Errorf("who answers after the reboot: %s, %v; want nobody", after.Summary(), err)
	}
}

func TestServiceIsLookedAfterAsSystemdWould(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	d, err := h.StartService(Service{
		Name: "daemon", Restart: true, RestartDelay: time.Millisecond,
		Start: []string{"/bin/sh", "-c", "echo up; sleep 1000"},
	})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(log string) {
		t.Helper()
		err := WaitFor(long, func() (bool, error) { return strings.Join(strings.Fields(d.Log()), " ") == log, nil })
		if err != nil {
			t.Fatalf("log %q, want %q", d.Log(), log)
		}
	}
	expect("up")
	if err := d.Signal(unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	expect("up up")
	if err := d.Stop(); err != nil {
		t.Fatal(err)
	}
	expect("up up")
	if err := d.Restart(); err != nil {
		t.Fatal(err)
	}
	expect("up up up")
	if got := filepath.Dir(d.LogFile()); got != h.Dir {
		t.Errorf("log in %s, want %s", got, h.Dir)
	}
}
