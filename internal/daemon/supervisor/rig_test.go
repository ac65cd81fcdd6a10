package supervisor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/trust/trusttest"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/test/testkit"
)

const detect = 500 * time.Millisecond

var (
	errInjected = errors.New("injected fault")
	ownAddress  = netip.MustParseAddrPort("192.0.2.1:7600")
	vm2         = dirty.Identity{ID: "id-vm2", Name: "vm2", Address: "192.0.2.2:7600"}
)

// rig is the service of vm1, which has the lease of a cluster of one. Its agent does not run.
type rig struct {
	*Supervisor
	t       *testing.T
	running sync.WaitGroup
	dog     watchdogtest.Kernel
	file    atomic.Pointer[config.Config]

	listeners sync.Map // address → *pipeListener

	calls  []hooks.Event // of the fence script or agent
	result func() error  // of each such call
}

// withRig runs a test in virtual time.
func withRig(t *testing.T, file *config.Config, test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, result: func() error { return nil }}
		t.Cleanup(func() {
			r.running.Wait()
			time.Sleep(time.Minute) // for the last timers of Raft
		})
		r.file.Store(file)
		host := r.openHost()
		r.Supervisor = New(Config{
			Host: host, Node: host.Cluster, Settings: r.file.Load, Active: r.file.Load, Scripts: hooks.NewRunner(file.Hooks, zap.NewNop()),
			AwaitVIPs: func(context.Context) error { return nil }, OCF: ocf.System{}, Log: zap.NewNop(),
		})
		r.Scripts.RunInstead(func(_ context.Context, e hooks.Event) error {
			r.calls = append(r.calls, e)
			return r.result()
		})
		r.setHook(agent.Hook{})
		test(r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) openHost() *Shared {
	node := r.startNode()
	h := &Shared{Cluster: node, File: r.file.Load, Devices: fence.NewWatcher()}
	h.OpenRecord("boot", "", r.dog.Start(), zap.NewNop())
	records, _ := node.Dirty()
	h.Fencer = fencer.New(fencer.Config{
		Self: records.Self, Pair: node.Pair().Status, Detect: node.Detect, File: h.File,
		Records: h.Keeper, Board: records.Fences(), Log: zap.NewNop(),
	})
	r.running.Go(func() { h.Devices.Run(r.t.Context()) })
	return h
}

func (r *rig) startNode() *election.Node {
	node := r.runNode("vm1", ownAddress)
	_, err := node.Joiner.Init(r.t.Context())
	r.must(err)
	time.Sleep(4 * detect)
	return node
}

// runNode runs a host that belongs to no cluster yet, until the test ends.
func (r *rig) runNode(name string, address netip.AddrPort) *election.Node {
	disk, err := datadir.Open(testkit.MemoryDir(r.t), zap.NewNop())
	r.must(err)
	listener := &pipeListener{address: address, conns: make(chan net.Conn), done: r.t.Context().Done()}
	r.listeners.Store(address.String(), listener)
	node, err := election.Open(election.Config{
		Name: name, Version: "test", Address: address, Detect: detect, Disk: disk, Gate: noGate{}, Log: zap.NewNop(),
		Listener: listener, Dial: r.dial, Wire: trusttest.Plain{Now: time.Now},
		Now: func() lease.Instant { return lease.Instant(time.Now().UnixNano()) },
	})
	r.must(err)
	node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
	r.running.Go(func() {
		if err := errors.Join(node.Run(r.t.Context(), election.Handlers{}), node.Close()); err != nil {
			r.t.Error(err)
		}
	})
	return node
}

// listener returns nil if no host has the address.
func (r *rig) listener(address string) *pipeListener {
	found, _ := r.listeners.Load(address)
	l, _ := found.(*pipeListener)
	return l
}

func (r *rig) dial(ctx context.Context, address string) (net.Conn, error) {
	l := r.listener(address)
	if l == nil {
		return nil, net.ErrClosed
	}
	here, there := net.Pipe()
	if l.wrap != nil {
		here = l.wrap(here)
	}
	select {
	case l.conns <- there:
		return here, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (r *rig) reload(file *config.Config) {
	r.file.Store(file)
	r.configure(file, file)
}

func (r *rig) setHook(hook agent.Hook) {
	r.Agent = agent.New(agent.Config{Resume: &agent.State{Hook: hook}})
}

func withoutFencing() *config.Config {
	c := new(config.Config)
	c.Node.Address = ownAddress
	c.Hooks.Timeout = 10 * time.Second
	return c
}

func withScript() *config.Config {
	c := withoutFencing()
	c.Hooks.Fence = []string{"fence"}
	return c
}

func withAgent() *config.Config {
	c := withoutFencing()
	c.Hooks.Agent = &fence.Device{Agent: "fence_dummy", Timeout: time.Minute, Targets: map[string]fence.Settings{"vm1": {}, "vm2": {}}}
	return c
}

type noGate struct{}

func (noGate) SetDeadline(int64) {}

// pipeListener accepts connections in memory, until done is closed.
type pipeListener struct {
	address netip.AddrPort
	conns   chan net.Conn
	done    <-chan struct{}
	wrap    func(net.Conn) net.Conn // replaces the caller's end of each connection; may be nil
}

func (l *pipeListener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }
func (*pipeListener) Close() error     { return nil }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}
