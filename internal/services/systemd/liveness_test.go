package systemd

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/netstate"
)

func TestIsFrozenNeedsAllProcessesStopped(t *testing.T) {
	stopped := process{stopped: true}
	for name, c := range map[string]struct {
		all  processes
		want bool
	}{
		"a full server":       {processes{"10": {}, "11": {}}, false},
		"no process is known": {nil, false},
		"all are stopped":     {processes{"10": stopped, "11": stopped}, true},
		"one is stopped":      {processes{"10": {}, "11": stopped}, false},
	} {
		if got := isFrozen(t.Context(), func() processes { return c.all }, time.Millisecond); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestIsFrozenSparesAThrottledProcess(t *testing.T) {
	var switches atomic.Uint64
	list := func() processes { return processes{"10": {stopped: true, switches: switches.Add(1)}} }
	if isFrozen(t.Context(), list, time.Millisecond) {
		t.Error("a process that runs between the looks counts as frozen")
	}
}

func TestIsFrozenSparesAProcessThatIsContinuedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		continued := time.Now().Add(FrozenPatience - time.Millisecond)
		list := func() processes { return processes{"10": {stopped: time.Now().Before(continued)}} }
		if isFrozen(t.Context(), list, FrozenPatience) {
			t.Error("a brief stop counts as frozen")
		}
	})
}

func TestIsFrozenSparesAStoppedProcessIfTheWaitIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if isFrozen(ctx, func() processes { return processes{"10": {stopped: true}} }, FrozenPatience) {
		t.Error("a process counts as frozen before the span has passed")
	}
}

func TestProcessUnderADebuggerDoesNotCountAsStopped(t *testing.T) {
	runtime.LockOSThread() // the tracer is a thread
	defer runtime.UnlockOSThread()
	child := exec.CommandContext(t.Context(), "sleep", "60")
	child.SysProcAttr = &syscall.SysProcAttr{Ptrace: true}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = child.Wait() })
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(child.Process.Pid, &status, 0, nil); err != nil || !status.Stopped() {
		t.Fatalf("the child has the status %v: %v", status, err)
	}
	if p := readProcess(strconv.Itoa(child.Process.Pid)); p.stopped {
		t.Errorf("got %+v", p)
	}
}

func TestProcessesAreReadFromTheKernel(t *testing.T) {
	child := exec.CommandContext(t.Context(), "sleep", "60")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = child.Wait() })
	id := strconv.Itoa(child.Process.Pid)
	group := t.TempDir()
	read := func(events string) process {
		t.Helper()
		for name, text := range map[string]string{"cgroup.procs": id + "\n", "cgroup.events": events} {
			if err := os.WriteFile(group+"/"+name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		all := make(processes)
		if err := all.addTree(group); err != nil {
			t.Fatal(err)
		}
		return all[id]
	}
	if p := read("populated 1\nfrozen 0\n"); p.stopped {
		t.Errorf("a running child: %+v", p)
	}
	if p := read("populated 1\nfrozen 1\n"); !p.stopped {
		t.Errorf("in a frozen group: %+v", p)
	}
	if err := child.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if _, err := syscall.Wait4(child.Process.Pid, nil, syscall.WUNTRACED, nil); err != nil {
		t.Fatal(err)
	}
	if p := read(""); !p.stopped {
		t.Errorf("after SIGSTOP: %+v", p)
	}
}

func TestFindTakesAnotherPortOnlyOfAWebServer(t *testing.T) {
	for name, c := range map[string]struct {
		unit  string
		ports []uint16
		want  string
	}{
		"a web port first": {"haproxy.service", []uint16{25, 443}, "127.0.0.1:443"},
		"a web server":     {"nginx.service", []uint16{82, 81}, "127.0.0.1:81"},
		"an application":   {"shop.service", []uint16{8080}, "127.0.0.1:8080"},
		"a database":       {"etcd.service", []uint16{2379}, ""},
		"no port":          {"nginx.service", nil, ""},
	} {
		var all []netstate.Listener
		for _, port := range c.ports {
			all = append(all, netstate.Listener{At: netip.AddrPortFrom(netip.IPv4Unspecified(), port)})
		}
		want, _ := netip.ParseAddrPort(c.want)
		got := FindLiveness(c.unit, all, netip.MustParseAddr("192.0.2.9"))
		if got != want || AddressIn([]string{c.unit, LivenessCheckName(c.unit, got)}, c.unit) != got {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
