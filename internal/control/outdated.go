package control

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// This file keeps `vipd restart` from starting this version beside a release before 0.9.0. A daemon of this version
// knows such members itself. One of 0.9.0 does not, and has locked the keys with which a command could ask them, so
// the command goes by what that daemon relays. Only an answer counts against a host, never a failure or a timeout.

// relayTimeout limits the wait for a member's answer.
const relayTimeout = 5 * time.Second

// RefuseOutdated returns a usage error if the daemon or a reachable member is too old for this program, which has
// the given version.
func (c *Client) RefuseOutdated(ctx context.Context, version string) error {
	s, _ := GetStatus.Call(ctx, c) // the restart reports a daemon that does not answer
	var old []string
	switch {
	case s.Node.Version == version:
		for _, d := range s.Diagnostics {
			if d.Code == diag.CodeMemberTooOld {
				old = append(old, d.Subject)
			}
		}
	case c.isOutdated(ctx):
		old = []string{s.Node.Name}
	default:
		old = c.outdatedMembers(ctx, s, version)
	}
	if len(old) == 0 {
		return nil
	}
	var reasons []string
	for _, name := range old {
		reasons = append(reasons, diag.MemberTooOld(name).Text)
	}
	return UsageError(diag.MemberTooOld("").Hint, "vipd was not restarted, and keeps running unchanged: %s", strings.Join(reasons, "; "))
}

// isOutdated reports whether the daemon lacks a route that came with 0.9.0. The body is invalid, so that nothing runs.
func (c *Client) isOutdated(ctx context.Context) bool {
	_, err := exchange[done](ctx, c, http.MethodPost, PostReloadPlan.name, MemberReload{})
	return err != nil && strings.HasPrefix(err.Error(), "vipd has no ")
}

// outdatedMembers returns the names of the members that are too old. It asks only those that have neither the
// daemon's version nor this program's, of which an ordinary upgrade has none.
func (c *Client) outdatedMembers(ctx context.Context, s Status, version string) []string {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	old := make([]string, len(s.Cluster.Members))
	var asking sync.WaitGroup
	for i, m := range s.Cluster.Members {
		if m.Store != "" || m.Version == s.Node.Version || m.Version == version {
			continue
		}
		asking.Go(func() {
			if c.isOutdatedMember(ctx, m.ID) {
				old[i] = m.Name
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(old, func(name string) bool { return name == "" })
}

// isOutdatedMember has a member validate its file. Since 0.9.0, a member that accepts its file adds listings to the
// answer. One before 0.8.0 lacks the call, for which a daemon of 0.9.0 has only a text.
func (c *Client) isOutdatedMember(ctx context.Context, id string) bool {
	answer, err := PostReloadMember.Call(ctx, c, MemberReload{Node: id, DryRun: true})
	if err != nil {
		return strings.HasPrefix(err.Error(), "that host runs an earlier version of vipd")
	}
	return answer.Listings == nil && len(answer.Refusals) == 0
}
