// Package grouptest runs a cluster of one host for the tests of the parts of a node. It has a real log, state machine and
// peer calls, but no lease, and none of the other parts.
package grouptest

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
)

// Detect is the failure detection timeout of the cluster.
const Detect = 500 * time.Millisecond

// Leader is the default group on the only voter of a cluster. The host's name is vm1, and its ID is 1.
type Leader struct {
	Group      *group.Group
	Replicator *group.Replicator
	Peers      *rpc.Peers
	Router     *rpc.Router // serves the calls that the test registers
}

// Run runs a test on virtual time, with a leader that has committed its own member record.
func Run(t *testing.T, test func(*testing.T, Leader)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		l := Leader{Group: g, Replicator: group.NewReplicator(g), Peers: rpc.NewPeers(g), Router: rpc.NewRouter(g)}
		l.startRaft(t)
		l.serve(t)
		l.Commit(t, cluster.Command{Member: &cluster.Member{ID: string(g.Self), Name: g.Name, Address: g.Address.String(), Groups: []string{}}})
		test(t, l)
	})
}

// Commit commits commands, and ends the test if that fails.
func (l Leader) Commit(t *testing.T, commands ...cluster.Command) {
	t.Helper()
	for _, c := range commands {
		check(t, l.Replicator.Commit(t.Context(), c))
	}
}

// Restart starts Raft and the state machine again. The state is then that of the last snapshot, until the test lets
// enough time pass for an election.
func (l Leader) Restart(t *testing.T) {
	t.Helper()
	g := l.Group
	check(t, g.Raft.Shutdown().Error())
	g.Machine = cluster.NewMachine(g.Changed.Send)
	l.openRaft(t)
}

// CalledBy returns the context in which a handler serves a call of the member with an ID.
func CalledBy(ctx context.Context, id string) context.Context {
	return rpc.WithCaller(ctx, rpc.Caller{ID: id})
}

func newGroup(t *testing.T) *group.Group {
	t.Helper()
	log := zap.NewNop()
	disk, err := datadir.Open(t.TempDir(), log)
	check(t, err)
	data := datadir.NewStore(disk, Detect, log, func(bool) {})
	t.Cleanup(func() { check(t, data.Close()) })

	g := &group.Group{
		Host:         group.NewHost(datadir.Identity{ID: "1", Cluster: "test", Detect: Detect}, nil),
		Self:         "1",
		Name:         "vm1",
		Address:      netip.MustParseAddrPort("10.11.12.4:7600"),
		Now:          func() lease.Instant { return lease.Instant(time.Now().UnixNano()) },
		Log:          log,
		NamesAtStart: data.Names,
		WitnessFails: func() bool { return false },
		View:         lease.NewView(data),
		Data:         data,
	}
	g.Machine = cluster.NewMachine(g.Changed.Send)
	g.Protocol = lease.NewProtocol(g.Self, Detect, g.Now, g.View, noGate{})
	g.SetSettings(group.Settings{})
	g.Host.Cluster = g
	g.Host.Identity.Store = data
	g.Host.Restore = func() group.RestoreState { return group.RestoreState{} }
	return g
}

// startRaft founds the cluster, and waits until the host leads it.
func (l Leader) startRaft(t *testing.T) {
	t.Helper()
	g := l.Group
	t.Cleanup(l.Replicator.End)
	l.openRaft(t)
	g.View.Attach(g.Raft)
	self := raft.Server{ID: g.Self, Address: raft.ServerAddress(g.Address.String())}
	check(t, g.Raft.BootstrapCluster(raft.Configuration{Servers: []raft.Server{self}}).Error())
	g.Changed.Until(t.Context(), g.Leading)
}

// openRaft runs Raft on the group's data until the test ends.
func (l Leader) openRaft(t *testing.T) {
	t.Helper()
	g := l.Group
	c := raft.DefaultConfig()
	c.LocalID = g.Self
	c.Logger = raftio.NewLogger(g.Log)
	_, wire := raft.NewInmemTransport(raft.ServerAddress(g.Address.String()))
	r, err := raft.NewRaft(c, g.Machine, g.Data, g.Data, g.Data, wire)
	check(t, err)
	t.Cleanup(func() { check(t, r.Shutdown().Error()) })
	g.Raft = r
}

// serve answers the calls that the host makes to itself. They need no network.
func (l Leader) serve(t *testing.T) {
	t.Helper()
	port := peerport.New(peerport.Config{Listener: noListener{}, Log: l.Group.Log})
	l.Peers.Port = port.Lane("", nil)
	l.Peers.Secret = func() *trust.Credentials { return nil }
	served := make(chan error, 1)
	go func() { served <- rpc.Serve(t.Context(), l.Peers.Port.Members(), l.Router.Certified) }()
	t.Cleanup(func() {
		check(t, <-served)
		l.Peers.Port.Close()
		port.Close()
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type noGate struct{}

func (noGate) SetDeadline(int64) {}

type noListener struct{}

func (noListener) Accept() (net.Conn, error) { return nil, errors.ErrUnsupported }
func (noListener) Close() error              { return nil }
func (noListener) Addr() net.Addr            { return &net.TCPAddr{} }
