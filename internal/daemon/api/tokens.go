package api

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
)

// CreateToken creates a join token.
func (h *HostServer) CreateToken(ctx context.Context, use control.TokenUse) (control.NewToken, error) {
	text, t, err := h.Cluster.PKI.CreateToken(ctx, cluster.Use{TTL: use.TTL.Duration(), Uses: use.Uses})
	if err != nil {
		return control.NewToken{}, feature.WithExitCode(err)
	}
	return control.NewToken{ID: t.ID, Text: text, JoinCommand: h.joinCommand(text), Expires: t.Expires, TokenUse: use}, nil
}

// Tokens lists the tokens that this host knows.
func (h *HostServer) Tokens(context.Context) ([]control.Token, error) {
	var tokens []control.Token
	for _, t := range h.Cluster.PKI.Tokens() {
		tokens = append(tokens, publicToken(t))
	}
	return tokens, nil
}

// RevokeToken revokes a join token.
func (h *HostServer) RevokeToken(ctx context.Context, id string) error {
	return feature.WithExitCode(h.Cluster.PKI.RevokeToken(ctx, id))
}

// Rotate replaces the CA and all certificates.
func (h *HostServer) Rotate(ctx context.Context) error {
	return feature.WithExitCode(h.Cluster.PKI.Rotate(ctx))
}

// joinCommand returns the command that joins another host to this cluster.
func (h *HostServer) joinCommand(token string) string {
	own := h.File().Node.Address
	peer := own.String()
	if own.Port() == rpc.DefaultPort {
		peer = own.Addr().String()
	}
	return config.Command("vipd join "+peer+" --token "+token, h.File().File)
}
