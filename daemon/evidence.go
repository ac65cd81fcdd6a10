package daemon

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
)

// peerQueryTimeout is how long a member may take to say what it has noticed.
const peerQueryTimeout = 2 * time.Second

// Evidence asks all members at the same time.
func (a api) Evidence(ctx context.Context, p control.Period) (control.Evidence, error) {
	s := a.node.Status()
	if s.Cluster == "" || s.Removed {
		return control.Evidence{}, withExitCode(s.NoLeader())
	}
	ctx, cancel := context.WithTimeout(ctx, peerQueryTimeout)
	defer cancel()
	hosts := s.Hosts()
	names, accounts := memberNames(s.Members), make([]control.Account, len(hosts))
	var asking sync.WaitGroup
	for i, m := range hosts {
		asking.Go(func() { accounts[i] = a.account(ctx, m, p, names) })
	}
	asking.Wait()
	return control.Evidence{Members: accounts}, nil
}

// account asks one member.
func (a api) account(ctx context.Context, m cluster.MemberStatus, p control.Period, names *strings.Replacer) control.Account {
	seen, err := a.node.EventsOf(ctx, m.ID, p.From, p.To)
	if err != nil {
		return control.Account{Name: m.Name, Missing: hint.Text(err)}
	}
	redact := a.redactor()
	for i, e := range seen.Events {
		seen.Events[i].Details = json.RawMessage(names.Replace(string(e.Redacted(redact).Details)))
	}
	return control.Account{
		Name: m.Name, Complete: seen.Complete, Ahead: control.Millis(seen.Ahead), Within: control.Millis(seen.Within), Events: seen.Events,
	}
}

// memberNames puts the name of a member in place of its id, which raft uses.
func memberNames(members []cluster.MemberStatus) *strings.Replacer {
	var pairs []string
	for _, m := range members {
		pairs = append(pairs, m.ID, m.Name)
	}
	return strings.NewReplacer(pairs...)
}
