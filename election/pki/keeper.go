package pki

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// Certificates is this host's view of the cluster's public key infrastructure: its
// certificate, the CA and the join tokens. Its methods run on any member and
// forward leader-only operations.
type Certificates struct {
	group     *group.Group
	identity  *group.Identity
	access    *rpc.Access
	registrar *registrar
	peers     *rpc.Peers
	reporter  reporter
	due       wait.Signal // signalled when the replicated state may have changed
	groupDue  wait.Signal // signalled when a named group has changed, which concerns no certificate
}

// reporter tells the cluster which CA has signed this host's certificate.
type reporter interface {
	// Wake says that the certificate has changed. It does not block.
	Wake()
}

// NewKeeper returns the keeper of this host's certificate. g is the default group.
func NewKeeper(g *group.Group, peers *rpc.Peers, access *rpc.Access, registrar *registrar, reporter reporter) *Certificates {
	return &Certificates{
		group:     g,
		identity:  g.Host.Identity,
		access:    access,
		registrar: registrar,
		peers:     peers,
		reporter:  reporter,
		due:       wait.NewSignal(),
		groupDue:  wait.NewSignal(),
	}
}

// NoteChange tells [Certificates.Maintain] that the replicated state of a group may have changed. It does not block.
func (p *Certificates) NoteChange(g *group.Group) {
	if g == p.group {
		p.due.Send()
	} else {
		p.groupDue.Send()
	}
}

const (
	// RotateBeforeExpiry is how long before it expires the CA is replaced.
	RotateBeforeExpiry = 365 * 24 * time.Hour
	// TrustInterval is how often [Certificates.Maintain] runs without a signal.
	TrustInterval = 10 * time.Second
)

// Maintain renews this host's certificate as needed and closes connections to hosts
// that are no longer trusted. On the leader, it also completes pending removals
// and CA rotations.
func (p *Certificates) Maintain(ctx context.Context) {
	periodic := time.NewTicker(TrustInterval)
	defer periodic.Stop()
	for all := true; ; {
		if all {
			if err := p.renew(); err != nil {
				p.group.Log.Warn("the certificate of this host can't be renewed", zap.Error(err))
			}
			p.peers.Port.Drop(p.stillTrusted)
		}
		if p.group.Leading() {
			if err := p.registrar.complete(ctx); err != nil && !errors.Is(err, cluster.ErrNoLeader) {
				p.group.Log.Warn("a removal or the replacement of the CA can't be completed", zap.Error(err))
			}
		}
		select {
		case <-p.due:
			all = true
		case <-p.groupDue:
			all = false
		case <-periodic.C:
			all = true
		case <-ctx.Done():
			return
		}
	}
}

// renew replaces this host's certificate if it is due, and persists it before
// reporting it to the cluster. The CA is persisted too, so that a host can
// renew an expired certificate: without a valid one it cannot reach a leader,
// and so cannot know which of its log entries are committed.
func (p *Certificates) renew() error {
	me := p.identity.Get()
	authority := p.group.Machine.State().Authority
	own := me.Credentials
	if own == nil {
		return nil
	}
	if authority.IsZero() {
		authority = me.Authority
	}
	renewed, err := own.Renewed(authority, time.Now())
	if err != nil {
		return err
	}
	if renewed == nil && (me.Authority.Fingerprint() == own.Authority() || authority.Fingerprint() != own.Authority()) {
		return nil
	}
	err = p.identity.Change(func(id *datadir.Identity) error {
		if id.Credentials == own { // otherwise this host has joined another cluster in the meantime
			id.Credentials = cmp.Or(renewed, own)
			id.Authority = authority
		}
		return nil
	})
	if err != nil || renewed == nil {
		return err
	}
	p.group.Log.Info("this host has new credentials", zap.String("authority", renewed.Authority()), zap.Time("until", renewed.Ends()))
	p.reporter.Wake()
	return nil
}

// stillTrusted reports whether a connection may stay open. Member RPC
// connections always may: they are short-lived, and may be telling a member of
// its removal.
func (p *Certificates) stillTrusted(peer trust.Peer) bool {
	if !trust.IsRaft(peer.Protocol) {
		return true
	}
	own := p.identity.Get().Credentials
	return own != nil && own.Trusts(peer.Roots) && p.access.Admits(peer) == nil
}

// Rotate replaces the cluster's CA and all member certificates, and revokes all
// tokens. It blocks until the old CA is retired or ctx is done. In the latter
// case, the rotation continues until every member has a new certificate. If a
// rotation is already in progress, Rotate waits for it and starts another,
// since a key may have been compromised in the meantime.
func (p *Certificates) Rotate(ctx context.Context) error {
	for {
		before := p.group.Machine.State().Authority
		if err := p.rotateFrom(ctx, before); err != nil || !before.Changing() {
			return err
		}
	}
}

func (p *Certificates) rotateFrom(ctx context.Context, before trust.Authority) error {
	if err := p.peers.RetryWithoutLeader(ctx, func() error { return RotateCall.CallLeader(ctx, p.peers, before.Fingerprint()) }); err != nil {
		return err
	}
	if !p.group.Changed.Until(ctx, func() bool {
		a := p.group.Machine.State().Authority
		return !a.Changing() && !a.Equal(before)
	}) {
		return hint.New("the CA is being replaced, and this waits for "+strings.Join(p.Trust().Waiting, ", "),
			"start these hosts, or `vipd remove` those that are lost, and the rotation continues automatically; no other can start until then; see `vipd status`")
	}
	return nil
}

// Trust is the state of this host's certificate and the cluster's CA.
type Trust struct {
	Authority string    // fingerprint of the CA that signed this host's certificate; "" on a non-member
	Ends      time.Time // when this host's certificate expires
	Rotating  bool      // a CA rotation is in progress
	Waiting   []string  // names of the members that lack a certificate from the new CA
}

// Trust returns the state of this host's certificate and the cluster's CA.
func (p *Certificates) Trust() Trust {
	st := p.group.Machine.State()
	t := Trust{Rotating: st.Authority.Changing(), Waiting: outdated(st, p.group.View.Configuration())}
	if own := p.identity.Get().Credentials; own != nil && !own.Joins() {
		t.Authority = own.Authority()
		t.Ends = own.Ends()
	}
	return t
}

// outdated returns the names of the members that lack a certificate from the
// new CA during a rotation.
func outdated(st cluster.State, c raft.Configuration) []string {
	if !st.Authority.Changing() {
		return nil
	}
	var names []string
	for _, s := range c.Servers {
		switch m, known := st.Member(string(s.ID)); {
		case lease.IsStored(s.ID): // has no certificate
		case !known:
			names = append(names, string(s.Address))
		case m.Authority != st.Authority.Fingerprint():
			names = append(names, m.Name)
		}
	}
	return names
}

// CreateToken creates a join token. text is what the joining host must present;
// it cannot be retrieved later.
func (p *Certificates) CreateToken(ctx context.Context, u cluster.Use) (text string, t cluster.Token, err error) {
	if err := u.Check(); err != nil {
		return "", t, err
	}
	var made newToken
	err = p.peers.RetryWithoutLeader(ctx, func() (err error) {
		made, err = TokenCall.CallLeader(ctx, p.peers, TokenRequest{u, p.group.Name})
		return err
	})
	return made.Text, made.Token, err
}

// Tokens returns the tokens that this member knows, the newest first. Tokens that are used up,
// revoked or expired stay in the list for a week.
func (p *Certificates) Tokens() []cluster.Token {
	tokens := slices.Clone(p.group.Machine.State().Tokens)
	slices.Reverse(tokens)
	return tokens
}

// RevokeToken revokes a token. It returns a [cluster.UnknownError] if there is
// no such token.
func (p *Certificates) RevokeToken(ctx context.Context, id string) error {
	return RevokeCall.CallLeader(ctx, p.peers, id)
}

// NewAuthority creates a cluster's CA and its first member's credentials.
func NewAuthority(cluster, member string) (trust.Authority, *trust.Credentials, error) {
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

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	EnrolCall  = rpc.Endpoint[EnrolRequest, EnrolResponse]{Path: "/enrol", Callers: rpc.Uncertified, Leader: true}
	TokenCall  = rpc.Endpoint[TokenRequest, newToken]{Path: "/token", Leader: true}
	RevokeCall = rpc.Command[string]{Path: "/revoke", Leader: true} // the token's ID
	RotateCall = rpc.Command[string]{Path: "/rotate", Leader: true} // the fingerprint of the CA to replace
)

// Route registers the peer calls that the leader answers.
func (p *Certificates) Route(r *rpc.Router) {
	EnrolCall.Handle(r, p.registrar.enrol)
	TokenCall.Handle(r, p.registrar.makeToken)
	RevokeCall.Handle(r, p.registrar.revoke)
	RotateCall.Handle(r, p.registrar.beginRotation)
}
