package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hint"
)

// Init bootstraps a cluster. Without f.Force it refuses if a cluster seems to
// exist already, or if another host has the VIPs.
func (h *HostServer) Init(ctx context.Context, f control.Founding) (control.Formed, error) {
	use := h.firstTokenUse(f)
	if err := use.Check(); err != nil {
		return control.Formed{}, control.UsageError("name 1 to 100 uses", "%v", err)
	}
	if h.Cluster.Status().Cluster == "" && !f.Force {
		if err := h.mayFound(); err != nil {
			return control.Formed{}, feature.WithExitCode(err)
		}
	}
	if h.Cluster.Status().Cluster == "" {
		h.Vouch()
	}
	already, err := h.Cluster.Joiner.Init(ctx)
	if err != nil {
		return control.Formed{}, feature.WithExitCode(err)
	}
	made, err := h.CreateToken(ctx, control.TokenUse{TTL: control.Millis(use.TTL), Uses: use.Uses})
	if err != nil {
		return control.Formed{}, fmt.Errorf("this host is a member; make a token for the others: %w", err)
	}
	return control.Formed{
		Cluster: h.Cluster.Status().Cluster, Node: h.File().Node.Name, JoinCommand: made.JoinCommand, TokenUse: made.TokenUse, Already: already,
	}, nil
}

// Join makes this host a member.
func (h *HostServer) Join(ctx context.Context, peer, token string) (control.Joined, error) {
	address, err := peerAddress(ctx, peer, h.File().Node.Address.Addr(), net.DefaultResolver.LookupNetIP)
	if err != nil {
		return control.Joined{}, err
	}
	already, err := h.Cluster.Joiner.Join(ctx, address, token)
	if err != nil {
		return control.Joined{}, feature.WithExitCode(err)
	}
	joined := control.Joined{Already: already}
	if !already || h.Cluster.Status().PairMode() == "" {
		if err := h.awaitPair(ctx); err != nil {
			joined.PairFailure = hint.Text(err)
		}
	}
	s := h.Cluster.Status()
	joined.Cluster = s.Cluster
	joined.Leader = s.Leader.Name
	if len(s.Hosts()) == 2 {
		joined.Pair = string(s.PairMode())
	}
	if h.Witnesses.ExpectsDefaultPair() {
		joined.Pair = string(pair.Default)
	}
	for _, m := range s.Members {
		if !pair.IsVoter(m.ID) {
			joined.Members = append(joined.Members, m.Name)
		}
		joined.Waiting = joined.Waiting || (m.ID == s.ID && !m.Voter && len(s.Members) < 3) // the third member gets a vote in a moment
	}
	return joined, nil
}

// Leave removes this host from the cluster; a leader hands over first. The
// daemon's next session serves later commands.
func (h *HostServer) Leave(ctx context.Context, l control.Leaving) error {
	s := h.Cluster.Status()
	if s.Cluster == "" {
		return nil
	}
	warn := h.twoVotersWarning(ctx, s.ID, l)
	makeWay := func(ctx context.Context) error {
		control.SetProgress(ctx, "this host to stop its services and hand over")
		if err := h.handOverAll(ctx); err != nil {
			return err
		}
		control.SetProgress(ctx, "the other members to accept the removal")
		return h.CheckClean(ctx)
	}
	if err := h.Cluster.Joiner.Leave(ctx, makeWay); err != nil {
		return feature.WithExitCode(err)
	}
	warn()
	select {
	case <-h.Ending:
	case <-ctx.Done():
	}
	return nil
}

// handOverAll hands over every group that this host leads, except as a witness,
// which leads only if no member can hold.
func (h *HostServer) handOverAll(ctx context.Context) error {
	moving, ctx := errgroup.WithContext(ctx)
	for _, g := range h.Groups() {
		if st := g.Node.Status(); st.Leading && len(st.Members) > 1 && !g.Settings().Node.Witness {
			moving.Go(func() error {
				_, err := g.Agent.Transfer(ctx, switchover.Move{Reason: h.File().Node.Name + " leaves the cluster", Cause: cluster.ByOperator})
				if err = g.ExplainRefusal(ctx, err); errors.Is(err, switchover.ErrNoSuccessor) && othersSuffice(st) {
					err = hint.Add(err, hint.Of(err)+"; to remove this host anyway, stop vipd here, and run `vipd remove "+h.File().Node.Name+"` on another host")
				}
				if err != nil && g.Name != "" {
					return fmt.Errorf("group %s: %w", g.Name, err)
				}
				return err
			})
		}
	}
	return moving.Wait()
}

// othersSuffice reports whether the other voters are a quorum, and so could remove this host.
func othersSuffice(s cluster.Status) bool {
	others := slices.DeleteFunc(slices.Clone(s.Members), func(m cluster.MemberStatus) bool { return !m.Voter || m.ID == s.ID })
	return len(others) >= s.Needed
}

// Remove takes a member out of the cluster.
func (h *HostServer) Remove(ctx context.Context, r control.Removal) error {
	if r.DryRun {
		return feature.WithExitCode(h.Cluster.Joiner.Removable(ctx, r.Node))
	}
	warn := h.twoVotersWarning(ctx, r.Node, r.Leaving)
	if err := h.Cluster.Joiner.Remove(ctx, r.Node); err != nil {
		return feature.WithExitCode(err)
	}
	warn()
	return nil
}

// twoVotersWarning returns a function to call after removing the member who, a
// name or ID. It logs a warning if the cluster no longer tolerates a failure,
// unless the operator has accepted that.
func (h *HostServer) twoVotersWarning(ctx context.Context, who string, l control.Leaving) func() {
	if l.TwoVoters || h.File().AllowTwoVoters {
		return func() {}
	}
	m, spare := h.Cluster.Ask(ctx).Spare(who)
	return func() {
		if spare {
			h.Log.Warn("two voters remain, and the loss of either stops the service", zap.String("member", m.Name),
				zap.String("hint", "let another host or a witness join, or run `vipd pair`"))
		}
	}
}

// LogLevel returns the current log level.
func (h *HostServer) LogLevel(context.Context) (control.LogLevel, error) {
	return control.LogLevel{Level: h.Level.String()}, nil
}

// SetLogLevel changes the log level, for later sessions too.
func (h *HostServer) SetLogLevel(_ context.Context, l control.LogLevel) error {
	return h.Level.UnmarshalText([]byte(l.Level))
}

// mayFound returns why this host must not create a cluster. It asks the network last, since other hosts take that as
// the word that it will.
func (h *HostServer) mayFound() error {
	if err := h.Cluster.Joiner.MayFound(); err != nil {
		return err
	}
	return h.CheckNoOtherOwner()
}

// firstTokenUse limits the token of [HostServer.Init] to the hosts that complete the cluster. Each of them gets the key of
// the CA, and the token stays in shell histories and logs.
func (h *HostServer) firstTokenUse(f control.Founding) cluster.Use {
	missing := 2
	if hasThirdVote := h.File().Witness.URL != "" || h.Cluster.Status().PairMode() != ""; hasThirdVote {
		missing = 1
	}
	return cluster.Use{TTL: time.Hour, Uses: cmp.Or(f.Uses, missing)}
}
