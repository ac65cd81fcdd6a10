package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/trust/trusttest"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/watchdog/watchdogtest"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/systemd/systemdtest"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

const (
	detect   = 500 * time.Millisecond
	vm1, vm2 = "10.0.0.1:7600", "10.0.0.2:7600"
)

var errInjected = errors.New("injected fault")

// rig is a host whose groups have the real placement, agent and service, and share one real election. It traces what
// they ask of the kernel, the ports and the hooks.
type rig struct {
	*testing.T
	*Reloader
	dir       string
	running   sync.WaitGroup
	listeners map[string]pipeListener
	services  *supervisor.Shared
	logs      *observer.ObservedLogs
	groups    []*Target
	listing   sync.Mutex  // held to change groups, and to read it in a loop of the host
	standby   atomic.Bool // the agents see no lease
	foreign   atomic.Bool // another program has added a VIP, so none can be withheld

	beforeChange func() // of the kernel; may be nil

	mu     sync.Mutex
	onDisk *config.Config
	trace  []string
	faults []string          // lines of the trace that fail
	ports  map[uint16]string // the group that has each
}

func (r *rig) listGroups() []*Target {
	r.listing.Lock()
	defer r.listing.Unlock()
	return r.groups
}

func (r *rig) setGroups(groups []*Target) {
	r.listing.Lock()
	defer r.listing.Unlock()
	r.groups = groups
}

// withRig runs a test on a host that holds the groups of a file, see [rig.parse].
func withRig(t *testing.T, file string, test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		r := &rig{T: t, dir: testkit.MemoryDir(t), logs: logs, ports: make(map[uint16]string)}
		r.listeners = map[string]pipeListener{vm1: newPipeListener(vm1), vm2: newPipeListener(vm2)}
		t.Cleanup(func() { r.running.Wait(); time.Sleep(time.Minute) })
		r.onDisk = r.parse(file)
		node, _ := r.startNode("vm1", vm1)
		r.Reloader = &Reloader{
			Cluster: node, File: func() *config.Config { return r.listGroups()[0].Current.Load() }, Groups: r.listGroups,
			Read: func() (*config.Config, error) { r.mu.Lock(); defer r.mu.Unlock(); return r.onDisk, nil },
			Fit:  func(context.Context, *config.Config) error { return nil }, Stopping: func() bool { return false },
			StaticRoutes: func() ([]string, error) { return nil, nil }, Devices: fence.NewWatcher(), Lock: make(placement.Lock, 1), Log: zap.New(core),
			TryProbe: func(context.Context, health.Probe) error { return errInjected },
			Publish:  func(context.Context) {},
		}
		r.Duplicates.Owners = func(vip.Config) ([]vip.Owner, error) { return nil, nil }
		r.services = &supervisor.Shared{Cluster: node, File: r.File, Devices: r.Devices}
		r.services.OpenRecord("boot", "", new(watchdogtest.Kernel).Start(), r.Log)
		records, _ := node.Dirty()
		r.services.Fencer = fencer.New(fencer.Config{
			Self: records.Self, Pair: node.Pair().Status, Detect: node.Detect, File: r.File,
			Records: r.services.Keeper, Board: records.Fences(), Log: r.Log,
		})
		_, err := node.Joiner.Init(t.Context())
		r.must(err)
		var runs []func()
		for _, part := range r.onDisk.All() {
			runs = append(runs, r.addGroup(part))
		}
		r.settle() // for the grants
		for _, run := range runs {
			run()
		}
		r.start(r.Features())
		r.settle()
		r.takeTrace()
		r.logs.TakeAll()
		test(r)
	})
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) settle() { time.Sleep(4 * detect) }

func (r *rig) start(features feature.List) {
	for _, f := range features {
		if f.Run != nil {
			r.running.Go(func() { _ = f.Run(r.Context()) })
		}
	}
}

// parse reads a file in short form. Semicolons separate the groups. Each has its name, which is "top" for the default
// group, the last bytes of its VIPs, "routed" for a route, and after a bar further keys: "top 1 2; web 3 | preempt: true".
func (r *rig) parse(short string) *config.Config {
	r.Helper()
	top, named := "", []string{}
	for group := range strings.SplitSeq(short, ";") {
		group, keys, _ := strings.Cut(group, "|")
		words, routes := strings.Fields(group), ""
		if last := len(words) - 1; words[last] == "routed" {
			words, routes = words[:last], fmt.Sprintf("routes: [198.51.100.%s/32 dev eth0], ", words[1])
		}
		if len(words) > 1 {
			keys = "vip: {" + routes + "interface: eth0, addresses: [192.0.2." + strings.Join(words[1:], "/24, 192.0.2.") + "/24]}, " + keys
		}
		if words[0] == "top" {
			top = keys
		} else {
			named = append(named, words[0]+": {"+keys+"}")
		}
	}
	text := "node: {name: vm1, address: 10.0.0.1}, "
	if len(named) > 0 {
		text += "groups: {" + strings.Join(named, ", ") + "}, "
	}
	file := filepath.Join(r.dir, "vipd.yaml")
	r.must(os.WriteFile(file, []byte("{"+text+top+"}\n"), 0o600))
	c, err := config.Load(file)
	r.must(err)
	return c
}

// write replaces the file on the disk.
func (r *rig) write(file string) {
	r.Helper()
	next := r.parse(file)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.onDisk = next
}

func (r *rig) reload(file string) (control.Reloaded, error) {
	r.Helper()
	r.write(file)
	return r.Reload(r.Context(), control.Reload{})
}

// note traces a call, and returns its fault.
func (r *rig) note(words ...string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	line := strings.ReplaceAll(strings.Join(words, " "), "192.0.2.", "")
	if slices.Contains(r.faults, line) {
		r.trace = append(r.trace, line+" fails")
		return errInjected
	}
	r.trace = append(r.trace, line)
	return nil
}

func (r *rig) fail(lines ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults = lines
}

func (r *rig) takeTrace() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer func() { r.trace = nil }()
	return strings.Join(r.trace, "; ")
}

// claims returns what the cluster's log says that this host claims, in the short form of a file.
func (r *rig) claims() string {
	var all []string
	for name, addresses := range r.Cluster.Claims.Claimed(r.Cluster.Status().ID) {
		all = append(all, cmp.Or(name, "top")+" "+strings.ReplaceAll(strings.Join(addresses, " "), "192.0.2.", ""))
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// addGroup opens a group, which run starts.
func (r *rig) addGroup(part *config.Config) (run func()) {
	name, stopping := cmp.Or(part.Group, "top"), new(atomic.Bool)
	g := &Target{
		Name: part.Group, Node: r.Cluster, Current: new(atomic.Pointer[config.Config]), Monitor: health.NewMonitor(nil, r.Log),
		Restartable: part.Group != "", Stopping: stopping.Load, StopOnce: func() { stopping.Store(true); _ = r.note(name, "stops") },
		Listen: func(_ context.Context, next *config.Config) ([]health.Check, error) { return r.listen(name, next) },
		Features: func() feature.List {
			return feature.List{{Checks: func(*config.Config) []health.Check { return []health.Check{{Name: "feature"}} }}}
		},
		Log: r.Log.Named(name), Level: zap.NewAtomicLevel(), JSON: new(atomic.Bool),
	}
	g.Current.Store(part)
	_, _ = r.listen(name, part)
	k := &kernel{r: r, name: name, now: describe(part.VIP)}
	g.VIPs = placement.New(placement.Config{
		Name: g.Name, Settings: g.Current.Load, File: r.File, Kernel: k, Segment: k, Lock: r.Lock, Stopping: g.Stopping, Log: r.Log,
		All: func() []*placement.Placer { return nil }, Vouched: func() bool { return true }, Configure: func(_, _ *config.Config) {}, Applied: func() {},
	})
	scripts := hooks.NewRunner(part.Hooks, r.Log)
	scripts.RunInstead(func(_ context.Context, e hooks.Event) error { return r.note(name, e.State) })
	g.Service = supervisor.New(supervisor.Config{
		Host: r.services, Name: g.Name, Node: r.Cluster, Settings: g.Current.Load, Active: g.VIPs.Active, Claimed: g.VIPs.Claimed, Scripts: scripts,
		InTrial: func() bool { return false }, SetUnserved: func(string) {}, SetInterrupted: func(services.Interruption) {},
		LastPorts: func() []uint16 { return nil },
		Systemd:   new(systemdtest.Host), OCF: ocf.System{}, Log: r.Log,
	})
	g.VIPs.Attach(r.Cluster, r.Cluster)
	a := agent.New(agent.Config{
		Policy: feature.Policy(part), Election: sharedElection{r.Cluster, &r.standby}, Holders: r.Cluster.Holders, Record: g.Service.Record(), Mover: r.Cluster.Mover,
		Kernel: agentKernel{vips: g.VIPs}, Hooks: onlyStopHook{g.Service.Hooks}, Validity: time.Minute, Alive: func() {}, Log: r.Log,
		CheckService: func(context.Context, agent.StartChecks) {},
	})
	g.VIPs.Agent, g.Service.Agent = a, a
	r.setGroups(append(r.groups, g))
	return func() {
		r.running.Go(func() { a.Run(r.Context()) })
		a.Report(agent.HealthChanged{Healthy: true})
		r.start(g.VIPs.Features())
	}
}

// listen moves the probe port of a group, unless another group has the new one.
func (r *rig) listen(group string, next *config.Config) ([]health.Check, error) {
	port := next.Probe.Listen.Port()
	if owner := r.ports[port]; port == 0 || owner == group {
		return []health.Check{{Name: "port"}}, nil
	} else if owner != "" {
		return nil, fmt.Errorf("port %d is in use", port)
	}
	if err := r.note(group, "listens on", fmt.Sprint(port)); err != nil {
		return nil, err
	}
	for old, owner := range r.ports {
		if owner == group {
			delete(r.ports, old)
		}
	}
	r.ports[port] = group
	return []health.Check{{Name: "port"}}, nil
}

// kernel traces the changes of a group's VIPs, and whether they have routes.
type kernel struct {
	placement.Kernel
	placement.Segment
	r         *rig
	name, now string
}

func (*kernel) SetDeadline(int64)            {}
func (*kernel) Bindable() error              { return nil }
func (*kernel) Withhold([]vip.Address) error { return nil }

func (k *kernel) Foreign() ([]string, error) {
	if k.r.foreign.Load() {
		return []string{"192.0.2.2 on eth0"}, nil
	}
	return nil, nil
}

func describe(c vip.Config) string {
	if (route.Set{}).Contains(c.Routing) {
		return fmt.Sprint(config.IPs(c.Addresses))
	}
	return fmt.Sprint(config.IPs(c.Addresses), " routed")
}

func (k *kernel) Change(next vip.Config, _ time.Duration) error {
	if describe(next) == k.now {
		return nil
	}
	if k.r.beforeChange != nil {
		k.r.beforeChange()
	}
	err := k.r.note(k.name, describe(next))
	if err == nil {
		k.now = describe(next)
	}
	return err
}

type agentKernel struct {
	agent.Kernel
	vips *placement.Placer
}

func (k agentKernel) Bind(time.Duration) error                 { return k.vips.MayBind() }
func (k agentKernel) Bindable() error                          { return k.vips.Bindable() }
func (agentKernel) Unbind() error                              { return nil }
func (agentKernel) Bound() (bool, error)                       { return true, nil }
func (agentKernel) Present() ([]string, error)                 { return nil, nil }
func (agentKernel) Announce() error                            { return nil }
func (agentKernel) AnnounceAdded() error                       { return nil }
func (agentKernel) Check() error                               { return nil }
func (agentKernel) ResetConnections() error                    { return nil }
func (agentKernel) Connections() ([]cluster.Connection, error) { return nil, nil }

// onlyStopHook keeps the roles that the election causes out of the trace.
type onlyStopHook struct{ agent.Hooks }

func (h onlyStopHook) Run(ctx context.Context, role, previous agent.Role, term uint64, reason string) error {
	if role != agent.Stop {
		return nil
	}
	return h.Hooks.Run(ctx, role, previous, term, reason)
}

// sharedElection keeps one group's agent from affecting the lease of the others.
type sharedElection struct {
	*election.Node
	standby *atomic.Bool
}

func (sharedElection) SetCondition(fitness.Condition) {}
func (e sharedElection) Frozen() *cluster.Freeze      { return e.Orders.Frozen() }
func (e sharedElection) WhyLost() string              { return e.Reporter.WhyLost() }
func (sharedElection) LostCode() string               { return "" }
func (sharedElection) SetTenure(cluster.Tenure)       {}
func (e sharedElection) Leading() bool                { return e.Lease().Held }

func (e sharedElection) Lease() cluster.Lease {
	if e.standby.Load() {
		return cluster.Lease{}
	}
	return e.Node.Lease()
}

// startNode runs the election of vm1 or vm2, until stop or the end of the test.
func (r *rig) startNode(name, address string) (node *election.Node, stop func()) {
	var settings election.Settings
	for _, g := range r.onDisk.Groups {
		settings.Groups = append(settings.Groups, g.Group)
	}
	disk, err := datadir.Open(filepath.Join(r.dir, name), zap.NewNop())
	r.must(err)
	node, err = election.Open(election.Config{
		Name: name, Version: "test", Settings: settings,
		Address: netip.MustParseAddrPort(address), Detect: detect, Disk: disk, Listener: r.listeners[address],
		Dial: func(ctx context.Context, to string) (net.Conn, error) { return r.listeners[to].dial(ctx) }, Wire: trusttest.Plain{Now: time.Now},
		Gate: new(kernel), Now: func() lease.Instant { return lease.Instant(time.Now().UnixNano()) }, Log: zap.NewNop(),
	})
	r.must(err)
	node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
	ctx, stop := context.WithCancel(r.Context())
	r.running.Go(func() {
		if err := errors.Join(node.Run(ctx, election.Handlers{}), node.Close()); err != nil {
			r.Error(err)
		}
	})
	return node, stop
}

// addPeer joins vm2, which has no vote, and has it claim VIPs for a group.
func (r *rig) addPeer(group string, addresses ...string) (peer *election.Node, stop func()) {
	peer, stop = r.startNode("vm2", vm2)
	token, _, err := r.Cluster.PKI.CreateToken(r.Context(), cluster.Use{TTL: time.Hour, Uses: 1})
	r.must(err)
	_, err = peer.Joiner.Join(r.Context(), vm1, token)
	r.must(err)
	peer.Claims.Claim(group, addresses)
	r.settle()
	return peer, stop
}

type pipeListener struct {
	address string
	conns   chan net.Conn
	closed  context.Context //nolint:containedctx // a channel that can be closed twice
	close   func()
}

func newPipeListener(address string) pipeListener {
	closed, cancel := context.WithCancel(context.Background())
	return pipeListener{address, make(chan net.Conn), closed, cancel}
}

func (l pipeListener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(l.address))
}
func (l pipeListener) Close() error { l.close(); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l pipeListener) dial(ctx context.Context) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case l.conns <- there:
		return here, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
