package ports

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/restart"
)

// occupy listens on a loopback address of its own, so that no other test takes the port after its release.
func occupy(t *testing.T) (netip.AddrPort, *net.TCPListener) {
	t.Helper()
	pid := os.Getpid()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, byte(128|pid>>16), byte(pid>>8), byte(pid))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return netip.MustParseAddrPort(l.Addr().String()), l
}

// freePorts returns different addresses on which nothing listens.
func freePorts(t *testing.T, n int) (free []netip.AddrPort) {
	t.Helper()
	for range n {
		at, l := occupy(t)
		defer l.Close()
		free = append(free, at)
	}
	return free
}

func listening(probe, admin netip.AddrPort) *config.Config {
	return &config.Config{Probe: config.Probe{Listen: probe}, Admin: config.Admin{Listen: admin}}
}

// open opens the ports of a standby. Without admin they are those of a named group.
func open(t *testing.T, settings *config.Config, admin bool, process *restart.Process) *Ports {
	c := Config{Process: process, Role: func(context.Context) control.Role { return control.RoleStandby }, Log: zap.NewNop()}
	if admin {
		c.Admin = &control.Admin{Page: http.NotFoundHandler()}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // the ports outlive a session
	p := Open(ctx, settings, c)
	t.Cleanup(p.Close)
	return p
}

// serves names what answers on an address: probe, admin, or nothing.
func serves(t *testing.T, at netip.AddrPort) string {
	t.Helper()
	conn, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(at))
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "nothing"
	} else if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = io.WriteString(conn, "GET /healthz HTTP/1.0\r\n\r\n")
	switch answer, _ := io.ReadAll(conn); {
	case strings.Contains(string(answer), string(control.RoleStandby)):
		return "probe"
	case strings.Contains(string(answer), "200 OK"):
		return "admin"
	default:
		return string(answer)
	}
}

func wantServed(t *testing.T, at []netip.AddrPort, want string) {
	t.Helper()
	var got []string
	for _, one := range at {
		got = append(got, serves(t, one))
	}
	if !slices.Equal(got, strings.Fields(want)) {
		t.Fatalf("the ports serve %q, want %s", got, want)
	}
}

func TestPortsAreClosedByClose(t *testing.T) {
	for admin, want := range map[bool]string{true: "probe admin", false: "probe nothing"} {
		at := freePorts(t, 2)
		p := open(t, listening(at[0], at[1]), admin, nil)
		wantServed(t, at, want)
		if l := p.Listeners(); len(l) != 2-strings.Count(want, "nothing") || l[0].Address != at[0] {
			t.Errorf("the listeners are %v", l)
		}
		p.Close()
		if wantServed(t, at, "nothing nothing"); len(p.Listeners()) > 0 {
			t.Error("a closed port is listed")
		}
	}
}

func TestReopenClosesTheOldPorts(t *testing.T) {
	at := freePorts(t, 4)
	p := open(t, listening(at[0], at[1]), true, nil)
	admin := p.Listeners()[1]
	if checks, err := p.Reopen(t.Context(), listening(at[2], at[1])); err != nil || len(checks) != 1 || p.Listeners()[1] != admin {
		t.Fatalf("%v, the checks %v, or the unchanged port was reopened", err, checks)
	}
	wantServed(t, at, "nothing admin probe nothing")
	if checks, err := p.Reopen(t.Context(), listening(netip.AddrPort{}, at[3])); err != nil || len(checks) != 0 || len(p.Listeners()) != 1 {
		t.Fatalf("%v, the checks %v and the listeners %v", err, checks, p.Listeners())
	}
	wantServed(t, at, "nothing nothing nothing admin")
}

func TestReopenChangesNothingIfAPortIsInUse(t *testing.T) {
	taken, _ := occupy(t)
	at := freePorts(t, 3)
	p := open(t, listening(at[0], at[1]), true, nil)
	for key, next := range map[string]*config.Config{"probe.listen": listening(taken, at[2]), "admin.listen": listening(at[2], taken)} {
		if _, err := p.Reopen(t.Context(), next); !errors.Is(err, syscall.EADDRINUSE) || !strings.HasPrefix(err.Error(), key) {
			t.Errorf("%s: got %v", key, err)
		}
		wantServed(t, at, "probe admin nothing")
	}
}

func TestReopenOfANamedGroupLeavesTheAdminPortAlone(t *testing.T) {
	at := freePorts(t, 2)
	if _, err := open(t, new(config.Config), false, nil).Reopen(t.Context(), listening(at[0], at[1])); err != nil {
		t.Fatal(err)
	}
	wantServed(t, at, "probe nothing")
}

func TestProbePortInUseFailsItsCheck(t *testing.T) {
	taken, _ := occupy(t)
	for at, want := range map[netip.AddrPort]error{taken: syscall.EADDRINUSE, freePorts(t, 1)[0]: nil} {
		c := open(t, listening(at, netip.AddrPort{}), false, nil).Checks()[0]
		if err := c.Probe.(health.Own).Try(t.Context()); !errors.Is(err, want) || c.Name != ProbeCheck || c.Interval <= 0 || c.Timeout <= 0 {
			t.Errorf("the check %+v says %v, want %v", c, err, want)
		}
	}
}

// inherit returns a process to which its predecessor has passed the listeners, and closes them.
func inherit(t *testing.T, listeners ...*net.TCPListener) *restart.Process {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	files := make(map[string]int)
	for _, l := range listeners {
		f, err := l.File()
		must(err)
		files[ListenerName(netip.MustParseAddrPort(l.Addr().String()))], err = unix.Dup(int(f.Fd()))
		must(errors.Join(err, f.Close(), l.Close()))
	}
	text, err := json.Marshal(struct {
		PID    int            `json:"pid"`
		Format int            `json:"format"`
		Files  map[string]int `json:"files"`
	}{os.Getpid(), restart.Format, files})
	must(err)
	fd, err := unix.MemfdCreate("record", unix.MFD_ALLOW_SEALING)
	must(err)
	_, err = unix.Write(fd, text)
	must(err)
	_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_GROW)
	must(err)
	t.Setenv("VIPD_RESTART_FD", strconv.Itoa(fd))
	p, err := restart.Receive()
	must(err)
	return p
}

func TestInheritedPortsAreServedAndClosed(t *testing.T) {
	probe, first := occupy(t)
	admin, second := occupy(t)
	p := open(t, listening(probe, admin), true, inherit(t, first, second))
	if len(p.Listeners()) != 2 {
		t.Fatalf("the listeners are %v", p.Listeners())
	}
	p.Ready()
	for _, e := range []*endpoint{p.probe, p.admin} {
		select {
		case <-e.opened:
		default:
			t.Fatalf("%s waits on", e.at.Listen)
		}
	}
	wantServed(t, []netip.AddrPort{probe, admin}, "probe admin")
	p.Close()
	wantServed(t, []netip.AddrPort{probe, admin}, "nothing nothing")
}

func TestTryClosesThePortsThatItHasTried(t *testing.T) {
	at := freePorts(t, 2)
	if err := Try(t.Context(), new(config.Config), listening(at[0], at[1])); err != nil {
		t.Error(err)
	}
	wantServed(t, at, "nothing nothing")
	taken, _ := occupy(t)
	if err := Try(t.Context(), new(config.Config), listening(at[0], taken)); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("an admin port in use: %v", err)
	}
	if err := Try(t.Context(), listening(at[0], at[1]), new(config.Config)); err != nil {
		t.Errorf("no ports: %v", err)
	}
}

func TestTheProbePortOfANewGroupMustBeFree(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	probe := config.Probe{Listen: netip.MustParseAddrPort(listener.Addr().String())}
	next := &config.Config{Groups: []*config.Config{{Group: "web", Probe: probe}}}
	if Try(t.Context(), new(config.Config), next) == nil {
		t.Error("a port of another program is accepted")
	}
	if err := Try(t.Context(), &config.Config{Probe: probe}, next); err != nil {
		t.Errorf("a port of this daemon is refused: %v", err)
	}
}
