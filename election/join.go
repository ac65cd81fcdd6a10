package election

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/trust"
)

// joiner makes this host a member of a cluster, and takes it out. Its methods run on the host that
// founds, joins or leaves a cluster. But resumeFounding runs on the leader.
type joiner struct {
	*raftGroup
	identity   *ownIdentity
	replicator *replicator
	membership *membership
	reporter   *reporter
	peers      *peers
	claims     *claims
	entering   lease.Mutex   // locked while this host founds or joins a cluster
	left       chan struct{} // closed by forget
	forget     func()        // makes [Node.Run] end, and [Node.Close] remove the data of this host
}

// Init founds a cluster with this host as the only member. On a member it does nothing and returns
// true.
func (j *joiner) Init(ctx context.Context) (already bool, err error) {
	j.entering.Lock()
	defer j.entering.Unlock()
	if j.isMember() {
		return true, nil
	}
	if j.settings.Load().Forms != nil {
		return false, hint.New("this host has cluster.expect, with which the hosts form a cluster by themselves", "`vipd status` says what they wait for; to found one by hand, take `cluster` out of the configuration and type `vipd reload`")
	}
	if begun := j.identity.get().Cluster; begun != "" {
		return false, hint.New("this host has begun to join cluster "+begun, "type the `vipd join` command again, or `vipd leave` to give that up")
	}
	return false, j.found(ctx)
}

// found founds a cluster of this host alone.
func (j *joiner) found(ctx context.Context) error {
	id := datadir.NewID()
	authority, credentials, err := newAuthority(id, string(j.self))
	if err != nil {
		return err
	}
	if err := j.adopt(id, credentials, cluster.Claim{ID: string(j.self), Number: 1, Addresses: j.claims.get()}); err != nil {
		return err
	}
	only := raft.Configuration{Servers: []raft.Server{{ID: j.self, Address: raft.ServerAddress(j.address.String())}}}
	if err := j.raft.BootstrapCluster(only).Error(); err != nil {
		return fmt.Errorf("found the cluster: %w", err)
	}
	began := j.now()
	j.protocol.StandAlone(j.raft, j.log)
	if err := j.awaitLeader(ctx); err != nil {
		return err
	}
	j.protocol.Acknowledged(j.raft.CurrentTerm(), j.self, began)
	return j.membership.change(ctx, func() error { return j.establish(ctx, id, authority) })
}

// newAuthority makes the CA of a cluster, and the certificate of its first member.
func newAuthority(cluster, member string) (trust.Authority, *trust.Credentials, error) {
	now := time.Now()
	authority, err := trust.NewAuthority(cluster, now)
	if err != nil {
		return authority, nil, fmt.Errorf("make a CA: %w", err)
	}
	credentials, err := trust.Issue(authority, cluster, member, now)
	if err != nil {
		return authority, nil, fmt.Errorf("make a certificate: %w", err)
	}
	return authority, credentials, nil
}

// establish writes the state of a new cluster into the log. The claim of the founder comes first: it is
// granted already, and no other member may claim before it is in the log.
func (j *joiner) establish(ctx context.Context, id string, a trust.Authority) error {
	claim, me := j.identity.get().Claim, j.reporter.reported()
	for _, c := range []cluster.Command{{Claim: &claim}, {Found: &cluster.State{Cluster: id, Detect: j.detect(), Authority: a}}, {Member: &me}} {
		if err := j.replicator.commit(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// resumeFounding completes the work of a founder that was killed before its CA was in the log.
func (j *joiner) resumeFounding(ctx context.Context) error {
	return j.membership.change(ctx, func() error {
		if err := j.replicator.settled(ctx); err != nil || j.machine.State().Cluster != "" {
			return err
		}
		id := j.identity.get().Cluster
		authority, credentials, err := newAuthority(id, string(j.self))
		if err != nil {
			return err
		}
		if err := j.identity.change(func(me *datadir.Identity) error { me.Credentials, me.Authority = credentials, authority; return nil }); err != nil {
			return err
		}
		return j.establish(ctx, id, authority)
	})
}

// awaitLeader blocks until this host leads.
func (j *joiner) awaitLeader(ctx context.Context) error {
	if !j.changed.until(ctx, func() bool { return j.raft.State() == raft.Leader && j.raft.CommitIndex() > 0 }) {
		return fmt.Errorf("wait for the first election: %w", context.Cause(ctx))
	}
	return nil
}

// Join makes this host a member of the cluster of the host at peer, which may be any member. It
// blocks until this host has its vote, which takes a few times T, or until this host has to wait
// for a third host to get the vote. token comes from [PKI.CreateToken] on a member; it may be empty
// on a host that has begun to join before.
//
// On a member Join returns true. If that member has no vote yet, or was removed, Join first asks
// the leader again to let this host in.
func (j *joiner) Join(ctx context.Context, peer, token string) (already bool, err error) {
	if own, _ := withPort(peer); own == j.address.String() {
		return false, hint.New(peer+" is this host itself", "name another host, one that is a member")
	}
	j.entering.Lock()
	defer j.entering.Unlock()
	if j.isMember() {
		return j.joinAgain(ctx, peer)
	}
	if j.settings.Load().Forms != nil && !j.identity.get().Left {
		return false, hint.New("this host has cluster.expect, with which it joins by itself", "`vipd status` says what it waits for; to join by hand, take `cluster` out of the configuration and type `vipd reload`")
	}
	if token != "" {
		t, err := trust.ParseToken(token)
		if err != nil {
			return false, cluster.Unknown(err.Error(), "copy the whole of what `vipd token create` has printed on a member")
		}
		as := j.peers.as(trust.Join, trust.Keys{Root: t.Authority})
		if err := j.enrol(ctx, as, peer, enrolRequest{TokenID: t.ID, Secret: []byte(t.Secret)}); err != nil {
			return false, err
		}
	}
	if j.identity.get().Credentials == nil {
		return false, errNoToken
	}
	return false, j.enter(ctx, peer)
}

// joinAgain is Join on a host that is a member of a cluster.
func (j *joiner) joinAgain(ctx context.Context, peer string) (already bool, err error) {
	info, err := apiCluster.call(ctx, j.peers, peer, none{})
	if err != nil {
		// After any other error, no host shall begin anew.
		if errors.Is(err, trust.ErrNotOfCluster) {
			return false, link.Refuse(err,
				fmt.Sprintf("this host belongs to cluster %s, and the host at %s does not: %v", j.identity.get().Cluster, peer, err),
				"if they are two clusters, each has a holder; on the host that shall join the other: stop vipd, empty the data directory, start vipd and join; if this one was removed, `vipd leave` makes it forget")
		}
		return false, err
	}
	if j.hasVote(j.self) && slices.Contains(info.Voters, j.self) {
		return true, nil
	}
	return true, j.enter(ctx, peer) // this host has no vote yet, or was removed
}

// enrol gets this host a certificate of the cluster of the host at peer.
func (j *joiner) enrol(ctx context.Context, as client, peer string, a enrolRequest) error {
	info, err := apiCluster.callAs(ctx, as, peer, none{})
	if err != nil {
		return err
	}
	if info.Cluster == "" {
		return hint.New(peer+" belongs to no cluster itself", "name a host that is a member")
	}
	if info.Detect != j.detect() {
		return detectDiffers(j.detect(), info.Detect)
	}
	request, err := trust.NewRequest()
	if err != nil {
		return err
	}
	if a.Key, err = request.Public(); err != nil {
		return err
	}
	a.ID, a.Name, a.Detect = string(j.self), j.name, j.detect()
	var answer enrolled
	if err := j.peers.duringElections(ctx, func() (err error) { answer, err = apiEnrol.callAs(ctx, as, peer, a); return err }); err != nil {
		return err
	}
	credentials, err := request.Credentials(answer.Certificate)
	if err != nil {
		return fmt.Errorf("the certificate that %s has made: %w", peer, err)
	}
	return j.adopt(answer.Cluster, credentials, cluster.Claim{})
}

// enter makes this host, which has a certificate, a member.
func (j *joiner) enter(ctx context.Context, peer string) error {
	me := j.reporter.reported()
	var answer joined
	if err := j.peers.duringElections(ctx, func() (err error) { answer, err = apiJoin.call(ctx, j.peers, peer, me); return err }); err != nil {
		return err
	}
	if !j.changed.until(ctx, func() bool { return j.hasVote(j.self) || answer.Waiting && j.isMember() }) {
		return fmt.Errorf("wait to be told of the vote: %w", context.Cause(ctx))
	}
	// Raft knows the members before the state has their names, which the operator is to see.
	naming, cancel := context.WithTimeout(ctx, max(j.detect(), time.Second))
	defer cancel()
	j.changed.until(naming, func() bool { _, known := j.machine.State().Member(string(j.self)); return known })
	return nil
}

// adopt records, durably, that this host belongs to a cluster from now on, and that its claim there is
// granted. It fails if this host has the log of another cluster: entries of that log would pass for
// entries of the new cluster where the terms are the same.
func (j *joiner) adopt(cluster string, credentials *trust.Credentials, granted cluster.Claim) error {
	return j.identity.change(func(id *datadir.Identity) error {
		if id.Cluster != cluster && len(j.view.Configuration().Servers) > 0 {
			return hint.New("the data directory has the log of another cluster", "if a `vipd recover` was broken off, repeat it; if not, stop vipd, empty the data directory and start vipd")
		}
		id.Cluster, id.Detect, id.Credentials, id.Authority = cluster, j.detect(), credentials, trust.Authority{}
		id.Claim, id.Granted = granted, granted.Addresses
		return nil
	})
}

// Remove takes the member with a name or id out of the cluster.
func (j *joiner) Remove(ctx context.Context, name string) error {
	return apiRemove.callLeader(ctx, j.peers, name)
}

// Removable asks the leader why Remove would be refused now; nil if it would not.
func (j *joiner) Removable(ctx context.Context, name string) error {
	return apiRemovable.callLeader(ctx, j.peers, name)
}

// Leave takes this host out of its cluster; [Node.Run] then returns [ErrLeft]. First it calls makeWay,
// which must hand over all that this host leads. From then on until Leave returns, this host does not
// preempt: it would take back what it has just handed over.
func (j *joiner) Leave(ctx context.Context, makeWay func(context.Context) error) error {
	if !j.isMember() && j.identity.get().Cluster == "" {
		return cluster.ErrNotMember
	}
	j.host.leaving.Store(true)
	defer j.host.leaving.Store(false)
	if err := makeWay(ctx); err != nil {
		return err
	}
	// Ask also if this host is not in the configuration any more: that may not be settled.
	if len(j.view.Configuration().Servers) > 0 {
		if err := j.askToLeave(ctx); err != nil {
			return err
		}
	}
	j.forget()
	return nil
}

// askToLeave asks any member to take this host out: a host that was removed while it was cut off
// knows no leader.
func (j *joiner) askToLeave(ctx context.Context) error {
	if servers := j.view.Configuration().Servers; len(servers) == 1 && servers[0].ID == j.self {
		return hint.New("this host is the last member", "to give the cluster up, stop vipd and empty the data directory")
	}
	return j.peers.duringElections(ctx, func() error {
		err := apiLeave.callLeader(ctx, j.peers, string(j.self))
		// strange: all other members are of another cluster, since this host was removed and then
		// the CA was replaced. A witness in a store answers nobody.
		strange := true
		for _, s := range j.view.Configuration().Servers {
			if err == nil || errors.Is(err, cluster.ErrRemoved) {
				return nil
			}
			if s.ID != j.self && !lease.IsStored(s.ID) {
				err = apiLeave.call(ctx, j.peers, string(s.Address), string(j.self))
				strange = strange && errors.Is(err, trust.ErrNotOfCluster)
			}
		}
		// A host that still hears a leader was not removed: the call has merely met a replacement of the CA.
		heard, _ := j.protocol.LastHeard()
		if strange && j.now().Sub(heard) > j.detect() || errors.Is(err, cluster.ErrRemoved) {
			return nil
		}
		return err
	})
}
