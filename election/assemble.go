package election

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/claims"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/holders"
	"github.com/vipd/vipd/election/join"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/outdated"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/timing"
	"github.com/vipd/vipd/internal/wait"
)

// newNode returns a node with only its Raft group. The caller gives it its peers, and calls [Node.assemble].
func (h *localHost) newNode(info cluster.GroupInfo, cfg Config) *Node {
	detect, bound := h.timing.Current()
	n := &Node{host: h, version: cfg.Version, identity: h.shared.Identity, watched: wait.NewSignal()}
	n.store = datadir.NewStore(cfg.Disk, bound, cfg.Log, func(bool) { // called inside a write
		n.disks.Apply()
		n.watched.Send()
		n.Reporter.Wake()
	})
	self := raft.ServerID(h.shared.Identity.Get().ID)
	view := lease.NewView(n.store)
	machine := cluster.NewMachine(func() {
		n.applied.Send()
		n.group.Changed.Send()
	})
	n.group = &group.Group{
		Host:         h.shared,
		Info:         info,
		Self:         self,
		Name:         cfg.Name,
		Address:      cfg.Address,
		Data:         n.store,
		Now:          cfg.Now,
		Log:          cfg.Log,
		NamesAtStart: sync.OnceValue(n.store.Names),
		Machine:      machine,
		View:         view,
		Protocol:     newProtocol(cfg, self, bound, view),
	}
	n.group.Protocol.SetDetect(detect, bound)
	n.group.SetSettings(cfg.Settings)
	return n
}

// assemble builds the components that every group has.
func (n *Node) assemble(cfg Config) {
	h := n.host
	g := n.group
	n.replicator = group.NewReplicator(g)
	n.Reporter = fitness.New(g, n.replicator, n.peers, cluster.Member{
		ID: string(g.Self), Name: cfg.Name, Address: cfg.Address.String(), Version: cfg.Version, Witness: cfg.Witness,
	})
	n.disks = switchover.NewDisks(g, n.peers, &n.background)
	n.Orders = maintenance.New(g, n.replicator, n.peers)
	n.checker = restore.NewChecker(g, n.peers, h.marks, n.Reporter)

	n.Tenures = downtime.NewTracker(g, n.replicator, n.peers, cfg.Disk, n.Reporter, h.marks, h.pairing)
	n.casting = h.pairing.NewVote(g, n.replicator, n.peers, n.Reporter, n.Tenures)
	n.Reporter.Connect(n.casting)

	tryStore := func(ctx context.Context, at string) error { return n.handlers.Load().TryStore(ctx, at) }
	n.Witness = member.NewStoreVote(g, n.peers, n.casting, n.checker.OwnLog, tryStore)
	g.WitnessFails = n.Witness.Fails
	n.Membership = member.NewMembership(g, n.replicator, n.peers, n.Witness)
	n.Mover = switchover.New(g, n.replicator, n.peers, n.Reporter, n.Orders, n.disks)
	n.Holders = holders.New(g, n.replicator, n.peers, h.pairing)

	n.handleWith(Handlers{})
	n.inherit(cfg.Resume)
}

// attach gives an assembled node its role, and the components that need those of the host.
func (n *Node) attach(r role) {
	h := n.host
	n.role = r
	n.group.Role = r
	n.dirtyMembers = dirtylog.NewMembers(n.group, n.replicator, n.peers, n.Reporter, h.voter, n.dirtyHandler)
	n.PKI = h.pki
	n.Claims = h.claims
	n.Joiner = h.joiner
	n.Roster = h.roster
	n.Outdated = h.outdated
}

// newDefaultGroup creates the default group's node along with the host. The
// port does not accept connections yet, because the node must read its log to
// know which hosts to admit.
func newDefaultGroup(cfg Config, id datadir.Identity, stored restore.StoredMarks, votes castingvote.Stored) *Node {
	h := &localHost{shared: group.NewHost(id, cfg.Store), dial: cfg.Dial}
	h.timing = timing.NewHost(h.shared, cfg.Detect)
	h.marks = restore.NewMarks(h.shared, stored)
	h.shared.Restore = h.marks.RestoreState
	h.pairing = castingvote.New(h.shared, h.marks, votes, castingvote.Config{
		Started:   cfg.Now(),
		TimeOfDay: cfg.TimeOfDay,
		Boot:      cfg.Boot,
		Active:    cfg.Resume != nil && cfg.Resume.Paired,
	})

	n := h.newNode(cluster.GroupInfo{}, cfg)
	n.peers = rpc.NewPeers(n.group)
	n.assemble(cfg)
	h.assemble(n, cfg)
	n.attach(h)
	return n
}

// assemble builds the components that a host has once, on the node n of the default group.
func (h *localHost) assemble(n *Node, cfg Config) {
	g := n.group
	h.shared.Cluster = g
	h.shared.Identity.Store = n.store
	h.peers = n.peers
	h.voter = n.Witness
	h.handlers = &n.handlers

	h.roster = member.NewRoster(n.Membership, h.marks, h.pairing)
	h.outdated = outdated.NewWatch(g, n.peers, cfg.Version)
	h.detectChanger = timing.NewChanger(g, n.replicator, n.peers, h.roster)
	h.claims = claims.New(g, n.replicator, n.peers)
	h.joiner = join.New(g, n.replicator, n.peers, n.Membership, n.Reporter, h.claims)
	h.bootstrap = join.NewBootstrap(h.joiner)
	n.peers.Secret = h.bootstrap.SecretKeys

	h.access = rpc.NewAccess(g)
	h.marks.Connect(n.peers, h.pairing)
	h.port = peerport.New(peerport.Config{
		Listener: cfg.Listener, Dial: n.peers.Dialer(cfg.Dial), Wire: cfg.Wire, Keys: n.peers.Keys,
		Admits: h.access.Admits, Removed: h.shared.NoteRemoved, IsMember: h.access.IsPeerIP, Log: cfg.Log,
		Greet: h.marks.Greeting, Greeted: h.marks.CheckGreeting,
	})
	n.peers.Port = h.port.Lane("", h.access.Expects)
	h.beat = heartbeat.New(heartbeat.Config{Detect: g.Detect(), Address: cfg.Address.String(), Now: cfg.Now, Dial: n.peers.ConnectBeats, Alarm: cfg.Alarm})
	h.timing.Connect(n.peers, h.beat)

	issuer := pki.NewRegistrar(g, n.replicator, h.port, h.roster, h.joiner)
	h.pki = pki.NewKeeper(g, n.peers, h.access, issuer, n.Reporter)
	h.dirty = dirtylog.NewLog(g, n.replicator, n.peers, cfg.Version, h.pairing, n.Witness, n.dirtyHandler, &n.background)
	h.pairing.Connect(n.casting, h.port, h.dirty, &n.background)
}

// newNamedGroup creates the node of a named group.
func (h *localHost) newNamedGroup(g cluster.GroupInfo, cfg Config) *Node {
	n := h.newNode(g, cfg)
	n.peers = h.peers.ForGroup(n.group, h.port.Lane(g.ID, rpc.NewAccess(n.group).Expects))
	n.assemble(cfg)
	n.attach(&namedGroup{group: n.group, host: h, memberSync: member.NewSync(n.Membership, n.Orders)})
	return n
}
