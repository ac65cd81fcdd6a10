package join

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/outdated"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/timing"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Joiner makes this host create, join or leave a cluster. Its methods run on
// that host, except ResumeBootstrap, which runs on the leader.
type Joiner struct {
	group      *group.Group
	identity   *group.Identity
	replicator *group.Replicator
	membership membershipLock
	reporter   reporter
	peers      *rpc.Peers
	claims     claimSource
	joinMu     lease.Mutex   // held while this host creates or joins a cluster
	left       chan struct{} // closed by [Joiner.forget]
	forget     func()        // makes [election.Node.Run] return and [election.Node.Close] delete this host's data
}

// membershipLock orders the changes of the cluster's members.
type membershipLock interface {
	// Change runs f exclusively of other changes.
	Change(ctx context.Context, f func() error) error
}

// reporter knows this host's state.
type reporter interface {
	// Reported returns this host's current member record.
	Reported() cluster.Member
}

// claimSource knows which VIPs this host claims.
type claimSource interface {
	// Addresses returns them by the name of the group.
	Addresses() map[string][]string
}

// New returns the joiner of this host. g is the default group.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, membership membershipLock, reporter reporter, claims claimSource) *Joiner {
	left := make(chan struct{})
	return &Joiner{
		group:      g,
		identity:   g.Host.Identity,
		replicator: replicator,
		membership: membership,
		reporter:   reporter,
		peers:      peers,
		claims:     claims,
		left:       left,
		forget:     sync.OnceFunc(func() { close(left) }),
	}
}

// HasLeft returns a channel that is closed when this host has left its cluster.
func (j *Joiner) HasLeft() <-chan struct{} { return j.left }

// Init bootstraps a cluster with this host as its only member. On a member it
// does nothing and returns true.
func (j *Joiner) Init(ctx context.Context) (already bool, err error) {
	j.joinMu.Lock()
	defer j.joinMu.Unlock()
	if j.group.IsMember() {
		return true, nil
	}
	if j.group.Settings.Load().Forms != nil {
		return false, hint.New("this host has cluster.expect, so the hosts bootstrap a cluster automatically",
			"`vipd status` says what they wait for; to bootstrap manually, remove `cluster` from the configuration and run `vipd reload`")
	}
	if begun := j.identity.Get().Cluster; begun != "" {
		return false, hint.New("this host has begun to join cluster "+begun, "run the `vipd join` command again, or `vipd leave` to abandon the join")
	}
	return false, j.createCluster(ctx)
}

// createCluster bootstraps a single-member cluster.
func (j *Joiner) createCluster(ctx context.Context) error {
	id := datadir.NewID()
	authority, credentials, err := pki.NewAuthority(id, string(j.group.Self))
	if err != nil {
		return err
	}
	// The identity is stored before the log begins. If a crash interrupts the steps below, [Joiner.ResumeBootstrap]
	// takes the cluster's ID from the identity.
	if err := j.SaveMembership(id, credentials, cluster.Claim{ID: string(j.group.Self), Number: 1, Addresses: j.claims.Addresses()}); err != nil {
		return err
	}
	only := raft.Configuration{Servers: []raft.Server{{ID: j.group.Self, Address: raft.ServerAddress(j.group.Address.String())}}}
	if err := j.group.Raft.BootstrapCluster(only).Error(); err != nil {
		return fmt.Errorf("bootstrap the cluster: %w", err)
	}
	began := j.group.Now()
	j.group.Protocol.StandAlone(j.group.Raft, j.group.Log)
	if err := j.AwaitLeader(ctx); err != nil {
		return err
	}
	j.group.Protocol.Acknowledged(j.group.Raft.CurrentTerm(), j.group.Self, began)
	return j.membership.Change(ctx, func() error { return j.Establish(ctx, id, authority) })
}

// Establish commits the initial state of a new cluster. This host's claim comes
// first: it is already granted, so it must precede any other member's.
func (j *Joiner) Establish(ctx context.Context, id string, a trust.Authority) error {
	claim := j.identity.Get().Claim
	me := j.reporter.Reported()
	first := cluster.State{Cluster: id, Detect: j.group.Detect(), Authority: a, Witness: cluster.Witness{Default: true}}
	for _, c := range []cluster.Command{{Claim: &claim}, {Found: &first}, {Member: &me}} {
		if err := j.replicator.Commit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// ResumeBootstrap completes a bootstrap that was killed before the CA was
// committed.
func (j *Joiner) ResumeBootstrap(ctx context.Context) error {
	return j.membership.Change(ctx, func() error {
		if err := j.replicator.Barrier(ctx); err != nil || j.group.Machine.State().Cluster != "" {
			return err
		}
		id := j.identity.Get().Cluster
		authority, credentials, err := pki.NewAuthority(id, string(j.group.Self))
		if err != nil {
			return err
		}
		if err := j.identity.Change(func(me *datadir.Identity) error {
			me.Credentials = credentials
			me.Authority = authority
			return nil
		}); err != nil {
			return err
		}
		return j.Establish(ctx, id, authority)
	})
}

// AwaitLeader blocks until this host leads.
func (j *Joiner) AwaitLeader(ctx context.Context) error {
	if !j.group.Changed.Until(ctx, func() bool { return j.group.Raft.State() == raft.Leader && j.group.Raft.CommitIndex() > 0 }) {
		return fmt.Errorf("wait for the first election: %w", context.Cause(ctx))
	}
	return nil
}

// Join makes this host a member of the cluster of peer, which may be any
// member. It blocks until this host is a voter, which takes a few T, or has to
// wait for a third host to become one. token comes from [pki.Certificates.CreateToken] on a
// member, and may be empty when resuming an earlier join.
//
// On a member, Join returns true. If that member is not a voter yet or was
// removed, it first asks the leader again to admit it.
func (j *Joiner) Join(ctx context.Context, peer, token string) (already bool, err error) {
	if own, _ := rpc.WithPort(peer); own == j.group.Address.String() {
		return false, hint.New(peer+" is this host itself", "name another host, one that is a member")
	}
	j.joinMu.Lock()
	defer j.joinMu.Unlock()
	if j.group.IsMember() {
		return j.joinAgain(ctx, peer)
	}
	if j.group.Settings.Load().Forms != nil && !j.identity.Get().Left {
		return false, hint.New("this host has cluster.expect, so it joins automatically",
			"`vipd status` says what it waits for; to join manually, remove `cluster` from the configuration and run `vipd reload`")
	}
	if token != "" {
		t, err := trust.ParseToken(token)
		if err != nil {
			return false, cluster.Unknown(err.Error(), "copy the whole token that `vipd token create` printed on a member")
		}
		as := j.peers.As(trust.Join, trust.Keys{Root: t.Authority})
		if err := j.Enrol(ctx, as, peer, pki.EnrolRequest{TokenID: t.ID, Secret: []byte(t.Secret)}); err != nil {
			return false, err
		}
	}
	if j.identity.Get().Credentials == nil {
		return false, pki.ErrNoToken
	}
	// Only a resumed join needs this check. With a token, Enrol has just compared detect.
	if token == "" {
		if err := j.checkDetectUnchanged(ctx, peer); err != nil {
			return false, err
		}
	}
	return false, j.requestAdmission(ctx, peer)
}

// joinAgain is Join on a host that is a member of a cluster.
func (j *Joiner) joinAgain(ctx context.Context, peer string) (already bool, err error) {
	info, err := rpc.ClusterCall.Call(ctx, j.peers, peer, rpc.None{})
	if err != nil {
		// No other error may advise wiping the data directory.
		if errors.Is(err, trust.ErrNotOfCluster) {
			return false, peerport.Refuse(err,
				fmt.Sprintf("this host belongs to cluster %s, and the host at %s does not: %v", j.identity.Get().Cluster, peer, err),
				"if they are two clusters, each has a holder; on the host that should join the other: stop vipd, empty the data directory, "+
					"start vipd and join; if this one was removed, `vipd leave` resets it")
		}
		return false, err
	}
	if j.group.IsVoter(j.group.Self) && slices.Contains(info.Voters, j.group.Self) {
		return true, nil
	}
	return true, j.requestAdmission(ctx, peer) // this host is not a voter yet, or was removed
}

// Enrol obtains a join certificate from the cluster of peer.
func (j *Joiner) Enrol(ctx context.Context, as rpc.Client, peer string, a pki.EnrolRequest) error {
	info, err := rpc.ClusterCall.CallAs(ctx, as, peer, rpc.None{})
	if err != nil {
		return err
	}
	if info.Cluster == "" {
		return hint.New(peer+" belongs to no cluster itself", "name a host that is a member")
	}
	// This is checked before the enrolment, so that a host with the wrong detect gets no certificate.
	if info.Detect != j.group.Detect() {
		return timing.DetectDiffers(j.group.Detect(), info.Detect)
	}
	request, err := trust.NewRequest()
	if err != nil {
		return err
	}
	if a.Key, err = request.Public(); err != nil {
		return err
	}
	a.ID = string(j.group.Self)
	a.Name = j.group.Name
	a.Detect = j.group.Detect()
	var answer pki.EnrolResponse
	if err := j.peers.RetryWithoutLeader(ctx, func() (err error) {
		answer, err = pki.EnrolCall.CallAs(ctx, as, peer, a)
		return err
	}); err != nil {
		return err
	}
	credentials, err := request.Credentials(answer.Certificate)
	if err != nil {
		return fmt.Errorf("the certificate that %s has made: %w", peer, err)
	}
	return j.SaveMembership(answer.Cluster, credentials, cluster.Claim{})
}

// requestAdmission asks the leader to admit this host, which must have a certificate.
func (j *Joiner) requestAdmission(ctx context.Context, peer string) error {
	if outdated.Is(ctx, j.peers, peer) {
		return diag.MemberTooOld(peer).Err()
	}
	me := j.reporter.Reported()
	var answer member.JoinResponse
	if err := j.peers.RetryWithoutLeader(ctx, func() (err error) {
		answer, err = member.JoinCall.Call(ctx, j.peers, peer, me)
		return err
	}); err != nil {
		return err
	}
	if !j.group.Changed.Until(ctx, func() bool { return j.group.IsVoter(j.group.Self) || (answer.Waiting && j.group.IsMember()) }) {
		return fmt.Errorf("wait to be told of the vote: %w", context.Cause(ctx))
	}
	// Raft knows the members before the replicated state has their names, which
	// the operator should see.
	naming, cancel := context.WithTimeout(ctx, max(j.group.Detect(), time.Second))
	defer cancel()
	j.group.Changed.Until(naming, func() bool {
		_, known := j.group.Machine.State().Member(string(j.group.Self))
		return known
	})
	return nil
}

// SaveMembership persists this host's cluster, credentials and granted claim. It fails
// if the host has another cluster's log, whose entries could be mistaken for
// the new cluster's where the terms match.
func (j *Joiner) SaveMembership(cluster string, credentials *trust.Credentials, granted cluster.Claim) error {
	return j.identity.Change(func(id *datadir.Identity) error {
		if id.Cluster != cluster && len(j.group.View.Configuration().Servers) > 0 {
			return hint.New("the data directory has the log of another cluster",
				"if a `vipd recover` was interrupted, repeat it; if not, stop vipd, empty the data directory and start vipd")
		}
		id.Cluster = cluster
		id.Detect = j.group.Detect()
		id.Credentials = credentials
		id.Authority = trust.Authority{}
		id.Granted = granted.Addresses
		id.Claim = granted
		return nil
	})
}

// Remove removes a member, given by name or ID, from the cluster.
func (j *Joiner) Remove(ctx context.Context, name string) error {
	return member.RemoveCall.CallLeader(ctx, j.peers, name)
}

// Removable is a dry run of Remove.
func (j *Joiner) Removable(ctx context.Context, name string) error {
	return member.RemovableCall.CallLeader(ctx, j.peers, name)
}

// checkDetectUnchanged is CheckDetectCurrent on the joining host, since the leader may have forgotten the change.
func (j *Joiner) checkDetectUnchanged(ctx context.Context, peer string) error {
	info, err := rpc.ClusterCall.Call(ctx, j.peers, peer, rpc.None{})
	if err == nil && info.Detect != j.group.Detect() {
		return timing.DetectChangedSinceEnrolment(info.Detect)
	}
	return nil // the request for admission reports an unreachable peer
}
