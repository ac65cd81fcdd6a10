package api

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hint"
)

// peerQueryTimeout is the timeout of a read-only query to another member.
const peerQueryTimeout = 2 * time.Second

// Evidence collects the events of a period from all members concurrently.
func (g *GroupServer) Evidence(ctx context.Context, p control.Period) (control.Evidence, error) {
	s := g.Node.Status()
	if s.Cluster == "" || s.Removed {
		return control.Evidence{}, feature.WithExitCode(s.NoLeader())
	}
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	hosts := s.Hosts()
	names := memberNames(s.Members)
	accounts := make([]control.Account, len(hosts))
	var wg sync.WaitGroup
	for i, m := range hosts {
		wg.Go(func() { accounts[i] = g.memberEvents(ctx, m, p, names) })
	}
	wg.Wait()
	return control.Evidence{Members: accounts}, nil
}

// memberEvents fetches one member's events.
func (g *GroupServer) memberEvents(ctx context.Context, m cluster.MemberStatus, p control.Period, names *strings.Replacer) control.Account {
	ctx, cancel := g.Node.UnlessAbsent(ctx, m.ID)
	defer cancel()
	seen, err := g.Node.EventsOf(ctx, m.ID, p.From, p.To)
	if err != nil {
		return control.Account{Name: m.Name, Missing: hint.Text(err)}
	}
	redact := g.redactor()
	for i, e := range seen.Events {
		seen.Events[i].Details = json.RawMessage(names.Replace(string(e.Redacted(redact).Details)))
	}
	return control.Account{
		Name: m.Name, Complete: seen.Complete, Ahead: control.Millis(seen.Ahead), Within: control.Millis(seen.Within), Events: seen.Events,
	}
}

// memberNames returns a replacer from member IDs, which Raft uses, to names.
func memberNames(members []cluster.MemberStatus) *strings.Replacer {
	var pairs []string
	for _, m := range members {
		pairs = append(pairs, m.ID, m.Name)
	}
	return strings.NewReplacer(pairs...)
}
