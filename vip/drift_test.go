//go:build integration

package vip

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	bpflink "github.com/cilium/ebpf/link"
	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// passAll is another program's filter: it lets every packet through, and the kernel asks no later
// program.
func passAll(t *testing.T) *ebpf.Program {
	t.Helper()
	p, err := ebpf.NewProgram(&ebpf.ProgramSpec{
		Type: ebpf.SchedCLS, License: "MIT", Instructions: asm.Instructions{asm.Mov.Imm(asm.R0, 0), asm.Return()},
	})
	must(t, err)
	t.Cleanup(func() { p.Close() })
	return p
}

// bpfFilter is a tc filter as another program might add.
func bpfFilter(t *testing.T, link netlink.Link, d direction, priority uint16, handle uint32, name string) *netlink.BpfFilter {
	return &netlink.BpfFilter{
		LinkIndex: link.Attrs().Index, Parent: parentOf(d), Handle: handle, Priority: priority, Protocol: unix.ETH_P_ALL,
		Fd: passAll(t).FD(), Name: name, DirectAction: true,
	}
}

func clsact(link netlink.Link) *netlink.Clsact {
	return &netlink.Clsact{LinkIndex: link.Attrs().Index, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT}
}

// attachTCX attaches another program's filter that lets everything through, at the given place.
func attachTCX(t *testing.T, link netlink.Link, d direction, anchor bpflink.Anchor) error {
	l, err := bpflink.AttachTCX(bpflink.TCXOptions{Interface: link.Attrs().Index, Program: passAll(t), Attach: tcxHook(d), Anchor: anchor})
	if err == nil {
		t.Cleanup(func() { l.Close() })
	}
	return err
}

// TestOthersProgramsDoNotTouchTheGate attaches other programs before the gate is armed, or
// afterwards. The address is bound all the time. It must answer exactly while the gate is open.
func TestOthersProgramsDoNotTouchTheGate(t *testing.T) {
	aboutTCX(t)
	for _, c := range []struct {
		name string
		do   func(*testing.T, netlink.Link) error
		told int // lines of the log, if the gate stood before
	}{
		{"tcx program before ours on ingress", func(t *testing.T, l netlink.Link) error { return attachTCX(t, l, ingress, bpflink.Head()) }, 1},
		{"tcx program before ours on egress", func(t *testing.T, l netlink.Link) error { return attachTCX(t, l, egress, bpflink.Head()) }, 1},
		{"tcx program behind ours", func(t *testing.T, l netlink.Link) error { return attachTCX(t, l, ingress, bpflink.Tail()) }, 0},
		{"ingress queueing discipline", func(_ *testing.T, l netlink.Link) error {
			return netlink.QdiscAdd(ingressQdisc(l))
		}, 0},
		{"tc filter of priority 1", func(t *testing.T, l netlink.Link) error {
			return errors.Join(netlink.QdiscAdd(clsact(l)), netlink.FilterAdd(bpfFilter(t, l, ingress, 1, 1, "other")))
		}, 0},
	} {
		for _, first := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/first=%t", c.name, first), func(t *testing.T) {
				a, b := neighbours(t)
				if first {
					a.in(func() { must(t, c.do(t, a.link("eth0"))) })
				}
				f := a.arm(testConfig(float4))
				core, logs := observer.New(zap.InfoLevel)
				f.log = zap.New(core)
				a.bind(testConfig(float4))
				if !first {
					a.in(func() { must(t, c.do(t, a.link("eth0"))) })
				}
				wire := newTap(b, a, "eth0")
				for range 3 { // each time the other twin, if the program had got before the gate again
					must(t, a.check(f))
					for _, open := range []bool{false, true} {
						f.SetDeadline(0)
						if open {
							f.SetDeadline(Boottime() + time.Hour.Nanoseconds())
						}
						if got := wire.answers(ping, float4, addrA); got != open {
							t.Errorf("answered: %t, want %t", got, open)
						}
					}
				}
				if got := logs.Len(); !first && got != c.told {
					t.Errorf("%d lines of the log, want %d: %v", got, c.told, logs.All())
				}
			})
		}
	}
}

// TestAProgramThatGoesFirstAgainAndAgainIsOvertakenEachTime needs the twins in turn.
func TestAProgramThatGoesFirstAgainAndAgainIsOvertakenEachTime(t *testing.T) {
	aboutTCX(t)
	a, _ := neighbours(t)
	f := a.arm(testConfig(float4))
	index := 0
	a.in(func() { index = a.link("eth0").Attrs().Index })
	for i := range 5 {
		a.in(func() { must(t, attachTCX(t, linkAt(index), ingress, bpflink.Head())) })
		must(t, a.check(f))
		a.in(func() {
			found, err := programsOn(index, ingress)
			must(t, err)
			if ours := f.pairs[(i+1)%2].ids[ingress]; len(found.Programs) != i+2 || found.Programs[0].ID != ours {
				t.Errorf("programs: %v, want ours (%d) first, and once", found.Programs, ours)
			}
		})
	}
}

// TestAnXDPProgramIsNamedOnce: an XDP program gets packets before the gate.
func TestAnXDPProgramIsNamedOnce(t *testing.T) {
	a, _ := neighbours(t)
	f := a.arm(testConfig(float4))
	core, logs := observer.New(zap.InfoLevel)
	f.log = zap.New(core)
	xdp, err := ebpf.NewProgram(&ebpf.ProgramSpec{Type: ebpf.XDP, License: "MIT", Instructions: asm.Instructions{asm.Mov.Imm(asm.R0, 2), asm.Return()}})
	must(t, err)
	defer xdp.Close()
	a.in(func() { must(t, netlink.LinkSetXdpFd(a.link("eth0"), xdp.FD())) })
	for range 2 {
		must(t, a.check(f))
	}
	if logs.Len() != 1 || fmt.Sprint(logs.All()[0].ContextMap()["links"]) != "[eth0]" {
		t.Errorf("log: %v", logs.All())
	}
}

func TestAProgramThatWasDetachedBreaksTheGate(t *testing.T) {
	aboutTCX(t)
	for _, d := range []direction{ingress, egress} {
		a, _ := neighbours(t)
		f := a.arm(testConfig(float4))
		a.in(func() { must(t, detach(a.link("eth0").Attrs().Index, d, f.pairs[0].ids[d])) })
		for range 2 { // the second Check must neither forget the damage nor repair the gate
			if err := a.check(f); !strings.Contains(fmt.Sprint(err), "gate on eth0: the "+d.String()+" program was removed") {
				t.Errorf("check: %v", err)
			}
		}
		must(t, a.check(a.arm(testConfig(float4))))
	}
}

// TestTheFiltersOfAnOlderVersionGoWhenTheProgramsStand upgrades vipd from tc filters to tcx
// programs under a flood.
func TestTheFiltersOfAnOlderVersionGoWhenTheProgramsStand(t *testing.T) {
	a, b := neighbours(t)
	cfg := testConfig(float4)
	a.older = true
	a.arm(cfg)
	a.older = false
	a.bind(cfg)
	wire := newTap(b, a, "eth0")
	wire.flood(ping(wire, netip.MustParseAddr(float4)), func() { must(t, a.check(a.arm(cfg))) })
	if n := a.echoesReceived(); n != 0 {
		t.Errorf("%d packets came through meanwhile", n)
	}
	a.expectGates([]string{"lo", "eth0"}, cfg)
}

// TestCheckFindsWhatBreaksTheGate damages a healthy gate of tc filters in each way that a tool or a
// person might.
func TestCheckFindsWhatBreaksTheGate(t *testing.T) {
	ours := testConfig(float4, float6)
	ourHandle, ourName := handle(ours.Instance, 0), labels(ours)[0].String()
	for _, damage := range []struct {
		name string
		do   func(*testing.T, netlink.Link) error
		want string // what the error says; empty if the gate still stands
	}{
		{"nothing", func(*testing.T, netlink.Link) error { return nil }, ""},
		{"ingress filter removed", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterDel(bpfFilter(t, l, ingress, 1, ourHandle, ourName))
		}, "gate on eth0: the ingress filter was removed"},
		{"egress filter removed", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterDel(bpfFilter(t, l, egress, 1, ourHandle, ourName))
		}, "gate on eth0: the egress filter was removed"},
		{"clsact removed", func(t *testing.T, l netlink.Link) error {
			return netlink.QdiscDel(clsact(l))
		}, "gate on eth0: the ingress filter was removed"},
		{"filter replaced", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterReplace(bpfFilter(t, l, ingress, 1, ourHandle, ourName))
		}, "gate on eth0: the ingress filter was replaced: program"},
		{"filter replaced under another name", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterReplace(bpfFilter(t, l, egress, 1, ourHandle, "other"))
		}, "gate on eth0: the egress filter (bpf) of priority 1 is not vipd's"},
		{"foreign filter of the same priority", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterAdd(bpfFilter(t, l, ingress, 1, 1, "other"))
		}, "gate on eth0: the ingress filter (bpf) of priority 1 is not vipd's"},
		{"foreign filter after ours", func(t *testing.T, l netlink.Link) error {
			return netlink.FilterAdd(bpfFilter(t, l, ingress, 2, 1, "other"))
		}, ""},
		{"link down and up", func(_ *testing.T, l netlink.Link) error {
			if err := netlink.LinkSetDown(l); err != nil {
				return err
			}
			return netlink.LinkSetUp(l)
		}, ""},
		{"link renamed", func(_ *testing.T, l netlink.Link) error {
			return errors.Join(netlink.LinkSetDown(l), netlink.LinkSetName(l, "wan"), netlink.LinkSetUp(l)) // before Linux 6.2 it must be down
		}, ""},
		{"link gone", func(_ *testing.T, l netlink.Link) error { return netlink.LinkDel(l) }, ""},
	} {
		t.Run(damage.name, func(t *testing.T) {
			a, _ := neighbours(t)
			a.older = true
			f := a.arm(ours)
			must(t, a.check(f))
			a.in(func() { must(t, damage.do(t, a.link("eth0"))) })
			for range 2 { // the second Check must neither forget the damage nor repair the gate
				err := a.check(f)
				if got := fmt.Sprint(err); damage.want == "" && err != nil || damage.want != "" && !strings.Contains(got, damage.want) {
					t.Errorf("check: %v, want %q", err, damage.want)
				}
			}
		})
	}
}

// TestArmRefusesWhereSomethingComesBeforeIt has the damage there first, where there is no tcx.
func TestArmRefusesWhereSomethingComesBeforeIt(t *testing.T) {
	for _, obstacle := range []struct {
		name       string
		put        func(*testing.T, netlink.Link) error
		want, hint string
	}{
		{"ingress qdisc with a filter", func(t *testing.T, l netlink.Link) error {
			return errors.Join(netlink.QdiscAdd(ingressQdisc(l)), netlink.FilterAdd(bpfFilter(t, l, ingress, 5, 1, "other")))
		}, "arm gate: gate on eth0: add the clsact queueing discipline: the interface has an ingress qdisc with filters", "tc qdisc replace dev eth0 clsact"},
		{"foreign filter", func(t *testing.T, l netlink.Link) error {
			must(t, netlink.QdiscAdd(clsact(l)))
			return netlink.FilterAdd(bpfFilter(t, l, egress, 1, 1, "other"))
		}, "arm gate: gate on eth0: the egress filter (bpf) of priority 1 is not vipd's", "tc filter show dev eth0 egress"},
		{"foreign filter of another kind", func(t *testing.T, l netlink.Link) error {
			must(t, netlink.QdiscAdd(clsact(l)))
			return netlink.FilterAdd(&netlink.U32{
				LinkIndex: l.Attrs().Index, Parent: parentOf(ingress), Priority: 1, Protocol: unix.ETH_P_IP,
			})
		}, "arm gate: gate on eth0: the ingress filter (u32) of priority 1 is not vipd's", "tc filter show dev eth0 ingress"},
	} {
		t.Run(obstacle.name, func(t *testing.T) {
			a, _ := neighbours(t)
			a.older = true
			a.in(func() {
				must(t, obstacle.put(t, a.link("eth0")))
				if err := try(testConfig(float4), noTCX); !strings.Contains(hint.Of(err), obstacle.hint) {
					t.Errorf("try: %v, hint %q; want the hint %q", err, hint.Of(err), obstacle.hint)
				}
				f, err := a.tryArm(testConfig(float4))
				if err == nil {
					f.Close()
				}
				if !strings.Contains(fmt.Sprint(err), obstacle.want) || !strings.Contains(hint.Of(err), obstacle.hint) {
					t.Errorf("arm: %v, hint %q; want %q, hint %q", err, hint.Of(err), obstacle.want, obstacle.hint)
				}
			})
		})
	}
}

func TestArmRefusesWithoutAddresses(t *testing.T) {
	if _, err := Arm(Config{Instance: testInstance}, zap.NewNop()); err == nil {
		t.Error("armed")
	}
}

func TestAGateIsClosedWithItsDaemon(t *testing.T) {
	a, _ := neighbours(t)
	a.in(func() {
		f, err := a.tryArm(testConfig(float4))
		must(t, err)
		f.SetDeadline(1 << 62)
		f.Close()
		if f.Deadline() != 0 {
			t.Error("it is open still")
		}
	})
}

func TestCheckGatesNewLinks(t *testing.T) {
	a, b := neighbours(t)
	cfg := testConfig(float4)
	f := a.arm(cfg)
	a.bind(cfg)
	cable(a, b, "eth1")
	must(t, a.check(f))
	b.address("eth1", "198.51.100.2/24")
	a.address("eth1", "198.51.100.1/24")
	wire := newTap(b, a, "eth1")
	for _, open := range []bool{false, true} {
		f.SetDeadline(0)
		if open {
			f.SetDeadline(Boottime() + time.Hour.Nanoseconds())
		}
		if got := wire.answers(whoHas, float4, "198.51.100.1"); got != open {
			t.Errorf("answered on the new link: %t, want %t", got, open)
		}
	}
}

// TestCheckBearsLinksThatComeAndGo is about hosts that start and stop containers all the time.
func TestCheckBearsLinksThatComeAndGo(t *testing.T) {
	a, _ := neighbours(t)
	f := a.arm(testConfig(float4))
	done := make(chan struct{})
	var churn sync.WaitGroup
	churn.Go(func() {
		a.in(func() {
			for i := 0; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				link := &netlink.Veth{Name: fmt.Sprintf("c%d", i%10), PeerName: fmt.Sprintf("p%d", i%10)}
				if err := errors.Join(netlink.LinkAdd(link), netlink.LinkDel(link)); err != nil {
					t.Errorf("churn: %v", err)
				}
			}
		})
	})
	for range 300 {
		if err := a.check(f); err != nil {
			t.Errorf("check: %v", err)
		}
	}
	close(done)
	churn.Wait()
}

func TestCheckGatesALinkThatTookTheIndexOfAnother(t *testing.T) {
	a, _ := neighbours(t)
	f := a.arm(testConfig(float4))
	for _, name := range []string{"one", "two"} {
		a.in(func() {
			bridge := &netlink.Bridge{Name: name, Index: 99}
			must(t, netlink.LinkAdd(bridge))
			must(t, f.Check())
			if got := a.gatedBy(name); len(got) != 2 {
				t.Errorf("filters on %s: %v, want two", name, got)
			}
			must(t, netlink.LinkDel(bridge))
			must(t, f.Check())
		})
	}
}

func TestInstancesOnOneHostAreIndependent(t *testing.T) {
	a, b := neighbours(t)
	one, two := testConfig(float4), testConfig("192.0.2.101")
	two.Instance = otherInstance
	f1, f2 := a.arm(one), a.arm(two)
	a.bind(one)
	a.bind(two)
	wire := newTap(b, a, "eth0")
	expect := func(when string, want1, want2 bool) {
		t.Helper()
		got1, got2 := wire.answers(ping, float4, addrA), wire.answers(ping, "192.0.2.101", addrA)
		if got1 != want1 || got2 != want2 {
			t.Errorf("%s: answered %t and %t, want %t and %t", when, got1, got2, want1, want2)
		}
	}
	expect("both closed", false, false)
	f1.SetDeadline(Boottime() + time.Hour.Nanoseconds())
	expect("one open", true, false)
	must(t, a.check(f1))
	must(t, a.check(f2))

	a.clear(one)
	must(t, a.check(f2))
	expect("one gone", false, false)
	f2.SetDeadline(Boottime() + time.Hour.Nanoseconds())
	expect("the other open", false, true)
}
