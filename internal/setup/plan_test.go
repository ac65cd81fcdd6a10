package setup

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip/route"
)

// network builds a network from "INTERFACE PREFIX" for an address, with "secondary" if it is one, and
// "INTERFACE via GATEWAY" for a default route.
func network(lines ...string) (n route.Network) {
	for _, line := range lines {
		words := strings.Fields(line)
		if words[1] == "via" {
			n.Paths = append(n.Paths, route.Path{To: netip.MustParsePrefix("0.0.0.0/0"), Interface: words[0], Gateway: netip.MustParseAddr(words[2])})
			continue
		}
		a := route.Address{Prefix: netip.MustParsePrefix(words[1]), Interface: words[0], Primary: len(words) == 2}
		path := route.Path{To: a.Prefix.Masked(), Interface: a.Interface}
		if a.Prefix.Addr().Is4() {
			path.Source = a.Prefix.Addr()
		}
		if n.Addresses = append(n.Addresses, a); a.Primary || a.Prefix.Addr().Is6() {
			n.Paths = append(n.Paths, path)
		}
	}
	return n
}

func vips(all ...string) Request { return Request{VIPs: all} }

func TestDerive(t *testing.T) {
	var (
		one   = network("eth0 10.11.12.4/24", "eth0 10.11.12.9/24 secondary", "docker0 172.17.0.1/16", "eth0 via 10.11.12.1")
		two   = network("eth0 10.11.12.4/24", "eth1 10.11.12.14/24", "eth2 10.0.0.4/24", "eth0 via 10.11.12.1", "eth2 via 10.0.0.1")
		dual  = network("eth0 10.11.12.4/24", "eth0 fd00::4/64", "eth0 fd00::abcd/64 temporary", "eth0 fe80::4/64 link")
		twice = network("eth0 fd00::4/64", "eth0 fd00::5/64")
	)
	tests := []struct {
		name    string
		network route.Network
		request Request
		peer    string
		want    string // the plan
		refusal diag.Code
	}{
		{name: "one subnet", network: one, request: vips("10.11.12.20"), want: "node 10.11.12.4:7600, VIP 10.11.12.20 on eth0"},
		{
			name: "a prefix", network: one, request: vips("10.11.12.20/24", "10.11.12.21"),
			want: "node 10.11.12.4:7600, VIP 10.11.12.20/24 on eth0, VIP 10.11.12.21 on eth0",
		},
		{name: "too wide a prefix", network: one, request: vips("10.11.12.20/8"), refusal: diag.CodeSetupBadFlag},
		{name: "broadcast", network: one, request: vips("10.11.12.255"), refusal: diag.CodeSetupBadFlag},
		{name: "a name", network: one, request: vips("web"), refusal: diag.CodeSetupBadFlag},
		{name: "own address", network: one, request: vips("10.11.12.9"), refusal: diag.CodeSetupVIPNotFloating},
		{name: "the peer's address", network: one, request: vips("10.11.12.5"), peer: "10.11.12.5:7600", refusal: diag.CodeSetupVIPNotFloating},
		{name: "itself as the peer", network: one, request: vips("10.11.12.20"), peer: "10.11.12.4:7600", refusal: diag.CodeSetupBadFlag},
		{name: "behind a router", network: one, request: vips("42.159.241.126"), refusal: diag.CodeSetupVIPOffLink},
		{
			name: "routed", network: one, request: Request{VIPs: []string{"42.159.241.126"}, Interface: "eth0"},
			want: "node 10.11.12.4:7600, VIP 42.159.241.126 on eth0",
		},
		{name: "no such interface", network: one, request: Request{VIPs: []string{"10.11.12.20"}, Interface: "eth9"}, refusal: diag.CodeSetupAddressAmbiguous},
		{
			name: "load balancer", network: one, request: Request{VIPs: []string{"42.159.241.126"}, LoadBalancer: true},
			want: "node 10.11.12.4:7600, VIP 42.159.241.126 on lo, relay, HTTP probe on port 761",
		},
		{
			name: "load balancer without a route", network: dual,
			request: Request{VIPs: []string{"42.159.241.126"}, LoadBalancer: true},
			want:    "node 10.11.12.4:7600, VIP 42.159.241.126 on lo, relay, HTTP probe on port 761",
		},
		{
			name: "load balancer, two default routes", network: two,
			request: Request{VIPs: []string{"42.159.241.126"}, LoadBalancer: true}, refusal: diag.CodeSetupAddressAmbiguous,
		},
		{name: "two interfaces in the subnet", network: two, request: vips("10.11.12.20"), refusal: diag.CodeSetupInterfaceAmbiguous},
		{
			name: "one of them", network: two, request: Request{VIPs: []string{"10.11.12.20"}, Interface: "eth1"},
			want: "node 10.11.12.14:7600, VIP 10.11.12.20 on eth1",
		},
		{name: "VIPs in two subnets", network: one, request: vips("10.11.12.20", "172.17.0.20"), refusal: diag.CodeSetupAddressAmbiguous},
		{
			name: "the peer decides", network: one, request: vips("10.11.12.20", "172.17.0.20"), peer: "172.17.0.2:7601",
			want: "node 172.17.0.1:7601, VIP 10.11.12.20 on eth0, VIP 172.17.0.20 on docker0",
		},
		{name: "a peer behind a router", network: one, request: vips("10.11.12.20"), peer: "10.9.9.9:7600", want: "node 10.11.12.4:7600, VIP 10.11.12.20 on eth0"},
		{name: "no route to the peer", network: dual, request: vips("10.11.12.20"), peer: "10.9.9.9:7600", refusal: diag.CodeSetupPeerUnreachable},
		{name: "a port", network: one, request: Request{VIPs: []string{"10.11.12.20"}, Address: ":7601"}, want: "node 10.11.12.4:7601, VIP 10.11.12.20 on eth0"},
		{name: "another host's address", network: one, request: Request{VIPs: []string{"10.11.12.20"}, Address: "10.11.12.5"}, refusal: diag.CodeSetupBadFlag},
		{name: "IPv6", network: dual, request: vips("fd00::20"), want: "node [fd00::4]:7600, VIP fd00::20 on eth0"},
		{
			name: "dual stack", network: dual, request: vips("fd00::20/64", "10.11.12.20"),
			want: "node 10.11.12.4:7600, VIP fd00::20/64 on eth0, VIP 10.11.12.20 on eth0",
		},
		{name: "link-local", network: dual, request: vips("fe80::1"), want: "node [fd00::4]:7600, VIP fe80::1 on eth0"},
		{name: "two IPv6 addresses", network: twice, request: vips("fd00::20"), refusal: diag.CodeSetupAddressAmbiguous},
		{name: "one of those", network: twice, request: Request{VIPs: []string{"fd00::20"}, Address: "fd00::5"}, want: "node [fd00::5]:7600, VIP fd00::20 on eth0"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			peer, _ := netip.ParseAddrPort(test.peer)
			p, err := derive(test.request, peer, test.network)
			if d, _ := diag.Of(err); d.Code != test.refusal || err == nil && p.String() != test.want {
				t.Fatalf("got %v, %v; want %q, %q", p, err, test.want, test.refusal)
			}
			if err == nil {
				checkText(t, p)
			}
		})
	}
}

// checkText requires that the daemon reads the plan from its text.
func checkText(t *testing.T, p plan) {
	t.Helper()
	p.services = []string{"postgresql@15-main.service", `mnt-my\x2ddisk.mount`}
	text := p.text("--vip")
	cfg, err := config.Vet("-", strings.NewReader(text))
	if err != nil {
		t.Fatalf("%s%v", text, err)
	}
	if cfg.NamesIP() {
		t.Errorf("the file fits only this host:\n%s", text)
	}
	cfg.CompleteAddress(netip.AddrPortFrom(p.node.Addr(), peerPort))
	read := plan{
		node:         cfg.Node.Address,
		loadBalancer: cfg.VIP.Relay != nil && !cfg.VIP.Announce && cfg.Probe.Listen == netip.AddrPortFrom(p.node.Addr(), probePort),
	}
	for _, a := range cfg.VIP.Addresses {
		read.vips = append(read.vips, vip{a.Prefix, a.Interface})
	}
	for _, s := range cfg.Services {
		read.services = append(read.services, s.Unit)
	}
	if again := read.text("--vip"); again != text {
		t.Errorf("the daemon reads\n%sas\n%s", text, again)
	}
}

func TestSetupWritesAWitnessHostOrAStore(t *testing.T) {
	full := Request{VIPs: []string{"10.11.12.20"}, Services: []string{"nginx.service"}, Store: "s3://votes?region=eu", Detect: 2 * time.Second}
	for _, witness := range []bool{false, true} {
		for _, hasKey := range []bool{false, true} {
			m, r := newMachine(t), full
			m.Peer, r.Witness = netip.MustParseAddrPort("10.11.12.5:7600"), witness
			if hasKey {
				if err := os.WriteFile(filepath.Join(filepath.Dir(m.File), "witness.key"), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			m.setUp(t, r)
			c, err := config.Vet(m.File, nil)
			if err != nil {
				t.Fatal(err)
			}
			holds := !witness
			if c.Node.Witness != witness || c.Detect != r.Detect || (c.Witness.URL == r.Store) != holds || (c.Witness.CredentialsFile != "") != (holds && hasKey) ||
				m.units["nginx.service"].enabled() != witness || !strings.HasSuffix(FlagsOf(m.File), " --detect 2s") {
				t.Errorf("witness %v, key %v: %+v", witness, hasKey, c)
			}
		}
	}
}

func TestFlagsTakeTheDetectOfTheCluster(t *testing.T) {
	if got := WithDetect(Request{VIPs: []string{"10.11.12.20"}, Detect: time.Second}.Flags(), 2*time.Second); got != "--vip 10.11.12.20 --detect 2s" {
		t.Errorf("got %s", got)
	}
}

func TestSetupWritesTheModeOfAPair(t *testing.T) {
	m := newMachine(t)
	if _, err := Run(t.Context(), Request{VIPs: []string{"10.11.12.20"}, Pair: pair.Available, Detect: time.Second}, m.Host); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(m.File)
	if err != nil {
		t.Fatal(err)
	}
	if flags := FlagsOf(m.File); c.Witness.URL != "pair://available" || flags != "--vip 10.11.12.20 --pair available --detect 1s" {
		t.Errorf("witness.url is %q, and the flags are %q", c.Witness.URL, flags)
	}
}
