//go:build integration

package vip

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

func ingressQdisc(l netlink.Link) netlink.Qdisc {
	return &netlink.Ingress{LinkIndex: l.Attrs().Index, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_INGRESS}
}

func relayingConfig() Config {
	cfg := testConfig(float4, float6)
	cfg.Relay = &RelayConfig{Own: netip.MustParseAddr(addrA), Port: 7600, Valid: time.Hour}
	return cfg
}

// try is Try on the host.
func (h *host) try(cfg Config) (err error) {
	h.t.Helper()
	h.in(func() {
		if h.older {
			err = try(cfg, noTCX)
		} else {
			err = Try(cfg)
		}
	})
	return err
}

// shell runs a command line on the host, and returns its output.
func (h *host) shell(line string) (out string) {
	h.t.Helper()
	h.in(func() {
		text, err := exec.Command("sh", "-ec", line).CombinedOutput()
		if out = string(text); err != nil {
			h.t.Fatalf("%s: %v: %s", line, err, out)
		}
	})
	return out
}

func TestTryLoadsWithTheCapabilitiesOfTheUnitAndLeavesNoTrace(t *testing.T) {
	a, _ := neighbours(t)
	const state = "ip -o link; tc qdisc"
	before, mine := a.shell(state), effectiveCapabilities()
	a.in(func() {
		home, err := os.Readlink("/proc/thread-self/ns/net")
		must(t, err)
		must(t, try(relayingConfig(), func() (bool, error) {
			if got := effectiveCapabilities(); got != unitCapabilities {
				t.Errorf("the trial has the capabilities %x, want %x", got, unitCapabilities)
			}
			if here, _ := os.Readlink("/proc/thread-self/ns/net"); here == home {
				t.Error("the trial runs in the namespace of the host")
			}
			return hasTCX()
		}))
		if here, _ := os.Readlink("/proc/thread-self/ns/net"); here != home || effectiveCapabilities() != mine {
			t.Errorf("afterwards the thread is in %s with %x, before in %s with %x", here, effectiveCapabilities(), home, mine)
		}
		must(t, withUnitCapabilities(func() error { return Try(relayingConfig()) })) // as in a reload
	})
	if after := a.shell(state); after != before {
		t.Errorf("before:\n%safter:\n%s", before, after)
	}
}

// Without CAP_NET_ADMIN during the attach, only a real attach fails: the load is over by then.
func TestTryAttaches(t *testing.T) {
	newHost(t).in(func() {
		err := try(testConfig(float4), func() (bool, error) {
			return false, setEffective(unitCapabilities &^ (1 << unix.CAP_NET_ADMIN))
		})
		if !strings.Contains(fmt.Sprint(err), "gate on lo") {
			t.Errorf("got %v, want an error of the attach", err)
		}
	})
}

func TestAnUnusedIngressQdiscIsReplaced(t *testing.T) {
	onBothKernels(t, func(t *testing.T, older bool) {
		a, b := neighbours(t)
		a.older = older
		a.shell("tc qdisc add dev lo ingress; tc qdisc add dev eth0 ingress")
		must(t, a.try(relayingConfig()))
		g := a.arm(relayingConfig())
		must(t, g.Relay().Broken())
		a.bind(relayingConfig())
		wire := newTap(b, a, "eth0")
		if wire.answers(ping, float4, addrA) {
			t.Error("the closed gate answers")
		}
		g.SetDeadline(Boottime() + time.Hour.Nanoseconds())
		if !wire.answers(ping, float4, addrA) {
			t.Error("the open gate does not answer")
		}
	})
}

func TestAnIngressQdiscInUseIsKeptAndTheHintConvertsIt(t *testing.T) {
	for _, name := range []string{"lo", "eth0"} {
		t.Run(name, func(t *testing.T) {
			onBothKernels(t, func(t *testing.T, older bool) {
				a, _ := neighbours(t)
				a.older = older
				a.shell(fmt.Sprintf("tc qdisc add dev %s ingress; tc filter add dev %[1]s parent ffff: bpf bytecode '1,6 0 0 0,'", name))
				err := a.try(relayingConfig())
				command := regexp.MustCompile(`tc qdisc.*`).FindString(hint.Of(err))
				if command == "" {
					t.Fatalf("try: %v, hint %q", err, hint.Of(err))
				}
				a.in(func() {
					g, err := a.tryArm(relayingConfig())
					if err == nil {
						err = g.Relay().Broken()
						g.Close()
					}
					if !strings.HasSuffix(hint.Of(err), command) {
						t.Errorf("arm: %v, hint %q; want the command %q", err, hint.Of(err), command)
					}
				})
				if filters := a.shell("tc filter show dev " + name + " parent ffff:"); !strings.Contains(filters, "bytecode") {
					t.Errorf("the filter is gone: %s", filters)
				}
				a.shell(command)
				must(t, a.try(relayingConfig()))
				must(t, a.arm(relayingConfig()).Relay().Broken())
			})
		})
	}
}

func TestTheClsactOfAnotherGroupIsNotTakenForAnIngressQdisc(t *testing.T) {
	a, _ := neighbours(t)
	a.in(func() {
		must(t, addClsact(a.link("eth0")))
		if err := removeIngress(a.link("eth0")); err == nil {
			t.Error("the clsact qdisc was deleted")
		}
	})
}
