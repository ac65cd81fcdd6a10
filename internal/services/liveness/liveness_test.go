package liveness

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/services/sockets"
)

// listen serves each connection with serve. Without one it accepts none, like a stopped or a full server.
func listen(t *testing.T, serve func(net.Conn)) netip.AddrPort {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for serve != nil {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			serve(conn)
			_ = conn.Close()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

func TestIsFrozenNeedsStoppedProcesses(t *testing.T) {
	var (
		master  = process{parent: "1"}
		worker  = process{parent: "10"}
		stopped = process{parent: "10", stopped: true}
		silent  = listen(t, nil)
		answers = listen(t, func(conn net.Conn) { _, _ = io.WriteString(conn, "HTTP/1.1 400") })
		unused  = netip.MustParseAddrPort("127.0.0.1:1")
	)
	for name, c := range map[string]struct {
		all  processes
		at   netip.AddrPort
		want bool
	}{
		"a full server":                   {processes{"10": master, "11": worker}, silent, false},
		"no process is known":             {nil, silent, false},
		"all are stopped":                 {processes{"10": {stopped: true}, "11": stopped}, silent, true},
		"all are stopped, wrong port":     {processes{"10": {stopped: true}, "11": stopped}, unused, true},
		"the only worker is stopped":      {processes{"10": master, "11": stopped}, silent, true},
		"one of two workers is stopped":   {processes{"10": master, "11": stopped, "12": worker}, silent, false},
		"only the master is stopped":      {processes{"10": {stopped: true}, "11": worker}, silent, false},
		"a helper is stopped":             {processes{"10": master, "11": stopped}, answers, false},
		"a helper is stopped, wrong port": {processes{"10": master, "11": stopped}, unused, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			span := time.Minute // not used up, unless the server is frozen
			if c.want {
				span = 50 * time.Millisecond
			}
			if got := isFrozen(t.Context(), func() processes { return c.all }, c.at, span); got != c.want {
				t.Errorf("got %v", got)
			}
		})
	}
}

func TestIsFrozenSparesAThrottledProcess(t *testing.T) {
	var switches atomic.Uint64
	list := func() processes { return processes{"10": {stopped: true, switches: switches.Add(1)}} }
	if isFrozen(t.Context(), list, listen(t, nil), time.Millisecond) {
		t.Error("a process that runs between the looks counts as frozen")
	}
}

func TestIsFrozenSparesAProcessThatIsContinuedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		continued := time.Now().Add(Patience - time.Millisecond)
		list := func() processes { return processes{"10": {stopped: time.Now().Before(continued)}} }
		if isFrozen(t.Context(), list, netip.AddrPort{}, Patience) {
			t.Error("a brief stop counts as frozen")
		}
	})
}

func TestIsFrozenSparesAStoppedProcessIfTheWaitIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if isFrozen(ctx, func() processes { return processes{"10": {stopped: true}} }, netip.AddrPort{}, Patience) {
		t.Error("a process counts as frozen before the span has passed")
	}
}

func TestIsFrozenSparesAFullServerThatSends(t *testing.T) {
	at := listen(t, func(conn net.Conn) {
		for _, err := conn.Write([]byte{0}); err == nil; _, err = conn.Write([]byte{0}) {
			time.Sleep(time.Millisecond)
		}
	})
	download, err := new(net.Dialer).DialContext(t.Context(), "tcp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer download.Close()
	if _, err := io.ReadFull(download, make([]byte, 50)); err != nil {
		t.Fatal(err)
	}
	withHelper := processes{"10": {}, "11": {parent: "10", stopped: true}}
	if isFrozen(t.Context(), func() processes { return withHelper }, at, 50*time.Millisecond) {
		t.Error("a server that sends counts as frozen")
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
	if p := read("populated 1\nfrozen 0\n"); p.stopped || p.parent != strconv.Itoa(os.Getpid()) {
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
		var all []sockets.Listener
		for _, port := range c.ports {
			all = append(all, sockets.Listener{At: netip.AddrPortFrom(netip.IPv4Unspecified(), port)})
		}
		want, _ := netip.ParseAddrPort(c.want)
		got := Find(c.unit, all, netip.MustParseAddr("192.0.2.9"))
		if got != want || AddressIn([]string{c.unit, CheckName(c.unit, got)}, c.unit) != got {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
