package castingvote

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
)

// This file has the losing side of a takeover in a pair (Rule "yield", test/model/pair.pml). The peer has taken all casting
// votes, and has gone on with its own logs. This host may have held VIPs and committed entries meanwhile. To yield, it
// takes these steps:
//
//  1. It stops using its votes, which closes the gates that rest on them. That needs no disk, and comes first.
//  2. It stores the winner's ledger, together with the index after which each of its logs has diverged.
//  3. If a log has diverged, the node ends, and its next start removes those entries.
//  4. It reports a split to each group's history: for how long both hosts have held, and which of the operator's
//     commands were undone.

// apiSplit adds a split to the history of a group.
//
//nolint:gochecknoglobals // never changed
var apiSplit = rpc.Command[cluster.Split]{Path: "/split", Scope: rpc.PerGroup, Leader: true, Timeout: rpc.RetryTimeout}

// groupsOpenTime is how long after the start a yield waits for the named groups, whose logs it examines. Rule
// "one history" covers the others.
const groupsOpenTime = 2 * time.Second

// yield adopts the winner's ledger, and has the logs rewound that have diverged. The caller must hold p.writing.
func (p *Pairing) yield(winner pairReport) error {
	for _, c := range p.votes() {
		c.noteRelease("the other host has taken over") // before the cut, while the lease still shows
	}
	p.deactivate()
	// The gates are closed, and the next exchange repeats the yield.
	if p.awaitsGroups() {
		return nil
	}
	s := p.state.Load()
	next := Stored{
		Ledger:  s.Ledger.Merge(winner.Ledger),
		Splits:  make(map[string]cluster.Split),
		Discard: s.Discard,
		Keep:    winner.Unable,
		Rewind:  make(map[string]uint64),
	}
	maps.Copy(next.Splits, s.Splits)
	maps.Copy(next.Rewind, s.Rewind)
	// A pending discard without any index empties all logs. A second yield must not weaken that.
	discardsAll := s.Discard && len(s.Rewind) == 0
	for _, c := range p.votes() {
		id := c.group.Info.ID
		theirs := winner.Tenures[id]
		split := cluster.Split{Host: c.group.Name, Term: theirs.Term, Overlap: theirs.Overlap(c.tenures.LastTenure())}
		if after, differs := s.Ledger.Diverged(winner.Ledger, id, c.Position()); differs && !slices.Contains(winner.Unable, id) {
			split.Undone = commandNames(commandsAfter(c.group.Data, after))
			next.Discard = true
			next.Rewind[id] = min(after, cmp.Or(next.Rewind[id], after))
			discardsAll = discardsAll || !canRewind(c.group.Data, after)
		}
		if split.Overlap > 0 || len(split.Undone) > 0 {
			next.Splits[id] = split
		}
	}
	// This host's record of what may run here is saved before the log can lose it.
	if after, due := next.Rewind[""]; due && !s.Discard {
		if err := p.carry(after); err != nil {
			return err
		}
	}
	if discardsAll {
		next.Rewind = nil
	}
	// A log that is about to lose entries must not go on leading.
	if next.Discard {
		p.Suspend()
	}
	// One write has the winner's ledger and the pending rewind, so that a crash cannot leave this host with the new
	// ledger and its diverged logs. The node ends only after that write.
	err := p.store(next, func(s *pairState) { s.decided = p.host.Cluster.Now() })
	if err == nil && next.Discard {
		p.rewinding.Send()
	}
	return err
}

// AwaitRewind returns [restore.ErrDiverged] when the node must be opened again after a yield, or nil when ctx is done.
func (p *Pairing) AwaitRewind(ctx context.Context) error {
	select {
	case <-p.rewinding:
		return hint.Explain(restore.ErrDiverged, "the other host has gone on without this one, which undoes what it has recorded alone", "")
	case <-ctx.Done():
		return nil
	}
}

// unavailableLogs returns the IDs of the groups whose logs this host could not send to a peer that discards its own.
func (p *Pairing) unavailableLogs() []string {
	ids := slices.Clone(p.host.Restore().Groups)
	for _, g := range slices.Concat(p.host.Identity.Get().Begun, p.host.Cluster.Machine.State().Groups) {
		if !p.host.Groups.IsOpen(g) || p.host.Restore().All {
			ids = append(ids, g.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// awaitsGroups reports whether a group in this host's file has a log that is about to be opened.
func (p *Pairing) awaitsGroups() bool {
	return p.host.Cluster.Now().Sub(p.started) < groupsOpenTime && slices.ContainsFunc(p.host.Identity.Get().Begun, func(g cluster.GroupInfo) bool {
		return !p.host.Groups.IsOpen(g) && slices.Contains(p.host.Cluster.Role.ReportedGroups(), g.Name)
	})
}

// commandNames names the operator's commands among some, each once.
func commandNames(commands []cluster.Command) (names []string) {
	for _, c := range commands {
		if name := commandName(c); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// commandName returns the command of vipd that makes an entry, or "" if vipd makes it by itself.
func commandName(c cluster.Command) string {
	switch halt := c.Claim != nil && c.Claim.ID == maintenance.HaltID; {
	case c.Freeze != nil:
		return "freeze"
	case c.Thaw:
		return "thaw"
	case halt && maintenance.HaltIn(*c.Claim) != nil:
		return "service stop"
	case halt:
		return "service start"
	case c.Appoint != nil && *c.Appoint != (cluster.Appointment{}):
		return "transfer --at"
	case c.Token != nil:
		return "token create"
	case c.Revoke != "":
		return "token revoke"
	}
	return ""
}

// reportSplit passes what this host has lost in a group to its leader. Only a failed write is an error.
func (c *Casting) reportSplit(ctx context.Context) error {
	p := c.pairing
	split, due := p.state.Load().Splits[c.group.Info.ID]
	if !due || c.group.Leader() == "" || c.group.Host.Restore().Discards() || p.state.Load().Discard {
		return nil
	}
	// The split stays on the disk until the leader has committed it. The call is outside the lock, which the exchanges
	// need.
	if apiSplit.CallLeader(ctx, c.peers, split) != nil {
		return nil // the next round tries again
	}
	p.writing.Lock()
	defer p.writing.Unlock()
	next := p.state.Load().Stored
	next.Splits = maps.Clone(next.Splits)
	delete(next.Splits, c.group.Info.ID)
	return p.store(next, func(*pairState) {}) // the history takes it only once
}

// recordSplit commits a split on the leader. It refuses one until the history has the winner's tenure, to which the
// split belongs; the loser then repeats it.
func (c *Casting) recordSplit(ctx context.Context, s cluster.Split) error {
	if c.group.Machine.State().History.Last().Term < s.Term {
		return errors.New("the holder of that term is not in the history yet")
	}
	s.Time = time.Now()
	if err := c.replicator.Commit(ctx, cluster.Command{Split: &s}); err != nil {
		return err
	}
	c.group.Log.Warn("the hosts have met again after a takeover", zap.String("member", s.Host), zap.Duration("two_holders_for", s.Overlap),
		zap.String("undone", strings.Join(s.Undone, ", ")))
	return nil
}
