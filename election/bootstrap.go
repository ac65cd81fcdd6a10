package election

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

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/trust"
)

// Formation lets hosts find or found a cluster without an order.
type Formation struct {
	Expect []netip.AddrPort       // all hosts, this host included; the same on all hosts
	Secret func() ([]byte, error) // the same secret on all hosts; called each second; may block
}

// formInterval is how often a host that belongs to no cluster looks for the expected hosts.
const formInterval = time.Second

// formTimeout limits one attempt: the host that was asked may have died meanwhile.
const formTimeout = time.Minute

// forming is what a host that knows the secret says of itself.
type forming struct {
	Cluster string           `json:"cluster"` // empty if the host belongs to no cluster
	Left    bool             `json:"left"`    // the host has left a cluster and waits for an order
	Expect  []netip.AddrPort `json:"expect"`
}

// bootstrap finds the cluster of the expected hosts, or founds it. Its methods run on any host. On
// a member they only keep the secret up to date and answer other hosts.
type bootstrap struct {
	*raftGroup
	identity *ownIdentity
	peers    *peers
	joiner   *joiner

	mu    sync.Mutex // of waits, sum and keys
	waits string     // what the formation waits for
	sum   [sha256.Size]byte
	keys  *trust.Credentials // made from the secret with that sum

	certified string // the cluster that has given this host a certificate; only for attempt
}

// Formation says what the cluster that the hosts form by themselves waits for. It is empty if this
// host is a member or forms no cluster. It runs on any host.
func (n *Node) Formation() string { return n.host.bootstrap.waitsFor() }

func (b *bootstrap) waitsFor() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waits
}

// secretKeys returns the credentials made from the secret; nil if there is no secret, or if it could
// not be read. It does not read the disk: a disk that hangs must not keep raft from making connections.
func (b *bootstrap) secretKeys() *trust.Credentials {
	if b.settings.Load().Forms == nil {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.keys
}

func (b *bootstrap) readSecret(forms *Formation) error {
	secret, err := forms.Secret()
	sum := sha256.Sum256(secret)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil && b.keys != nil && sum == b.sum {
		return nil
	}
	b.keys, b.sum = nil, sum
	if err == nil {
		b.keys, err = trust.FromSecret(secret, string(b.self))
	}
	return err
}

// run joins the cluster of the expected hosts, or founds it, while this host is no member. It also
// keeps the secret up to date.
func (b *bootstrap) run(ctx context.Context) {
	for {
		b.setWaits(b.attempt(ctx))
		if !pause(ctx, coalesce.Wait(formInterval)) {
			return
		}
	}
}

func (b *bootstrap) setWaits(what string) {
	b.mu.Lock()
	changed := b.waits != what
	b.waits = what
	b.mu.Unlock()
	if changed && what != "" {
		b.log.Info("this host is in no cluster yet", zap.String("reason", what))
	}
}

// attempt tries once to join or to found the cluster, if hosts form one. It returns the obstacle;
// empty if there is none.
func (b *bootstrap) attempt(ctx context.Context) string {
	forms := b.settings.Load().Forms
	if forms == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, formTimeout)
	defer cancel()
	unread := b.readSecret(forms)
	b.joiner.entering.Lock()
	defer b.joiner.entering.Unlock()
	if b.identity.get().Left || b.isMember() {
		return ""
	}
	if unread != nil {
		return unread.Error()
	}
	others, silent := b.askExpected(ctx, forms)
	members := slices.DeleteFunc(slices.Clone(others), func(o expected) bool { return o.Cluster == "" })
	for _, o := range members {
		if first := members[0]; o.Cluster != first.Cluster {
			return fmt.Sprintf("%s is in cluster %s, and %s in cluster %s: one of them has to leave", first.address, first.Cluster, o.address, o.Cluster)
		}
	}
	if len(members) > 0 {
		return b.join(ctx, members[0])
	}
	if len(silent) > 0 {
		return "it waits for " + strings.Join(silent, ", ")
	}
	if b.address != forms.first() {
		return fmt.Sprintf("it waits for %s to found the cluster", forms.first())
	}
	if err := b.joiner.found(ctx); err != nil {
		return err.Error()
	}
	b.log.Info("this host has founded the cluster of the expected hosts", zap.String("cluster", b.identity.get().Cluster))
	return ""
}

// expected is the answer of an expected host.
type expected struct {
	address string
	forming
}

// askExpected asks all other expected hosts at once. others has their answers. silent says of each
// remaining host why the host does not count.
func (b *bootstrap) askExpected(ctx context.Context, forms *Formation) (others []expected, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, link.HandshakeTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range forms.Expect {
		if address == b.address {
			continue
		}
		asking.Go(func() {
			o, why := b.askOne(ctx, forms, address.String())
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
	slices.SortFunc(others, func(a, b expected) int { return strings.Compare(a.address, b.address) })
	return others, silent
}

func (b *bootstrap) askOne(ctx context.Context, forms *Formation, address string) (o expected, why string) {
	o.address = address
	var err error
	if o.forming, err = apiForming.callAs(ctx, b.withSecret(), address, none{}); err != nil {
		return o, briefly(err)
	}
	switch {
	case o.Cluster != "":
		return o, ""
	case o.Left:
		return o, "it has left a cluster, and joins one only on order"
	case !forms.same(o.Expect):
		return o, "its cluster.expect names other hosts"
	}
	return o, ""
}

// briefly says why a host did not answer, without the address of that host.
func briefly(err error) string {
	if silent, ok := errors.AsType[*unreachable](err); ok {
		return silent.cause().Error()
	}
	if refused, ok := errors.AsType[*link.RefusedError](err); ok && refused.Why() != nil {
		return refused.Why().Error()
	}
	return err.Error()
}

// withSecret returns a client with which this host shows that it knows the secret.
func (b *bootstrap) withSecret() client {
	return b.peers.as(trust.Form, trust.Keys{Secret: b.secretKeys()})
}

// join joins the cluster of the host o. The certificate of a failed attempt serves the next
// attempt, unless a host refuses the connection with that certificate.
func (b *bootstrap) join(ctx context.Context, o expected) string {
	if b.certified != o.Cluster || b.identity.get().Cluster != o.Cluster {
		err := b.joiner.enrol(ctx, b.withSecret(), o.address, enrolRequest{})
		if errors.Is(err, cluster.ErrNoLeader) {
			return fmt.Sprintf("cluster %s, of the host at %s, has no leader: start the members that are off; if a majority is lost for ever, this host's data too, type `vipd recover` there", o.Cluster, o.address)
		}
		if err != nil {
			return fmt.Sprintf("it can't get a certificate of cluster %s: %s", o.Cluster, hint.Text(err))
		}
		b.certified = o.Cluster
	}
	if err := b.joiner.enter(ctx, o.address); err != nil {
		if _, stale := errors.AsType[*link.RefusedError](err); stale {
			b.certified = ""
		}
		return fmt.Sprintf("it can't join cluster %s: %s", o.Cluster, hint.Text(err))
	}
	b.log.Info("this host has joined the cluster of the expected hosts", zap.String("cluster", o.Cluster))
	return ""
}

// answer tells a host that knows the secret which cluster this host belongs to, and which hosts it
// expects.
func (b *bootstrap) answer(ctx context.Context, _ none) (forming, error) {
	forms := b.settings.Load().Forms
	if callerOf(ctx).Protocol != trust.Form || forms == nil {
		return forming{}, errNotHere
	}
	me := b.identity.get()
	own := forming{Cluster: me.Cluster, Left: me.Left, Expect: forms.Expect}
	if !b.isMember() {
		own.Cluster = ""
	}
	return own, nil
}

// first returns the address of the host that founds the cluster.
func (f *Formation) first() netip.AddrPort { return slices.MinFunc(f.Expect, netip.AddrPort.Compare) }

// same reports whether both lists name the same hosts.
func (f *Formation) same(expect []netip.AddrPort) bool {
	a, b := slices.Clone(f.Expect), slices.Clone(expect)
	slices.SortFunc(a, netip.AddrPort.Compare)
	slices.SortFunc(b, netip.AddrPort.Compare)
	return slices.Equal(a, b)
}
