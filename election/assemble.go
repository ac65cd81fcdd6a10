package election

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/beat"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
)

// assemble wires up a node's components. The caller sets its role, its port and
// the components that it shares with the host.
func (h *localHost) assemble(cfg Config) *Node {
	identity := h.identity
	detect, bound := h.timing.detect, h.timing.bound
	n := &Node{host: h, watched: make(chan struct{}, 1), identity: identity}
	n.store = datadir.NewStore(cfg.Disk, bound, cfg.Log, func(hangs bool) { // called inside a write
		n.protocol.SetHanging(hangs)
		signal(n.watched)
		signal(n.reporter.due)
	})
	id := identity.get().ID
	self, view := raft.ServerID(id), lease.NewView(n.store)
	n.raftGroup = &raftGroup{
		local: h.hostState, self: self, name: cfg.Name, address: cfg.Address, data: n.store, now: cfg.Now, log: cfg.Log,
		namesAtStart: sync.OnceValue(n.store.Names),
		machine:      cluster.NewMachine(func() { n.applied.send(); n.changed.send() }),
		view:         view, protocol: newProtocol(cfg, self, bound, view),
	}
	n.protocol.SetDetect(detect, bound)
	n.settings.Store(cfg.Settings.sorted())
	n.replicator = &replicator{raftGroup: n.raftGroup, ended: make(chan struct{})}
	n.peers = &peers{raftGroup: n.raftGroup}
	n.reporter = &reporter{
		failureChanged: make(chan struct{}, 1),
		raftGroup:      n.raftGroup, store: n.store, identity: identity, peers: n.peers, due: make(chan struct{}, 1),
		member: cluster.Member{
			ID: id, Name: cfg.Name, Address: cfg.Address.String(), Version: cfg.Version, Witness: cfg.Witness,
		},
		condition: Condition{Fitness: lease.Unable, Reason: "just started", Priority: cluster.DefaultPriority},
	}
	n.store.OnFull(n.reporter.applyFitness)
	n.membership = &membership{
		raftGroup: n.raftGroup, replicator: n.replicator, peers: n.peers, changing: make(chan struct{}, 1),
	}
	n.Mover = &Mover{raftGroup: n.raftGroup, replicator: n.replicator, reporter: n.reporter, peers: n.peers}
	n.Holders = &Holders{raftGroup: n.raftGroup, replicator: n.replicator}
	n.Witness = &Witness{raftGroup: n.raftGroup, replicator: n.replicator, peers: n.peers, store: n.store, membership: n.membership}
	n.membership.witness = n.Witness
	n.witnessFails = n.Witness.fails
	n.downtimeTracker = &downtimeTracker{
		raftGroup: n.raftGroup, reporter: n.reporter, replicator: n.replicator, peers: n.peers, marks: h.marks, disk: cfg.Disk,
		started: cfg.Now(), stamped: cfg.Disk.Stamped(), due: make(chan struct{}, 1),
		writing: make(chan struct{}, 1),
	}
	if h.restore().pending() || h.pairing.state.Load().rewound { // the timestamp may be of a holder in entries that this host has discarded
		n.downtimeTracker.stamped = time.Time{}
	}
	n.casting = &casting{raftGroup: n.raftGroup, pairing: h.pairing, peers: n.peers, reporter: n.reporter, tenures: n.downtimeTracker}
	h.pairing.ended.Delete(n.group.ID)
	n.handleWith(Handlers{})
	n.inherit(cfg.Resume)
	return n
}

// newDefaultGroup creates the default group's node along with the host. The
// port does not accept connections yet, because the node must read its log to
// know which hosts to admit.
func newDefaultGroup(cfg Config, id datadir.Identity, stored storedMarks, votes storedPair) *Node {
	h := &localHost{hostState: &hostState{
		identity: &ownIdentity{id: id}, groups: new(groups),
		turns: make(chan struct{}, maxTurns), openStore: cfg.Store,
	}}
	h.timing = newTiming(h, cfg.Detect)
	h.marks = newMarks(h, stored)
	h.restore = h.marks.restoreState
	h.pairing = newPairing(h, votes, cfg)
	n := h.assemble(cfg)
	n.role, h.background = h, &n.background
	h.cluster, h.peers, h.voter, h.handlers = n.raftGroup, n.peers, n.Witness, &n.handlers
	h.identity.store = n.store
	h.roster = &roster{membership: n.membership, groups: h.groups}
	n.claims = &claims{
		raftGroup: n.raftGroup, identity: h.identity, replicator: n.replicator, peers: n.peers,
		unclaimed: id.Claim.Number == 0, established: id.Established,
	}
	left := make(chan struct{})
	n.joiner = &joiner{
		raftGroup: n.raftGroup, identity: h.identity, replicator: n.replicator, membership: n.membership, reporter: n.reporter, peers: n.peers,
		claims: n.claims, left: left, forget: sync.OnceFunc(func() { close(left) }),
	}
	h.bootstrap = &bootstrap{raftGroup: n.raftGroup, identity: h.identity, peers: n.peers, joiner: n.joiner}
	n.peers.ofHost, n.peers.secret = n.peers, h.bootstrap.secretKeys
	access := &access{raftGroup: n.raftGroup}
	h.port = link.New(link.Config{
		Listener: cfg.Listener, Dial: n.peers.dialer(cfg.Dial), Wire: cfg.Wire, Keys: n.peers.keys,
		Admits: access.admits, Removed: h.noteRemoved, IsMember: access.isPeerIP, Log: cfg.Log,
		Greet: h.marks.greeting, Greeted: h.marks.checkGreeting,
	})
	n.peers.port = h.port.Lane("", access.expects)
	h.beat = beat.New(beat.Config{Detect: n.detect(), Address: cfg.Address.String(), Now: cfg.Now, Dial: n.peers.connectBeats, Alarm: cfg.Alarm})
	n.PKI = &PKI{
		raftGroup: n.raftGroup, identity: h.identity, access: access, peers: n.peers, reporter: n.reporter,
		due: make(chan struct{}, 1), groupDue: make(chan struct{}, 1),
		registrar: &registrar{raftGroup: n.raftGroup, port: h.port, replicator: n.replicator, roster: h.roster, joiner: n.joiner},
	}
	h.dirty = &dirtyLog{
		raftGroup: n.raftGroup, member: n.reporter.member, replicator: n.replicator, peers: n.peers,
		handlers: h.handlers, background: &n.background,
		board: &fenceBoard{cluster: n.raftGroup, replicator: n.replicator, peers: n.peers, background: &n.background},
	}
	h.pairing.update(func(s *pairState) { s.carried = loadCarried(n.data) })
	h.dirty.witness, h.dial = n.Witness, cfg.Dial
	h.joiner, h.claims, h.pki = n.joiner, n.claims, n.PKI
	return n
}

// newNamedGroup creates the node of a named group.
func (h *localHost) newNamedGroup(g cluster.Group, cfg Config) *Node {
	n := h.assemble(cfg)
	n.group, n.role = g, &namedGroup{membership: n.membership, cluster: h.cluster, ofCluster: h.witness, store: n.store}
	n.peers.ofHost, n.peers.secret = h.peers, h.peers.secret
	n.joiner, n.claims, n.PKI = h.joiner, h.claims, h.pki
	n.peers.port = h.port.Lane(g.ID, (&access{raftGroup: n.raftGroup}).expects)
	return n
}
