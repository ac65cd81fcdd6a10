//go:build integration

package lab

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestOnlySilenceWaitsForTheThreshold(t *testing.T) {
	results := map[rune]error{
		'+': nil,
		'.': &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded},
		'5': errors.New("status 503 Service Unavailable"),
		'r': &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)},
	}
	for _, test := range []struct {
		threshold     int
		probes, state string // for each probe: whether the host is well afterwards
	}{
		{1, "+.+5+r+", "w-w-w-w"},
		{2, "++.+..+.++", "wwwww-wwww"},
		{3, "+++..5+++r", "wwwww-www-"},
	} {
		var s health
		got := ""
		for _, probe := range test.probes {
			s = s.after(results[probe], BalancerConfig{Threshold: test.threshold})
			got += map[bool]string{true: "w", false: "-"}[s.well]
		}
		if got != test.state {
			t.Errorf("threshold %d, probes %s: %s, want %s", test.threshold, test.probes, got, test.state)
		}
	}
}

// backend is a host behind the balancer. On port 80 of the floating address it says its name over
// HTTP and over UDP. On port 81 it answers health probes.
type backend struct {
	*Host
	unhealthy atomic.Bool
	web       *http.Server
	pages     atomic.Int32 // how many pages it was asked for
}

func startBackends(t *testing.T, l *Lab) []*backend {
	t.Helper()
	var all []*backend
	for _, h := range l.Hosts {
		hold(t, h, "lo")
		b := &backend{Host: h}
		b.web = b.serve(t, l.Floating.String()+":80", func(w http.ResponseWriter, _ *http.Request) {
			b.pages.Add(1)
			fmt.Fprintln(w, h.Name)
		})
		b.serve(t, h.Address.String()+":81", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/" && b.unhealthy.Load() {
				http.Redirect(w, r, "/elsewhere", http.StatusFound)
			}
		})
		b.echo(t, l.Floating.String()+":80")
		all = append(all, b)
	}
	return all
}

func (b *backend) serve(t *testing.T, address string, handler http.HandlerFunc) *http.Server {
	t.Helper()
	var listener net.Listener
	err := b.ns.within(func() (err error) { listener, err = net.Listen("tcp", address); return err })
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return server
}

// echo answers each datagram with the name of the host.
func (b *backend) echo(t *testing.T, address string) {
	t.Helper()
	var conn net.PacketConn
	err := b.ns.within(func() (err error) { conn, err = net.ListenPacket("udp4", address); return err })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		for {
			_, from, err := conn.ReadFrom(make([]byte, 1))
			if err != nil {
				return
			}
			conn.WriteTo([]byte(b.Name), from)
		}
	}()
}

// flow is an open connection of the client to the floating address.
type flow struct {
	net.Conn
	in *bufio.Reader
}

// open connects the client; the error says that nobody answered.
func open(l *Lab, network string, within time.Duration) (*flow, error) {
	conn, err := l.Client.dialer(within, nil)(context.Background(), network, l.Floating.String()+":80")
	if err != nil {
		return nil, err
	}
	return &flow{conn, bufio.NewReader(conn)}, nil
}

// server returns the name of the host that answers on the flow, or why none does.
func (f *flow) server() string {
	if _, udp := f.LocalAddr().(*net.UDPAddr); !udp {
		page, err := ask(f, f.in, "")
		return page + textOf(err)
	}
	return f.says([]byte{1}, long)
}

// says sends a datagram, and returns the name of the host that answers, or why none does.
func (f *flow) says(datagram []byte, within time.Duration) string {
	var name [9]byte
	f.SetDeadline(time.Now().Add(within))
	if _, err := f.Write(datagram); err != nil {
		return err.Error()
	}
	n, err := f.Read(name[:])
	return string(name[:n]) + textOf(err)
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return cause(err).Error()
}

// servers opens 60 flows, and returns the names of the hosts that answered.
func servers(t *testing.T, l *Lab, network string) []string {
	t.Helper()
	var names []string
	for range 60 {
		f, err := open(l, network, long)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, f.server())
		f.Close()
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func TestTheBalancerTreatsFlowsAsAzuresDoes(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	backends := startBackends(t, l)
	// With the threshold a busy machine, whose hosts are silent for a moment, makes no host unhealthy.
	cfg := BalancerConfig{Port: 81, Interval: 50 * time.Millisecond, Threshold: 20}
	b := l.StartBalancer(cfg)
	become := func(well ...*Host) {
		t.Helper()
		for _, each := range backends {
			each.unhealthy.Store(!slices.Contains(well, each.Host))
		}
		if err := WaitFor(long, func() (bool, error) { return slices.Equal(b.Well(), well), nil }); err != nil {
			t.Fatalf("%v are healthy, want %v", b.Well(), well)
		}
	}
	same := func(what string, got, want any) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	opened := func(network string) *flow {
		t.Helper()
		f, err := open(l, network, long)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return f
	}

	become(l.Hosts...)
	same("TCP, all well", servers(t, l, "tcp4"), []string{"vm1", "vm2", "vm3"})
	same("UDP, all well", servers(t, l, "udp4"), []string{"vm1", "vm2", "vm3"})
	kept, datagrams := opened("tcp4"), opened("udp4")
	on := kept.server()
	entrances, err := b.Entrances(t.Context())
	if err != nil {
		t.Error(err)
	}
	same("entrance", entrances[kept.LocalAddr().(*net.TCPAddr).AddrPort()].Name, on)

	other := l.Others(l.Host(on))[0]
	become(other)
	same("TCP, one well", servers(t, l, "tcp4"), []string{other.Name})
	same("the established TCP flow", kept.server(), on)
	same("the UDP flow", datagrams.server(), other.Name)

	become()
	if f, err := open(l, "tcp4", short); err == nil {
		t.Errorf("%s answered a new flow, though no host is healthy", f.server())
	}
	same("the established TCP flow without a healthy host", kept.server(), on)
	same("the UDP flow without a healthy host", datagrams.says([]byte{1}, short), os.ErrDeadlineExceeded.Error())
	if err := b.Stop(); err != nil {
		t.Error(err)
	}

	cfg.AllProbedUp = true
	b = l.StartBalancer(cfg)
	if err := WaitFor(long, func() (bool, error) { _, err := open(l, "tcp4", short); return err == nil, nil }); err != nil {
		t.Fatal(err)
	}
	same("AllProbedUp", servers(t, l, "tcp4"), []string{"vm1", "vm2", "vm3"})
	if err := b.Stop(); err != nil {
		t.Error(err)
	}
}

func TestTheBalancerPassesNoICMP(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	backends := startBackends(t, l)
	b := l.StartBalancer(BalancerConfig{Port: 81, TCP: true, Interval: 50 * time.Millisecond, Threshold: 20})
	backends[0].unhealthy.Store(true) // a TCP probe does not ask for the page
	balances(t, b, l.Hosts[0])
	for address, want := range map[string]int{l.Floating.String(): 1, l.Hosts[0].Address.String(): 0} {
		r, err := l.Client.Exec(t.Context(), "ping", "-c1", fmt.Sprint("-W", waitLimit(want == 0).Seconds()), address)
		if err != nil || r.Code != want {
			t.Errorf("ping %s: exit code %d, %v; want %d\n%s", address, r.Code, err, want, strings.TrimSpace(r.Stdout+r.Stderr))
		}
	}
}

// Azure's load balancer passes no fragments. So a client whose system has heard that the way takes only
// smaller packets (ICMP "too big") can't send its large datagrams any more.
func TestTheBalancerPassesNoFragments(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	startBackends(t, l)
	balances(t, l.StartBalancer(BalancerConfig{Port: 81, Interval: 50 * time.Millisecond, Threshold: 20}), l.Hosts[0])
	for mtu, want := range map[int]string{1500: "vm1", 1450: os.ErrDeadlineExceeded.Error()} {
		if err := l.Client.IP(fmt.Sprintf("route replace %s/32 via %s mtu %d", l.Floating, balancerAddress, mtu)); err != nil {
			t.Fatal(err)
		}
		f, err := open(l, "udp4", long)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.says(make([]byte, 1472), waitLimit(want == "vm1")); got != want {
			t.Errorf("MTU %d, 1472 bytes: %s, want %s", mtu, got, want)
		}
		f.Close()
	}
}

func TestClientsWithPersistentConnectionsNoteHowLongTheyWereWithoutTheService(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	backends := startBackends(t, l)
	backends[1].unhealthy.Store(true)
	b := l.StartBalancer(BalancerConfig{Port: 81, Interval: 50 * time.Millisecond, Threshold: 20})
	balances(t, b, l.Hosts[0])
	r := l.StartPersistentLoad(1)
	breaks := func(hanging bool) Break {
		t.Helper()
		var found Break
		err := WaitFor(long, func() (bool, error) {
			for _, b := range r.Breaks() {
				if errors.Is(b.Err, os.ErrDeadlineExceeded) == hanging && b.Away > 0 {
					found = b
				}
			}
			return found.Away > 0, nil
		})
		if err != nil {
			t.Fatalf("no break, hanging %t: %v; breaks: %v", hanging, err, r.Breaks())
		}
		return found
	}

	// The second request shows that the first page has arrived.
	if err := WaitFor(long, func() (bool, error) { return backends[0].pages.Load() > 1, nil }); err != nil {
		t.Fatal(err)
	}
	if err := l.Hosts[0].Crash(); err != nil {
		t.Fatal(err)
	}
	backends[1].unhealthy.Store(false)
	if b := breaks(true); b.Away < answerWithin {
		t.Errorf("served again after %v, before the client could know that the host was dead", b.Away)
	}
	backends[1].web.SetKeepAlivesEnabled(false) // the server closes each connection after the next page
	breaks(false)
}
