//go:build integration

package lab

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
)

// vipsOfBothFamilies are outside the hosts' subnets.
func vipsOfBothFamilies() []string { return []string{"198.51.100.126", "2001:db8:1::126"} }

// startWith starts a daemon whose file has these lines, and waits until it answers.
func startWith(t *testing.T, h *Host, lines string) {
	t.Helper()
	text := fmt.Sprintf("node: {name: %s, address: %s}\ndata_dir: %[3]s/vipd\nsocket: %[3]s/vipd.sock\n%s\n", h.Name, h.Address, h.Dir, lines)
	if _, err := h.serve(VipdConfig{Binary: vipdOf(t)}, text); err != nil {
		t.Fatal(err)
	}
}

// initOn runs `vipd init`.
func initOn(t *testing.T, h *Host, flags ...string) Result {
	t.Helper()
	r, err := h.Vipd(t.Context(), append([]string{"init"}, flags...)...)
	if err != nil {
		t.Error(err)
	}
	return r
}

func TestOfSeveralInitsAtOnceOneSucceeds(t *testing.T) {
	t.Parallel()
	for _, ip := range vipsOfBothFamilies() {
		for _, place := range []string{"interface: eth0", "interface: lo, announce: false"} {
			t.Run(ip+", "+place, func(t *testing.T) {
				l := newTestLab(t, Config{})
				for _, h := range l.Hosts {
					startWith(t, h, fmt.Sprintf("vip: {%s, addresses: [%q]}", place, ip))
				}
				results := make([]Result, len(l.Hosts))
				var running sync.WaitGroup
				for i, h := range l.Hosts {
					running.Go(func() { results[i] = initOn(t, h) })
				}
				running.Wait()
				created := slices.DeleteFunc(slices.Clone(results), func(r Result) bool { return r.Code != 0 })
				if len(created) != 1 {
					t.Fatalf("%d clusters were created: %+v", len(created), results)
				}
				refused := l.Hosts[slices.IndexFunc(results, func(r Result) bool { return r.Code != 0 })]
				join := strings.Fields(created[0].Stdout)[1:5] // join PEER --token TOKEN
				if _, err := refused.orders(t.Context(), join...); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

func TestInitIsRefusedBeforeTheFirstClusterHolds(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	const unhealthy = "checks: [{name: web, tcp: 81}]\nvip: {interface: eth0, addresses: [%s]}"
	startWith(t, l.Hosts[0], fmt.Sprintf(unhealthy, "10.11.12.20"))
	startWith(t, l.Hosts[1], fmt.Sprintf(unhealthy, "10.11.12.20"))
	startWith(t, l.Hosts[2], fmt.Sprintf(unhealthy, "10.11.12.21"))
	if r := initOn(t, l.Hosts[1]); r.Code != 0 {
		t.Fatalf("the first: %+v", r)
	}
	if r := initOn(t, l.Hosts[0]); r.Code != 1 || !strings.Contains(r.Stderr, hexMAC(l.Hosts[1].MAC())) {
		t.Errorf("the second: %+v", r)
	}
	if r := initOn(t, l.Hosts[2]); r.Code != 0 {
		t.Errorf("for another VIP: %+v", r)
	}
}

func TestInitIsRefusedForARoutedVIPThatIsServed(t *testing.T) {
	t.Parallel()
	for _, ip := range vipsOfBothFamilies() {
		t.Run(ip, func(t *testing.T) {
			l := newTestLab(t, Config{})
			server, second, other := l.Hosts[0], l.Hosts[1], l.Hosts[2]
			vip := netip.MustParseAddr(ip)
			gateway := server.Address.String()
			if vip.Is6() {
				gateway = "2001:db8::1"
			}
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			for i, h := range l.Hosts {
				_, err := h.Run(t.Context(), "sysctl", "-w", "net.ipv6.conf.all.disable_ipv6=0")
				must(err)
				must(h.IP(fmt.Sprintf("addr add 2001:db8::%d/64 dev eth0 nodad", i+1)))
			}
			must(server.IP("addr add " + ip + " dev lo"))
			must(server.Within(func() error {
				listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(vip, 8080)))
				if err == nil {
					t.Cleanup(func() { _ = listener.Close() })
				}
				return err
			}))
			for h, port := range map[*Host]int{second: 8080, other: 5432} {
				must(h.IP("route add " + ip + " via " + gateway))
				startWith(t, h, fmt.Sprintf("vip: {interface: lo, addresses: [%q], announce: false}\nchecks: [{name: app, tcp: %d}]", ip, port))
			}
			if r := initOn(t, second); r.Code != 1 || !strings.Contains(r.Stderr, "is in use") {
				t.Errorf("at the port that is served: %+v", r)
			}
			if r := initOn(t, other); r.Code != 0 {
				t.Errorf("at another port of the load balancer: %+v", r)
			}
			if r := initOn(t, second, "--force"); r.Code != 0 {
				t.Errorf("with --force: %+v", r)
			}
		})
	}
}

func TestTheFirstTokenAdmitsOnlyTheHostsThatAreMissing(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		lines, want string
		flags       []string
	}{
		"three hosts":        {want: "and 2 hosts)"},
		"a pair by the flag": {flags: []string{"--pair", "confirm"}, want: "and 1 host)"},
		"a pair by the file": {lines: "witness: {url: 'pair://confirm'}", want: "and 1 host)"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTestLab(t, Config{Hosts: 1}).Hosts[0]
			startWith(t, h, "vip: {interface: eth0, addresses: [10.11.12.20]}\n"+test.lines)
			if r := initOn(t, h, test.flags...); r.Code != 0 || !strings.Contains(r.Stderr, test.want) {
				t.Errorf("%+v, want %q", r, test.want)
			}
		})
	}
}
