package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pki"
)

// PKI is this host's view of the cluster's public key infrastructure: its
// certificate, the CA and the join tokens. Its methods run on any member and
// forward leader-only operations.
type PKI struct {
	group *group.Group
	certs *pki.Keeper
}

// Trust returns the state of this host's certificate and the cluster's CA.
func (p *PKI) Trust() Trust { return Trust(p.certs.Trust()) }

// Rotate replaces the cluster's CA and all member certificates, and revokes all
// tokens. It blocks until the old CA is retired or ctx is done. In the latter
// case, the rotation continues until every member has a new certificate. If a
// rotation is already in progress, Rotate waits for it and starts another,
// since a key may have been compromised in the meantime.
func (p *PKI) Rotate(ctx context.Context) error { return p.certs.Rotate(ctx) }

// CreateToken creates a join token. text is what the joining host must present;
// it cannot be retrieved later.
func (p *PKI) CreateToken(ctx context.Context, u cluster.Use) (text string, t cluster.Token, err error) {
	return p.certs.CreateToken(ctx, u)
}

// Tokens returns the tokens that this member knows, the newest first. Tokens that are used up,
// revoked or expired stay in the list for a week.
func (p *PKI) Tokens() []cluster.Token { return p.certs.Tokens() }

// RevokeToken revokes a token. It returns a [cluster.UnknownError] if there is
// no such token.
func (p *PKI) RevokeToken(ctx context.Context, id string) error { return p.certs.RevokeToken(ctx, id) }
