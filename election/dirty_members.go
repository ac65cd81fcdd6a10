package election

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/dirtylog"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/dirty"
)

//nolint:gochecknoglobals // never changed
var (
	apiFence   = command[dirty.Order]{path: "/dirty/fence", scope: perGroup, timeout: noTimeout, survivesElection: true}
	apiConfirm = command[none]{path: "/dirty/confirm", scope: perGroup, survivesElection: true}
	apiClear   = command[clearRequest]{path: "/dirty/acquit", scope: perGroup, leader: true, timeout: retryTimeout}

	apiForgetUnmanaged = command[string]{path: "/dirty/forget-unmanaged", scope: perGroup, leader: true, timeout: retryTimeout}
)

// clearRequest has the arguments of [dirty.Members].Acquit.
type clearRequest struct {
	ID   string `json:"id"`
	Term uint64 `json:"term"`
}

// dirtyMembers implements [dirty.Members].
type dirtyMembers struct {
	group      *raftGroup
	replicator *replicator
	peers      *peers
	claims     claimSource
	reporter   recordSender
	ofCluster  cutOffWatcher
	handler    func() dirty.Handler // returns nil if the host has none
}

// newDirtyMembers returns the members of a group. handler returns nil if the host has none.
func newDirtyMembers(
	g *raftGroup,
	replicator *replicator,
	peers *peers,
	claims claimSource,
	reporter recordSender,
	ofCluster cutOffWatcher,
	handler func() dirty.Handler,
) *dirtyMembers {
	return &dirtyMembers{
		group:      g,
		replicator: replicator,
		peers:      peers,
		claims:     claims,
		reporter:   reporter,
		ofCluster:  ofCluster,
		handler:    handler,
	}
}

// claimSource knows which VIPs this host claims.
type claimSource interface {
	// get returns them by the name of the group.
	get() map[string][]string
}

// recordSender reports the members' records to the leader of the group.
type recordSender interface {
	// reported returns this host's current record.
	reported() cluster.Member
	// send asks the leader to replace a member's record.
	send(ctx context.Context, m cluster.Member) error
	// setUnmanaged changes [cluster.Member.Unmanaged] in this host's record.
	setUnmanaged(unmanaged bool)
}

func (d *dirtyMembers) Peers() (all []dirty.Peer) {
	for _, s := range d.group.view.Configuration().Servers {
		if s.ID != d.group.self && !lease.IsStored(s.ID) {
			_, m, _ := d.group.find(string(s.ID))
			if known, ok := d.group.local.cluster.machine.State().Member(m.ID); ok { // a new group has no record of a silent host
				m.Name, m.Version = known.Name, known.Version
			}
			all = append(all, dirty.Peer{
				Identity: dirty.Identity{ID: m.ID, Name: m.Name, Address: m.Address}, Version: m.Version, StopFailure: m.StopFailure,
				Held: dirtylog.LastTermOf(d.group.machine.State().History, m.Name), Candidate: !m.Witness, Paused: m.Paused, Unmanaged: m.Unmanaged,
				Heard: d.group.reachable(s.ID), Absent: m.Stopped || d.group.contact(s.ID, d.group.leader()) > d.group.detect(),
			})
		}
	}
	return all
}

func (d *dirtyMembers) Scope() dirty.Scope {
	st := d.group.machine.State()
	s := dirty.Scope{Claimed: d.claims.get()[d.group.info.Name], Hosts: []string{d.group.name}, Leader: string(d.group.leader()), Term: d.group.raft.CurrentTerm(), Detect: d.group.detect()}
	for _, prefix := range d.group.settings.Load().Addresses {
		address, _, _ := strings.Cut(prefix, "/")
		s.Bound = append(s.Bound, address)
	}
	for _, m := range st.Members {
		if m.ID != string(d.group.self) && (len(m.Addresses) > 0 || m.NoAddress) {
			s.Hosts = append(s.Hosts, m.Name)
		}
	}
	for _, id := range d.group.view.Voters() {
		s.Voters = append(s.Voters, string(id))
	}
	for _, h := range dirtylog.Unreleased(st) {
		if h.ID != s.Leader {
			s.Unreleased = append(s.Unreleased, dirty.Identity(h))
		}
	}
	return s
}

func (d *dirtyMembers) Outage() (lasted, led time.Duration) {
	heard, _ := d.group.protocol.LastHeard()
	elected := d.group.protocol.LedSince()
	if lasted = elected.Sub(heard) - d.group.detect() - d.group.settings.Load().Grace; heard == 0 {
		lasted = time.Hour // it has only just started
	}
	return lasted, d.group.now().Sub(elected)
}

func (d *dirtyMembers) AwaitState(ctx context.Context) error {
	return d.replicator.awaitState(ctx)
}

func (d *dirtyMembers) addressOf(id string) string {
	s, _, _ := d.group.find(id)
	return string(s.Address)
}

func (d *dirtyMembers) Ask(ctx context.Context, id string, q dirty.Question) (dirty.Answer, error) {
	a, err := apiAskDirty.call(ctx, d.peers, d.addressOf(id), q)
	return a, translateLegacy(err)
}

// Reserve asks this group first, whose contacts may differ from those of the cluster's leader.
func (d *dirtyMembers) Reserve(ctx context.Context, id string, during time.Duration) error {
	if !d.group.hasQuorumWithout([]string{id}) {
		return dirty.ErrNeeded
	}
	switch granted, err := apiReserve.callLeader(ctx, d.peers, reservation{id, d.group.info.Name, during}); {
	case granted, errors.Is(err, errLegacyPeer):
		return nil
	case err != nil:
		return d.ofCluster.noteCutOff(err)
	}
	return dirty.ErrNeeded
}

func (d *dirtyMembers) FenceFrom(ctx context.Context, id string, o dirty.Order) error {
	return translateLegacy(apiFence.call(ctx, d.peers, d.addressOf(id), o))
}

func (d *dirtyMembers) ConfirmOn(ctx context.Context, id string) error {
	return translateLegacy(apiConfirm.call(ctx, d.peers, d.addressOf(id), none{}))
}

// Acquit can only have a leader of an earlier release forget the failure.
func (d *dirtyMembers) Acquit(ctx context.Context, id string, term uint64) error {
	err := apiClear.callLeader(ctx, d.peers, clearRequest{id, term})
	if !errors.Is(err, errLegacyPeer) {
		return err
	}
	st := d.group.machine.State()
	if m, _ := st.Member(id); dirty.Untag(m.StopFailure) != "" {
		m.StopFailure = ""
		if err := d.reporter.send(ctx, m); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(st.Unfenced, func(h cluster.Holder) bool { return h.ID == id }) {
		return dirty.ErrEarlierRelease
	}
	return nil
}

func (d *dirtyMembers) ReportUnmanaged(unmanaged bool) {
	d.reporter.setUnmanaged(unmanaged)
}

func (d *dirtyMembers) AwaitReport(ctx context.Context) {
	_ = d.reporter.send(ctx, d.reporter.reported()) // [reporter.reportLoop] repeats it
}

func (d *dirtyMembers) ForgetUnmanaged(ctx context.Context, id string) error {
	return translateLegacy(apiForgetUnmanaged.callLeader(ctx, d.peers, id))
}

// serveForget runs on the leader.
func (d *dirtyMembers) serveForget(ctx context.Context, id string) error {
	if err := d.AwaitState(ctx); err != nil {
		return err
	}
	m, _ := d.group.machine.State().Member(id)
	if !m.Unmanaged {
		return nil
	}
	m.Unmanaged = false
	return d.replicator.commit(ctx, cluster.Command{Member: &m})
}

func (d *dirtyMembers) route(r *router) {
	with := func(f func(dirty.Handler) error) error {
		if h := d.handler(); h != nil {
			return f(h)
		}
		return errUnsupported
	}
	apiFence.handle(r, func(ctx context.Context, o dirty.Order) error {
		return with(func(h dirty.Handler) error { return h.FenceHere(ctx, o) })
	})
	apiConfirm.handle(r, func(ctx context.Context, _ none) error {
		return with(func(h dirty.Handler) error { return h.ConfirmHere(ctx) })
	})
	apiForgetUnmanaged.handle(r, d.serveForget)
	apiClear.handle(r, d.clearHost)
}

// clearHost runs on the leader.
func (d *dirtyMembers) clearHost(ctx context.Context, a clearRequest) error {
	if err := d.replicator.awaitState(ctx); err != nil {
		return err
	}
	if raft.ServerID(a.ID) == d.group.self {
		return nil
	}
	for _, c := range dirtylog.ClearCommands(d.group.machine.State(), a.ID, a.Term) {
		if err := d.replicator.commit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
