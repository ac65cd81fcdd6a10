//go:build integration

package vip

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip/bpf"
)

// behindBalancer returns hosts whose client enters by the standby, and takes TCP segments only from there.
func behindBalancer(t *testing.T) (*entrances, net.Listener) {
	e := newEntrances(t, false)
	e.enter(addrB, addrB6)
	var mac net.HardwareAddr
	e.holder.in(func() { mac = e.holder.link("eth0").Attrs().HardwareAddr })
	e.client.nft("table inet balancer { chain input { type filter hook input priority 0; meta l4proto tcp ether saddr " + mac.String() + " drop; }; }")
	return e, e.holder.listen("tcp", "[::]:0")
}

// displaceFlows does to the table of other flows what many short connections do.
func displaceFlows(t *testing.T, r *Relay) {
	keys, err := keysOf(r.flows)
	must(t, err)
	for key := range keys {
		must(t, r.flows.Delete(key))
	}
}

func expectOpen(t *testing.T, r *Relay, want int) {
	t.Helper()
	testkit.Eventually(t, "the table and its counter have the open connections", func() bool {
		keys, err := keysOf(r.open)
		return err == nil && len(keys) == want && r.Usage().Connections == want
	})
}

func TestRelayKeepsAnIdleConnectionThroughChurnAndARestart(t *testing.T) {
	e, l := behindBalancer(t)
	pairs := []pair{e.client.connect(l, float4), e.client.connect(l, float6)}
	must(t, pairs[0].client.(*net.TCPConn).CloseWrite())
	_, err := io.ReadAll(pairs[0].server)
	must(t, err)
	var g *Gate
	e.holder.in(func() {
		g, err = Adopt(e.cfg[e.holder], func(name string) int {
			fd, err := unix.FcntlInt(uintptr(e.open.Descriptors()[name]), unix.F_DUPFD_CLOEXEC, 0)
			must(t, err)
			return fd
		}, zap.NewNop())
		must(t, err)
	})
	defer g.Close()
	must(t, e.holder.check(g))
	e.holder.in(func() { must(t, g.Relay().Sweep(NewBinder(e.cfg[e.holder]))) })
	displaceFlows(t, g.Relay())
	for _, p := range pairs {
		_, err := p.server.Write([]byte("!"))
		must(t, err)
		must(t, p.client.SetReadDeadline(time.Now().Add(waitLimit)))
		if _, err := p.client.Read(make([]byte, 1)); err != nil {
			t.Errorf("the answer to %s is lost: %v", p.client.LocalAddr(), err)
		}
	}
}

func TestRelayReleasesEndedConnections(t *testing.T) {
	e, l := behindBalancer(t)
	abort := func(c net.Conn) { must(t, c.(*net.TCPConn).SetLinger(0)); c.Close() }
	inOrder := func(first, second net.Conn) {
		first.Close()
		must(t, second.SetReadDeadline(time.Now().Add(waitLimit)))
		_, err := io.ReadAll(second)
		must(t, err)
		second.Close()
	}
	for name, end := range map[string]func(pair){
		"the client closes":  func(p pair) { inOrder(p.client, p.server) },
		"the service closes": func(p pair) { inOrder(p.server, p.client) },
		"the client resets":  func(p pair) { abort(p.client) },
		"the service resets": func(p pair) { abort(p.server) },
		"it ends unseen": func(pair) {
			e.open.SetDeadline(0)
			binder := NewBinder(e.cfg[e.holder])
			e.holder.in(func() { must(t, binder.ResetConnections()); must(t, e.open.Relay().Sweep(binder)) })
			e.open.SetDeadline(Boottime() + time.Hour.Nanoseconds())
		},
	} {
		t.Log(name)
		p := e.client.connect(l, float4)
		expectOpen(t, e.open.Relay(), 1)
		end(p)
		expectOpen(t, e.open.Relay(), 0)
	}
}

func TestRelayWithAFullTableStillAnswersAndCounts(t *testing.T) {
	e, l := behindBalancer(t)
	r := e.open.Relay()
	small, err := ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.Hash, KeySize: bpf.FlowSize, ValueSize: 8, MaxEntries: 1, Flags: unix.BPF_F_NO_PREALLOC})
	must(t, err)
	must(t, r.open.Close())
	r.open, r.programs.Open = small, small.FD()
	e.holder.in(func() { r.change(e.cfg[e.holder]) })
	e.client.connect(l, float4)
	e.client.connect(l, float4).expectAlive(t)
	if u := r.Usage(); u.Connections != 1 || u.Limit != 1 || u.Overflows == 0 {
		t.Errorf("usage: %+v", u)
	}
}
