package lab

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// FormCluster runs the commands that an operator types: init on the first host, join on each other
// host.
func (l *Lab) FormCluster(ctx context.Context) error {
	first := l.Hosts[0]
	if _, err := first.orders(ctx, "init"); err != nil {
		return err
	}
	for _, h := range l.Hosts[1:] {
		if err := h.Join(ctx, first); err != nil {
			return err
		}
	}
	return nil
}

// Join runs the commands that an operator types: create a token on the peer, and join with the
// token on this host.
func (h *Host) Join(ctx context.Context, peer *Host) error {
	token, err := peer.orders(ctx, "token", "create")
	if err != nil {
		return err
	}
	_, err = h.orders(ctx, "join", peer.Address.String(), "--token", strings.TrimSpace(token))
	return err
}

// orders runs a vipd command that must succeed. While there is no leader, orders repeats the
// command for up to a minute, as the hint of vipd says: on a busy machine an election is to be
// expected.
func (h *Host) orders(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		r, err := h.Vipd(ctx, args...)
		if err != nil || r.Code != control.CodeNoLeader {
			return r.output(h, h.vipdArgs(args...), err)
		}
		Pause(ctx, 100*time.Millisecond)
	}
}

// Agreed waits until `vipd leader` names the same host on every host, and returns that host. If ctx
// ends first, the error has the last answer of each host.
func (l *Lab) Agreed(ctx context.Context) (*Host, error) {
	for {
		names := make([]string, len(l.Hosts))
		for i, h := range l.Hosts {
			asked, err := h.Vipd(ctx, "leader")
			if err != nil {
				return nil, fmt.Errorf("waiting for all hosts to name one leader: %w; last they named %q", err, names)
			}
			names[i] = strings.TrimSpace(asked.Stdout)
		}
		if leader := l.Host(names[0]); leader != nil && same(names) {
			return leader, nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for all hosts to name one leader: %w; last they named %q", context.Cause(ctx), names)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func same(names []string) bool {
	for _, name := range names {
		if name != names[0] {
			return false
		}
	}
	return true
}
