package pki

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
)

// registrar issues certificates and join tokens, and rotates the CA. Its
// methods run on the leader.
type registrar struct {
	group       *group.Group
	port        *peerport.Port
	replicator  *group.Replicator
	roster      clusterRoster
	joiner      clusterCreator
	joinLimiter joinLimiter
}

// NewRegistrar returns the registrar of the cluster. g is the default group.
func NewRegistrar(g *group.Group, replicator *group.Replicator, port *peerport.Port, roster clusterRoster, joiner clusterCreator) *registrar {
	return &registrar{
		group:      g,
		replicator: replicator,
		port:       port,
		roster:     roster,
		joiner:     joiner,
	}
}

// clusterRoster changes the members and the groups of the cluster.
type clusterRoster interface {
	// Change runs f exclusively of changes of the members.
	Change(ctx context.Context, f func() error) error
	// FinishRemovals completes or cancels the removals that an earlier leader has begun.
	FinishRemovals(ctx context.Context) error
	// BootstrapGroups creates the configured groups that have no log yet.
	BootstrapGroups(ctx context.Context) error
	// MarkDormantGroups marks the groups that no member configures any more.
	MarkDormantGroups(ctx context.Context) error
}

// clusterCreator creates clusters.
type clusterCreator interface {
	// ResumeBootstrap completes a bootstrap that was killed before the CA was committed.
	ResumeBootstrap(ctx context.Context) error
}

// TokenRequest asks for a token.
type TokenRequest struct {
	cluster.Use
	By string `json:"by"`
}

// newToken is a token with its secret.
type newToken struct {
	Text  string        `json:"text"`
	Token cluster.Token `json:"token"`
}

func (r *registrar) makeToken(ctx context.Context, q TokenRequest) (newToken, error) {
	if err := q.Check(); err != nil {
		return newToken{}, err
	}
	if err := r.replicator.AwaitState(ctx); err != nil {
		return newToken{}, err
	}
	secret := trust.NewToken(r.group.Machine.State().Authority)
	now := time.Now()
	t := cluster.Token{ID: secret.ID, Hash: secret.Hash(), Created: now, Expires: now.Add(q.TTL), By: q.By, Uses: q.Uses, Left: q.Uses}
	if err := r.replicator.Commit(ctx, cluster.Command{Token: &t}); err != nil {
		return newToken{}, err
	}
	r.group.Log.Info("a join token was made", zap.String("token", t.ID), zap.String("by", t.By), zap.Time("expires", t.Expires), zap.Int("uses", t.Uses))
	return newToken{secret.Text(), t}, nil
}

func (r *registrar) revoke(ctx context.Context, id string) error {
	if err := r.replicator.AwaitState(ctx); err != nil {
		return err
	}
	if _, ok := r.group.Machine.State().Token(id); !ok {
		return cluster.Unknown(fmt.Sprintf("there is no token %q", id), "`vipd token list` lists them")
	}
	if err := r.replicator.Commit(ctx, cluster.Command{Revoke: id}); err != nil {
		return err
	}
	r.group.Log.Info("a join token was revoked", zap.String("token", id))
	return nil
}

// complete finishes pending removals and CA rotations, including an earlier
// leader's. It also bootstraps new groups and marks unused ones dormant.
func (r *registrar) complete(ctx context.Context) error {
	return errors.Join(r.roster.FinishRemovals(ctx), r.endRotation(ctx), r.roster.BootstrapGroups(ctx), r.roster.MarkDormantGroups(ctx))
}

// beginRotation adds a new CA next to the current one. It is idempotent: it
// does nothing if a rotation is in progress or before is no longer the current
// CA's fingerprint.
func (r *registrar) beginRotation(ctx context.Context, before string) error {
	if err := r.replicator.AwaitState(ctx); err != nil {
		return err
	}
	st := r.group.Machine.State()
	if st.Authority.Changing() || st.Authority.Fingerprint() != before {
		return nil
	}
	next, err := st.Authority.Next(st.Cluster, time.Now())
	if err != nil {
		return fmt.Errorf("make a new CA: %w", err)
	}
	r.group.Log.Info("the CA of the cluster is being replaced", zap.String("from", before), zap.String("to", next.Fingerprint()))
	return r.replicator.Commit(ctx, cluster.Command{Authority: &next})
}

// endRotation retires the old CA once all members have certificates from the
// new one. It also starts a rotation long before the CA expires. If there is no
// CA, the bootstrap was interrupted, and it completes that.
func (r *registrar) endRotation(ctx context.Context) error {
	a := r.group.Machine.State().Authority
	switch {
	case a.IsZero():
		return r.joiner.ResumeBootstrap(ctx)
	case !a.Changing() && time.Until(a.Ends()) < RotateBeforeExpiry:
		return r.beginRotation(ctx, a.Fingerprint())
	case !a.Changing() || len(r.outdated()) > 0:
		return nil
	}
	return r.roster.Change(ctx, func() error { // keeps hosts that lack the new CA from joining meanwhile
		a = r.group.Machine.State().Authority
		if !a.Changing() || len(r.outdated()) > 0 {
			return nil
		}
		retired := a.Retired()
		if err := r.replicator.Commit(ctx, cluster.Command{Authority: &retired}); err != nil {
			return err
		}
		r.group.Log.Info("the CA of the cluster was replaced", zap.String("authority", a.Fingerprint()))
		return nil
	})
}

func (r *registrar) outdated() []string {
	return outdated(r.group.Machine.State(), r.group.View.Configuration())
}
