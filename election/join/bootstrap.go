package join

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	BootstrapStateCall = rpc.Endpoint[rpc.None, bootstrapState]{Path: "/forming", Callers: rpc.Uncertified}
)

// BootstrapInterval is how often a host without a cluster polls the expected hosts.
const BootstrapInterval = time.Second

// bootstrapTimeout limits one attempt, since the peer may die in the middle of it.
const bootstrapTimeout = time.Minute

// bootstrapState is a host's bootstrap state, as reported to hosts that know the
// secret.
type bootstrapState struct {
	Cluster string           `json:"cluster"` // empty if the host belongs to no cluster
	Left    bool             `json:"left"`    // the host has left a cluster and waits for an explicit command
	Expect  []netip.AddrPort `json:"expect"`
}

// Bootstrap joins the expected hosts' cluster or creates it. Its methods run on
// any host. On a member they only reload the secret and answer other hosts.
type Bootstrap struct {
	group    *group.Group
	identity *group.Identity
	peers    *rpc.Peers
	joiner   *Joiner

	mu         sync.Mutex // guards the next three fields
	waitReason string     // what bootstrap is waiting for
	sum        [sha256.Size]byte
	keys       *trust.Credentials // derived from the secret whose hash is sum

	certified string // the cluster that issued this host's certificate; used only by [Bootstrap.attempt]
}

// NewBootstrap returns the automatic bootstrap of the host that j belongs to.
func NewBootstrap(j *Joiner) *Bootstrap {
	return &Bootstrap{group: j.group, identity: j.identity, peers: j.peers, joiner: j}
}

// Route registers the peer call that hosts with the secret make.
func (b *Bootstrap) Route(r *rpc.Router) { BootstrapStateCall.Handle(r, b.answer) }

// CurrentWaitReason says what automatic bootstrap is waiting for. It is empty on a member, and without automatic
// bootstrap.
func (b *Bootstrap) CurrentWaitReason() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waitReason
}

// SecretKeys returns the credentials derived from the secret, or nil if there
// is none or it was unreadable. It uses a cached copy, so that a hung disk
// cannot block Raft's connections.
func (b *Bootstrap) SecretKeys() *trust.Credentials {
	if b.group.Settings.Load().Forms == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.keys
}

func (b *Bootstrap) readSecret(forms *group.Formation) error {
	secret, err := forms.Secret()
	sum := sha256.Sum256(secret)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil && b.keys != nil && sum == b.sum {
		return nil
	}
	b.keys = nil
	b.sum = sum
	if err == nil {
		b.keys, err = trust.FromSecret(secret, string(b.group.Self))
	}
	return err
}

// Run keeps trying to join or create the cluster while this host is not a
// member. It also reloads the secret.
func (b *Bootstrap) Run(ctx context.Context) {
	for {
		b.setWaitReason(b.attempt(ctx))
		if !wait.Sleep(ctx, wait.Coalesced(BootstrapInterval)) {
			return
		}
	}
}

func (b *Bootstrap) setWaitReason(what string) {
	b.mu.Lock()
	changed := b.waitReason != what
	b.waitReason = what
	b.mu.Unlock()
	if changed && what != "" {
		b.group.Log.Info("this host is in no cluster yet", zap.String("reason", what))
	}
}

// attempt tries once to join or create the cluster, if automatic bootstrap is
// configured. It returns the reason for waiting, or "".
func (b *Bootstrap) attempt(ctx context.Context) string {
	forms := b.group.Settings.Load().Forms
	if forms == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	// The secret is read before the test for membership, since a member needs it to answer the other hosts.
	unread := b.readSecret(forms)
	b.joiner.joinMu.Lock()
	defer b.joiner.joinMu.Unlock()
	if b.identity.Get().Left || b.group.IsMember() {
		return ""
	}
	if unread != nil {
		return unread.Error()
	}
	others, silent := b.queryExpected(ctx, forms)
	members := slices.DeleteFunc(slices.Clone(others), func(o expectedHost) bool { return o.Cluster == "" })
	for _, o := range members {
		if first := members[0]; o.Cluster != first.Cluster {
			return fmt.Sprintf("%s is in cluster %s, and %s in cluster %s: one of them has to leave", first.address, first.Cluster, o.address, o.Cluster)
		}
	}
	// One member is enough to join. Creating a cluster needs an answer from every host, since a silent one may already
	// be in a cluster.
	if len(members) > 0 {
		return b.join(ctx, members[0])
	}
	if len(silent) > 0 {
		return "it waits for " + strings.Join(silent, ", ")
	}
	if b.group.Address != creatorOf(forms) {
		return fmt.Sprintf("it waits for %s to bootstrap the cluster", creatorOf(forms))
	}
	if forms.MayCreate != nil {
		if err := forms.MayCreate(); err != nil {
			return hint.Text(err)
		}
	}
	if err := b.joiner.createCluster(ctx); err != nil {
		return err.Error()
	}
	b.group.Log.Info("this host has bootstrapped the cluster of the expected hosts", zap.String("cluster", b.identity.Get().Cluster))
	return ""
}

// expectedHost is the response of an expected host.
type expectedHost struct {
	address string
	bootstrapState
}

// queryExpected queries all other expected hosts in parallel. others holds their
// responses, and silent says why each remaining host does not count.
func (b *Bootstrap) queryExpected(ctx context.Context, forms *group.Formation) (others []expectedHost, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, peerport.HandshakeTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range forms.Expect {
		if address == b.group.Address {
			continue
		}
		asking.Go(func() {
			o, why := b.queryHost(ctx, forms, address.String())
			mu.Lock()
			defer mu.Unlock()
			if why != "" {
				silent = append(silent, fmt.Sprintf("%s (%s)", address, why))
			} else {
				others = append(others, o)
			}
		})
	}
	asking.Wait()
	slices.Sort(silent)
	slices.SortFunc(others, func(a, b expectedHost) int { return strings.Compare(a.address, b.address) })
	return others, silent
}

func (b *Bootstrap) queryHost(ctx context.Context, forms *group.Formation, address string) (o expectedHost, why string) {
	o.address = address
	var err error
	if o.bootstrapState, err = BootstrapStateCall.CallAs(ctx, b.withSecret(), address, rpc.None{}); err != nil {
		return o, shortCause(err)
	}
	switch {
	case o.Cluster != "":
		return o, ""
	case o.Left:
		return o, "it has left a cluster, and joins one only with `vipd join`"
	case !expectsSame(forms, o.Expect):
		return o, "its cluster.expect names other hosts"
	}
	return o, ""
}

// shortCause returns the cause of a failed RPC without the peer's address.
func shortCause(err error) string {
	if silent, ok := errors.AsType[*rpc.UnreachableError](err); ok {
		return silent.Cause().Error()
	}
	if refused, ok := errors.AsType[*peerport.RefusedError](err); ok && refused.Why() != nil {
		return refused.Why().Error()
	}
	return err.Error()
}

// withSecret returns a client that authenticates with the bootstrap secret.
func (b *Bootstrap) withSecret() rpc.Client {
	return b.peers.As(trust.Form, trust.Keys{Secret: b.SecretKeys()})
}

// join joins the cluster of host o. The certificate from a failed attempt is
// reused, unless a peer rejected it.
func (b *Bootstrap) join(ctx context.Context, o expectedHost) string {
	if b.certified != o.Cluster || b.identity.Get().Cluster != o.Cluster {
		err := b.joiner.Enrol(ctx, b.withSecret(), o.address, pki.EnrolRequest{})
		if errors.Is(err, cluster.ErrNoLeader) {
			return fmt.Sprintf("cluster %s, of the host at %s, has no leader: start the members that are off; "+
				"if a majority and this host's data are permanently lost, run `vipd recover` there", o.Cluster, o.address)
		}
		if err != nil {
			return fmt.Sprintf("it can't get a certificate of cluster %s: %s", o.Cluster, hint.Text(err))
		}
		b.certified = o.Cluster
	}
	if err := b.joiner.requestAdmission(ctx, o.address); err != nil {
		if _, stale := errors.AsType[*peerport.RefusedError](err); stale {
			b.certified = ""
		}
		return fmt.Sprintf("it can't join cluster %s: %s", o.Cluster, hint.Text(err))
	}
	b.group.Log.Info("this host has joined the cluster of the expected hosts", zap.String("cluster", o.Cluster))
	return ""
}

// answer tells a host that knows the secret which cluster this host belongs to, and which hosts it
// expects.
func (b *Bootstrap) answer(ctx context.Context, _ rpc.None) (bootstrapState, error) {
	forms := b.group.Settings.Load().Forms
	if rpc.CallerOf(ctx).Protocol != trust.Form || forms == nil {
		return bootstrapState{}, rpc.ErrUnsupported
	}
	me := b.identity.Get()
	own := bootstrapState{Cluster: me.Cluster, Left: me.Left, Expect: forms.Expect}
	if !b.group.IsMember() {
		own.Cluster = ""
	}
	return own, nil
}

// creatorOf returns the address of the host that creates the cluster: the lowest
// one.
func creatorOf(f *group.Formation) netip.AddrPort {
	return slices.MinFunc(f.Expect, netip.AddrPort.Compare)
}

// expectsSame reports whether expect lists the same hosts as f.
func expectsSame(f *group.Formation, expect []netip.AddrPort) bool {
	a := slices.Clone(f.Expect)
	b := slices.Clone(expect)
	slices.SortFunc(a, netip.AddrPort.Compare)
	slices.SortFunc(b, netip.AddrPort.Compare)
	return slices.Equal(a, b)
}
