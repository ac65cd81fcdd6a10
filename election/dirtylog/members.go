package dirtylog

import (
	"context"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file shows package dirty the members of one group, and carries its calls to them. Package dirty decides whether
// a service may start: every other host must be clean, which means that the service is known not to run there, or be
// fenced. It knows nothing of Raft, and this file decides nothing.
//
// Besides the records in the cluster's log, each group's own log has evidence too: the
// unreleased holders, which have lost the lease without reporting that their service has stopped, and a failed stop in
// a member's record. A proof that a host is clean must clear those too.

//nolint:gochecknoglobals // never changed
var (
	apiFence   = rpc.Command[dirty.Order]{Path: "/dirty/fence", Scope: rpc.PerGroup, Timeout: rpc.NoTimeout, SurvivesElection: true}
	apiConfirm = rpc.Command[rpc.None]{Path: "/dirty/confirm", Scope: rpc.PerGroup, SurvivesElection: true}
	apiClear   = rpc.Command[clearRequest]{Path: "/dirty/acquit", Scope: rpc.PerGroup, Leader: true, Timeout: rpc.RetryTimeout}

	apiForgetUnmanaged = rpc.Command[string]{Path: "/dirty/forget-unmanaged", Scope: rpc.PerGroup, Leader: true, Timeout: rpc.RetryTimeout}
)

// clearRequest has the arguments of [Members.Acquit].
type clearRequest struct {
	ID   string `json:"id"`   // the host that is proven clean
	Term uint64 `json:"term"` // the proof covers only its tenures before this term
}

// Members implements [dirty.Members] for one group.
type Members struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
	reporter   recordSender
	ofCluster  cutOffWatcher        // explains why the cluster's leader cannot be reached
	handler    func() dirty.Handler // carries out the peers' requests; returns nil if the host has none
}

// NewMembers returns the members of a group. handler returns nil if the host has none.
func NewMembers(
	g *group.Group,
	replicator *group.Replicator,
	peers *rpc.Peers,
	reporter recordSender,
	ofCluster cutOffWatcher,
	handler func() dirty.Handler,
) *Members {
	return &Members{
		group:      g,
		replicator: replicator,
		peers:      peers,
		reporter:   reporter,
		ofCluster:  ofCluster,
		handler:    handler,
	}
}

// recordSender reports the members' records to the leader of the group.
type recordSender interface {
	// Reported returns this host's current record.
	Reported() cluster.Member
	// Send asks the leader to replace a member's record.
	Send(ctx context.Context, m cluster.Member) error
	// SetUnmanaged changes [cluster.Member.Unmanaged] in this host's record.
	SetUnmanaged(unmanaged bool)
}

// Peers returns the other hosts in the group's latest configuration. Only the leader hears from all of them, so Heard
// and Absent mean little elsewhere.
func (d *Members) Peers() (all []dirty.Peer) {
	for _, s := range d.group.View.Configuration().Servers {
		if s.ID != d.group.Self && !lease.IsStored(s.ID) {
			_, m, _ := d.group.Find(string(s.ID))
			if known, ok := d.group.Host.Cluster.Machine.State().Member(m.ID); ok { // a new group has no record of a silent host
				m.Name = known.Name
			}
			all = append(all, dirty.Peer{
				ID: m.ID, Name: m.Name, Address: m.Address, StopFailure: m.StopFailure,
				Held: LastTermOf(d.group.Machine.State().History, m.Name), Candidate: !m.Witness, Unmanaged: m.Unmanaged,
				Heard: d.group.Reachable(s.ID), Absent: m.Stopped || d.group.Contact(s.ID, d.group.Leader()) > d.group.Detect(),
			})
		}
	}
	return all
}

// Scope returns the group's VIPs, hosts and leader as this host knows them. Unreleased leaves out the leader, which
// answers for its own service.
func (d *Members) Scope() dirty.Scope {
	st := d.group.Machine.State()
	s := dirty.Scope{
		Hosts:  []string{d.group.Name},
		Leader: string(d.group.Leader()),
		Term:   d.group.Raft.CurrentTerm(),
		Detect: d.group.Detect(),
	}
	for _, prefix := range d.group.Settings.Load().Addresses {
		address, _, _ := strings.Cut(prefix, "/")
		s.Addresses = append(s.Addresses, address)
	}
	for _, m := range st.Members {
		if m.ID != string(d.group.Self) && (len(m.Addresses) > 0 || m.NoAddress) {
			s.Hosts = append(s.Hosts, m.Name)
		}
	}
	for _, id := range d.group.View.Voters() {
		s.Voters = append(s.Voters, string(id))
	}
	for _, h := range Unreleased(st) {
		if h.ID != s.Leader {
			s.Unreleased = append(s.Unreleased, dirty.Identity(h))
		}
	}
	return s
}

// HasLease reports whether this host has the group's lease.
func (d *Members) HasLease() bool {
	_, until := d.group.Protocol.Current()
	return until != 0
}

// Outage returns how long this host had heard no leader when it was elected, beyond what an ordinary failover takes,
// and how long it has led since. After a long outage the other hosts may be merely starting up.
func (d *Members) Outage() (lasted, led time.Duration) {
	heard, _ := d.group.Protocol.LastHeard()
	elected := d.group.Protocol.LedSince()
	lasted = elected.Sub(heard) - d.group.Detect() - d.group.Settings.Load().Grace
	if heard == 0 {
		lasted = time.Hour // this host has only just started
	}
	return lasted, d.group.Now().Sub(elected)
}

// AwaitState blocks until this leader has applied the entries of earlier terms. Until then, the leader's state may lack
// the previous holder.
func (d *Members) AwaitState(ctx context.Context) error {
	return d.replicator.AwaitState(ctx)
}

// addressOf returns the address of a member, or "" if the group has no such member.
func (d *Members) addressOf(id string) string {
	s, _, _ := d.group.Find(id)
	return string(s.Address)
}

// Ask asks a member what may run there.
func (d *Members) Ask(ctx context.Context, id string, q dirty.Question) (dirty.Answer, error) {
	return apiAskDirty.Call(ctx, d.peers, d.addressOf(id), q)
}

// Reserve announces that this host is about to fence a member, and fails with [dirty.ErrNeeded] if a quorum needs that
// member.
func (d *Members) Reserve(ctx context.Context, id string, during time.Duration) error {
	// This group is checked first, since its contacts may differ from those of the cluster's leader. A refusal here
	// then leaves no reservation behind, which would count the member as gone for the other groups.
	if !d.group.HasQuorumWithout([]string{id}) {
		return dirty.ErrNeeded
	}
	switch granted, err := ReserveCall.CallLeader(ctx, d.peers, Reservation{id, d.group.Info.Name, during}); {
	case granted:
		return nil
	case err != nil:
		return d.ofCluster.NoteCutOff(err)
	}
	return dirty.ErrNeeded
}

// FenceFrom asks the member id to carry out a fence, and waits for the result. That member is not the target.
func (d *Members) FenceFrom(ctx context.Context, id string, o dirty.Order) error {
	return apiFence.Call(ctx, d.peers, d.addressOf(id), o)
}

// ConfirmOn passes an operator's confirmation that the service has stopped to the member that it is about.
func (d *Members) ConfirmOn(ctx context.Context, id string) error {
	return apiConfirm.Call(ctx, d.peers, d.addressOf(id), rpc.None{})
}

// Acquit has the group's leader remove a host from the unreleased holders and erase its failed stop, unless the host
// has held in term or a later one.
func (d *Members) Acquit(ctx context.Context, id string, term uint64) error {
	return apiClear.CallLeader(ctx, d.peers, clearRequest{id, term})
}

// ReportUnmanaged sets whether an operator may run the service on this host by hand. It does not wait for the log.
func (d *Members) ReportUnmanaged(unmanaged bool) {
	d.reporter.SetUnmanaged(unmanaged)
}

// AwaitReport sends this host's member record to the leader, and waits for the answer.
func (d *Members) AwaitReport(ctx context.Context) {
	_ = d.reporter.Send(ctx, d.reporter.Reported()) // the reporter sends the record again after a failure
}

// ForgetUnmanaged clears [cluster.Member.Unmanaged] for another member, until the member reports the flag again.
func (d *Members) ForgetUnmanaged(ctx context.Context, id string) error {
	return apiForgetUnmanaged.CallLeader(ctx, d.peers, id)
}

// serveForget serves [Members.ForgetUnmanaged] on the leader.
func (d *Members) serveForget(ctx context.Context, id string) error {
	// The wait precedes the read, since the commit replaces the member's whole record. A stale copy would undo later
	// reports.
	if err := d.AwaitState(ctx); err != nil {
		return err
	}
	m, _ := d.group.Machine.State().Member(id)
	if !m.Unmanaged {
		return nil
	}
	m.Unmanaged = false
	return d.replicator.Commit(ctx, cluster.Command{Member: &m})
}

// Route registers the peer calls of the group.
func (d *Members) Route(r *rpc.Router) {
	with := func(f func(dirty.Handler) error) error {
		if h := d.handler(); h != nil {
			return f(h)
		}
		return rpc.ErrUnsupported
	}
	apiFence.Handle(r, func(ctx context.Context, o dirty.Order) error {
		return with(func(h dirty.Handler) error { return h.FenceHere(ctx, o) })
	})
	apiConfirm.Handle(r, func(ctx context.Context, _ rpc.None) error {
		return with(func(h dirty.Handler) error { return h.ConfirmHere(ctx) })
	})
	apiForgetUnmanaged.Handle(r, d.serveForget)
	apiClear.Handle(r, d.clearHost)
}

// clearHost serves [Members.Acquit] on the leader.
func (d *Members) clearHost(ctx context.Context, a clearRequest) error {
	// The wait precedes the read. A new leader's state may lack the entry to clear, or a later tenure of the host that
	// the proof does not cover.
	if err := d.replicator.AwaitState(ctx); err != nil {
		return err
	}
	// The leader may be holding in a term that the history does not have yet.
	if raft.ServerID(a.ID) == d.group.Self {
		return nil
	}
	for _, c := range ClearCommands(d.group.Machine.State(), a.ID, a.Term) {
		if err := d.replicator.Commit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
