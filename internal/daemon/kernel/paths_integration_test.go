//go:build integration

package kernel

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// stations are the neighbours of the host in [newWires], by the last byte of their hardware address.
var stations = []string{
	"10.0.5.1 dev eth0 nud reachable", // the host's own gateway, which is in use
	"10.0.5.2 dev eth0 nud stale",
	"10.0.5.7 dev eth0",
	"10.0.6.7 dev eth0",
	"10.1.0.7 dev eth0",
	"192.0.2.1 dev eth1 nud stale", // the gateway of the VIP, which has been quiet
	"192.0.2.2 dev eth1",
	"2001:db8:5::1 dev eth0 nud reachable router",
	"2001:db8:5::7 dev eth0",
	"2001:db8:2::1 dev eth1 nud stale router",
}

// wires sees the packets that leave the test's host.
type wires struct {
	t      *testing.T
	socket int
}

func ip(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		testkit.IP(t, strings.Fields(command)...)
	}
}

// newWires gives the test a host with its own networks and default routes on eth0, and no address on eth1.
func newWires(t *testing.T) wires {
	testkit.OwnNetwork(t)
	for _, name := range []string{"eth0", "eth1"} {
		ip(t, "link add "+name+" type veth peer name far-"+name, "link set far-"+name+" up", "link set "+name+" up")
		testkit.Eventually(t, "carrier", func() bool {
			link, err := net.InterfaceByName(name)
			return err == nil && link.Flags&net.FlagRunning != 0
		})
	}
	ip(t, "address add 10.0.5.4/16 dev eth0", "address add 2001:db8:5::4/64 dev eth0 nodad",
		"route add default via 10.0.5.1", "route add default via 2001:db8:5::1")
	for i, station := range stations {
		ip(t, fmt.Sprintf("neigh add %s lladdr 02:00:00:00:00:%02x", station, i))
	}
	allProtocols := int(binary.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL}))
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, allProtocols)
	must(t, err)
	t.Cleanup(func() { unix.Close(socket) })
	must(t, unix.SetsockoptTimeval(socket, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 5}))
	return wires{t, socket}
}

// path sends a datagram, written "DESTINATION" or "DESTINATION from SOURCE". It returns "SOURCE via NEIGHBOUR" as
// seen on the wire, or why the kernel has refused it.
func (w wires) path(packet string) string {
	w.t.Helper()
	to, from, _ := strings.Cut(packet, " from ")
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, &net.UDPAddr{IP: net.ParseIP(to), Port: 9})
	if refusal, ok := errors.AsType[unix.Errno](err); ok {
		return refusal.Error()
	}
	must(w.t, err)
	defer conn.Close()
	mark := []byte(time.Now().String())
	_, err = conn.Write(mark)
	must(w.t, err)
	for frame := make([]byte, 256); ; {
		n, err := unix.Read(w.socket, frame)
		if errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil {
			return "lost"
		}
		if !bytes.HasSuffix(frame[:n], mark) {
			continue
		}
		source := netip.AddrFrom4([4]byte(frame[26:]))
		if strings.Contains(to, ":") {
			source = netip.AddrFrom16([16]byte(frame[22:]))
		}
		return source.String() + " via " + strings.Fields(stations[frame[5]])[0]
	}
}

// expect sends each packet several times, because the kernel may alternate between routes.
func (w wires) expect(when string, paths map[string]string) {
	w.t.Helper()
	for packet, want := range paths {
		for range 4 {
			if got := w.path(packet); got != want {
				w.t.Errorf("%s, to %s: got %s, want %s", when, packet, got, want)
				break
			}
		}
	}
}

// holder returns a kernel without a gate for lines such as "vip 192.0.2.10/24 eth1", "route …" and "rule …".
func holder(t *testing.T, lines ...string) *Linux {
	cfg := vip.Config{Instance: filepath.Join(t.TempDir(), "vipd.sock")}
	for _, line := range lines {
		switch kind, text, _ := strings.Cut(line, " "); kind {
		case "vip":
			prefix, link, _ := strings.Cut(text, " ")
			cfg.Addresses = append(cfg.Addresses, vip.Address{Prefix: netip.MustParsePrefix(prefix), Interface: link})
		case "route":
			cfg.Routing.Routes = append(cfg.Routing.Routes, oneRoute(t, text).Routes...)
		default:
			rule, err := route.ParseRule(text)
			must(t, err)
			cfg.Routing.AddRule(rule)
		}
	}
	return New(cfg, nil, zap.NewNop())
}

func bindAll(t *testing.T, k *Linux) {
	t.Helper()
	must(t, k.Binder.Bind(time.Minute))
	must(t, k.installRoutes())
}

func TestPacketsTakeThePathsOfTheReference(t *testing.T) {
	tier.CI(t)
	const (
		public, public6 = "vip 192.0.2.10/24 eth1", "vip 2001:db8:2::10/64 eth1"
		far, far6       = "198.51.100.7", "2001:db8:9::7"
		reply           = far + " from 192.0.2.10"
		own, own6       = "10.0.5.4 via 10.0.5.1", "2001:db8:5::4 via 2001:db8:5::1"
		ours            = "192.0.2.10 via 192.0.2.1"
	)
	type paths = map[string]string
	for name, test := range map[string]struct {
		host, group []string
		want        paths
	}{
		"a default route beside the host's": {
			group: []string{public, "route default via 192.0.2.1"},
			want:  paths{reply: ours, far: ours, "10.0.5.7": "10.0.5.4 via 10.0.5.7"},
		},
		"a default route on the host's network": {
			group: []string{"vip 10.0.5.10/32 eth0", "route default via 10.0.5.2"},
			want:  paths{far: "10.0.5.4 via 10.0.5.2", far + " from 10.0.5.10": "10.0.5.10 via 10.0.5.2"},
		},
		"a default route beside the host's in another table, with a metric": {
			host:  []string{"route add default via 10.0.5.1 table 100 metric 7"},
			group: []string{public, "route default via 192.0.2.1 table 100 metric 7", "rule from 192.0.2.10 table 100"},
			want:  paths{reply: ours, far: own},
		},
		"a default route with onlink": {
			group: []string{"vip 192.0.2.10/32 eth1", "route default via 192.0.2.1 dev eth1 onlink scope global"},
			want:  paths{reply: ours},
		},
		"a default route with a higher metric": {
			group: []string{public, "route default via 192.0.2.1 metric 10"},
			want:  paths{far: own},
		},
		"an IPv6 default route beside the host's": {
			group: []string{public6, "route default via 2001:db8:2::1 src 2001:db8:2::10"},
			want:  paths{far6: "2001:db8:2::10 via 2001:db8:2::1"},
		},
		"a route beside the host's": {
			host:  []string{"route add 198.51.100.0/24 via 10.0.5.1"},
			group: []string{public, "route 198.51.100.0/24 via 192.0.2.1"},
			want:  paths{far: ours, "203.0.113.7": own},
		},
		"a longer prefix of the host": {
			host:  []string{"route add 198.51.100.0/24 via 10.0.5.1"},
			group: []string{public, "route default via 192.0.2.1"},
			want:  paths{far: own},
		},
		"src on the host's network": {
			group: []string{"vip 10.0.5.10/32 eth0", "route 10.0.0.0/16 dev eth0 src 10.0.5.10"},
			want:  paths{"10.0.5.7": "10.0.5.10 via 10.0.5.7"},
		},
		"later rules win": {
			group: []string{
				public, "route default via 192.0.2.2 table 100", "route default via 192.0.2.1 table 101",
				"rule from 192.0.2.10 table 100", "rule from 192.0.2.10 table 101",
			},
			want: paths{reply: ours},
		},
		"suppress_prefixlength": {
			group: []string{
				public, "route default via 192.0.2.1 table 100",
				"rule not to 203.0.113.0/24 table 100", "rule table main suppress_prefixlength 0",
			},
			want: paths{far: ours, "203.0.113.7": own, "10.0.5.7": "10.0.5.4 via 10.0.5.7"},
		},
		"routes without a next hop": {
			group: []string{
				public, "route blackhole 203.0.113.1", "route unreachable 203.0.113.2", "route prohibit 203.0.113.3",
				"route throw 203.0.113.4 table 100", "route default via 192.0.2.1 table 100",
				"rule to 203.0.113.4/31 table 100",
			},
			want: paths{
				"203.0.113.1": "invalid argument", "203.0.113.2": "no route to host",
				"203.0.113.3": "permission denied", "203.0.113.4": own, "203.0.113.5": ours,
			},
		},
		"no prefix": {
			group: []string{"vip 192.0.2.10/32 eth1", "vip 2001:db8:5::10/128 eth0"},
			want:  paths{"192.0.2.1": own, far6: own6, "2001:db8:5::7": "2001:db8:5::4 via 2001:db8:5::7"},
		},
		"a prefix outside the host's networks": {
			group: []string{public, public6},
			want: paths{
				"192.0.2.1": ours, far: own, reply: "192.0.2.10 via 10.0.5.1", far6: own6,
				"2001:db8:2::1 from 2001:db8:2::10": "2001:db8:2::10 via 2001:db8:2::1",
			},
		},
		"the prefix of the host's network": {
			group: []string{"vip 10.0.5.10/16 eth0", "vip 2001:db8:5::10/64 eth0"},
			want:  paths{"10.0.5.7": "10.0.5.4 via 10.0.5.7", "2001:db8:5::7": "2001:db8:5::4 via 2001:db8:5::7"},
		},
		"the prefix of the host's network on another interface": {
			group: []string{"vip 10.0.5.10/16 eth1"},
			want:  paths{"10.0.5.7": "10.0.5.4 via 10.0.5.7"},
		},
		"a prefix within the host's network": {
			group: []string{"vip 10.0.5.10/24 eth0", "vip 10.0.6.10/24 eth0", "vip 2001:db8:5::10/112 eth0"},
			want: paths{
				"10.0.5.7": "10.0.5.4 via 10.0.5.7", "10.0.6.7": "10.0.5.4 via 10.0.6.7", far: own,
				"10.0.5.7 from 10.0.5.10": "10.0.5.10 via 10.0.5.7", "2001:db8:5::7": "2001:db8:5::4 via 2001:db8:5::7",
			},
		},
		"a prefix around the host's network": {
			group: []string{"vip 10.0.5.10/8 eth0"},
			want:  paths{"10.0.5.7": "10.0.5.4 via 10.0.5.7", "10.1.0.7": "10.0.5.10 via 10.1.0.7", far: own},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, k := newWires(t), holder(t, test.group...)
			ip(t, test.host...)
			bindAll(t, k)
			w.expect("on the holder", test.want)
			must(t, k.Unbind())
			w.expect("on a standby", paths{far: own, far6: own6, "192.0.2.1": own, "203.0.113.1": own})
		})
	}
}

func TestAPrefixGivesWayWhenTheHostsAddressReturns(t *testing.T) {
	w, k := newWires(t), holder(t, "vip 10.0.5.10/24 eth0")
	bindAll(t, k)
	ip(t, "address del 10.0.5.4/16 dev eth0")
	bindAll(t, k)
	w.expect("without the host's address", map[string]string{"10.0.5.7": "10.0.5.10 via 10.0.5.7"})
	ip(t, "address add 10.0.5.4/16 dev eth0")
	bindAll(t, k)
	w.expect("with the host's address", map[string]string{"10.0.5.7": "10.0.5.4 via 10.0.5.7"})
}
