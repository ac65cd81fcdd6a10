package daemon

import (
	"context"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
)

// CreateToken creates a join token.
func (h *host) CreateToken(ctx context.Context, use control.TokenUse) (control.NewToken, error) {
	text, t, err := h.node.PKI.CreateToken(ctx, cluster.Use{TTL: use.TTL.Duration(), Uses: use.Uses})
	if err != nil {
		return control.NewToken{}, withExitCode(err)
	}
	return control.NewToken{ID: t.ID, Text: text, JoinCommand: h.joinCommand(text), Expires: t.Expires, TokenUse: use}, nil
}

// Tokens lists the tokens that this host knows.
func (h *host) Tokens(context.Context) ([]control.Token, error) {
	var tokens []control.Token
	for _, t := range h.node.PKI.Tokens() {
		tokens = append(tokens, tokenStatus(t))
	}
	return tokens, nil
}

// RevokeToken revokes a join token.
func (h *host) RevokeToken(ctx context.Context, id string) error {
	return withExitCode(h.node.PKI.RevokeToken(ctx, id))
}

// Rotate replaces the CA and all certificates.
func (h *host) Rotate(ctx context.Context) error { return withExitCode(h.node.PKI.Rotate(ctx)) }

// joinCommand returns the command that joins another host to this cluster.
func (h *host) joinCommand(token string) string {
	own := h.cfg.settings().Node.Address
	peer := own.String()
	if own.Port() == election.DefaultPort {
		peer = own.Addr().String()
	}
	return config.Command("vipd join "+peer+" --token "+token, h.cfg.settings().File)
}
