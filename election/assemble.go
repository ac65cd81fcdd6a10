package election

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/beat"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
)

// newNode returns a node with only its Raft group. The caller gives it its peers, and calls [Node.assemble].
func (h *localHost) newNode(cfg Config) *Node {
	detect, bound := h.timing.current()
	n := &Node{host: h, version: cfg.Version, identity: h.shared.identity, watched: make(chan struct{}, 1)}
	n.store = datadir.NewStore(cfg.Disk, bound, cfg.Log, func(hangs bool) { // called inside a write
		n.group.protocol.SetHanging(hangs)
		signal(n.watched)
		n.reporter.wake()
	})
	self := raft.ServerID(h.shared.identity.get().ID)
	view := lease.NewView(n.store)
	machine := cluster.NewMachine(func() {
		n.applied.send()
		n.group.changed.send()
	})
	n.group = &raftGroup{
		local:        h.shared,
		self:         self,
		name:         cfg.Name,
		address:      cfg.Address,
		data:         n.store,
		now:          cfg.Now,
		log:          cfg.Log,
		namesAtStart: sync.OnceValue(n.store.Names),
		machine:      machine,
		view:         view,
		protocol:     newProtocol(cfg, self, bound, view),
	}
	n.group.protocol.SetDetect(detect, bound)
	n.group.setSettings(cfg.Settings)
	return n
}

// assemble builds the components that every group has.
func (n *Node) assemble(cfg Config) {
	h := n.host
	g := n.group
	n.replicator = newReplicator(g)
	n.reporter = newReporter(g, n.replicator, n.peers, cluster.Member{
		ID: string(g.self), Name: cfg.Name, Address: cfg.Address.String(), Version: cfg.Version, Witness: cfg.Witness,
	})
	n.store.OnFull(n.reporter.applyFitness)
	n.orders = newOrders(g, n.replicator, n.peers, cfg.Version)
	n.checker = newLogChecker(g, n.peers, h.marks, n.reporter)

	n.tenures = newDowntimeTracker(g, n.replicator, n.peers, cfg.Disk, n.reporter, h.marks, h.pairing)
	if h.shared.restore().pending() || h.pairing.wasRewound() { // the timestamp may be of a holder in entries that this host has discarded
		n.tenures.ignoreStamp()
	}
	n.casting = h.pairing.newVote(g, n.replicator, n.peers, n.reporter, n.tenures)
	n.reporter.connect(n.casting)

	tryStore := func(ctx context.Context, at string) error { return n.handlers.Load().TryStore(ctx, at) }
	n.witness = newStoreVote(g, n.peers, n.casting, tryStore)
	g.witnessFails = n.witness.fails
	n.membership = newMembership(g, n.replicator, n.peers, n.witness)
	n.mover = newMover(g, n.replicator, n.peers, n.reporter, n.orders)
	n.holders = newHolderLog(g, n.replicator, n.peers, h.pairing)

	n.Mover = &Mover{group: g, mover: n.mover}
	n.Holders = &Holders{group: g, holders: n.holders}
	n.Witness = &Witness{group: g, vote: n.witness, membership: n.membership}
	n.handleWith(Handlers{})
	n.inherit(cfg.Resume)
}

// attach gives an assembled node its role, and the components that need those of the host.
func (n *Node) attach(r role) {
	h := n.host
	n.role = r
	n.group.role = r
	n.dirtyMembers = newDirtyMembers(n.group, n.replicator, n.peers, h.claims, n.reporter, h.voter, n.dirtyHandler)
	n.PKI = &PKI{group: h.shared.cluster, certs: h.pki}
}

// newDefaultGroup creates the default group's node along with the host. The
// port does not accept connections yet, because the node must read its log to
// know which hosts to admit.
func newDefaultGroup(cfg Config, id datadir.Identity, stored storedMarks, votes storedPair) *Node {
	h := &localHost{shared: newHostState(id, cfg.Store), dial: cfg.Dial}
	h.timing = newTiming(h.shared, cfg.Detect)
	h.marks = newMarks(h.shared, stored)
	h.shared.restore = h.marks.restoreState
	h.pairing = newPairing(h.shared, h.marks, votes, pairConfig{
		Started:   cfg.Now(),
		TimeOfDay: cfg.TimeOfDay,
		Boot:      cfg.Boot,
		Active:    cfg.Resume != nil && cfg.Resume.Paired,
	})

	n := h.newNode(cfg)
	n.peers = newPeers(n.group)
	n.assemble(cfg)
	h.assemble(n, cfg)
	n.attach(h)
	return n
}

// assemble builds the components that a host has once, on the node n of the default group.
func (h *localHost) assemble(n *Node, cfg Config) {
	g := n.group
	h.shared.cluster = g
	h.shared.identity.store = n.store
	h.peers = n.peers
	h.voter = n.witness
	h.handlers = &n.handlers

	h.roster = newRoster(n.membership, h.marks, h.pairing)
	h.detectChanger = newDetectChanger(g, n.replicator, n.peers, h.roster)
	h.claims = newClaims(g, n.replicator, n.peers)
	h.joiner = newJoiner(g, n.replicator, n.peers, n.membership, n.reporter, h.claims)
	h.bootstrap = newBootstrap(h.joiner)
	n.peers.secret = h.bootstrap.secretKeys

	h.access = newAccess(g)
	h.marks.connect(n.peers, h.pairing)
	h.port = link.New(link.Config{
		Listener: cfg.Listener, Dial: n.peers.dialer(cfg.Dial), Wire: cfg.Wire, Keys: n.peers.keys,
		Admits: h.access.admits, Removed: h.shared.noteRemoved, IsMember: h.access.isPeerIP, Log: cfg.Log,
		Greet: h.marks.greeting, Greeted: h.marks.checkGreeting,
	})
	n.peers.port = h.port.Lane("", h.access.expects)
	h.beat = beat.New(beat.Config{Detect: g.detect(), Address: cfg.Address.String(), Now: cfg.Now, Dial: n.peers.connectBeats, Alarm: cfg.Alarm})
	h.timing.connect(n.peers, h.beat)

	issuer := newRegistrar(g, n.replicator, h.port, h.roster, h.joiner)
	h.pki = newCertKeeper(g, n.peers, h.access, issuer, n.reporter)
	h.dirty = newDirtyLog(g, n.replicator, n.peers, cfg.Version, h.pairing, n.witness, n.dirtyHandler, &n.background)
	h.pairing.connect(n.casting, h.port, h.dirty, &n.background)
}

// newNamedGroup creates the node of a named group.
func (h *localHost) newNamedGroup(g cluster.Group, cfg Config) *Node {
	n := h.newNode(cfg)
	n.peers = h.peers.forGroup(n.group, h.port.Lane(g.ID, newAccess(n.group).expects))
	n.assemble(cfg)
	n.group.info = g
	n.attach(&namedGroup{group: n.group, host: h, memberSync: newMemberSync(n.membership, n.orders)})
	return n
}
