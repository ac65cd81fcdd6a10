package castingvote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/dirtylog"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file keeps a host's dirty record from being lost in a pair (Rule "carry", test/model/fence.pml). That record, in the
// cluster's log, says which services may run on the host, and no other host starts them while it does.
//
// The loser of a takeover removes the entries that the winner lacks. If the loser's record is among them, the winner
// would take the loser for clean while the service may still run there. So the loser stores the record outside the log,
// and carries it, which means that each report to the peer includes the record. A daemon that stops does the same with
// its last record. Both hosts commit the carried records before they next read the log.

// keyCarried is the key of the carried record on this host's disk.
const keyCarried = "vipd/carried-record"

// carriedLead is added to the number of a carried record. The log keeps the version with the highest number, and the
// winner may have written several meanwhile, as when it has declared an earlier version clean.
const carriedLead = 1 << 20

// loadCarried returns the record that this host carries; the zero value if there is none.
//
// An error can only mean that there is no record. The database was verified when it was opened, and [Load] has just
// read from it, so the read fails only for a missing key. A value is written in one transaction, and so is whole.
func loadCarried(st *datadir.Store) (r dirty.Record) {
	text, _ := st.Get([]byte(keyCarried))
	_ = json.Unmarshal(text, &r) // usually there is none
	return r
}

// ownRecord returns this host's newest record among some; the zero value if there is none.
func (p *Pairing) ownRecord(records []dirty.Record) (newest dirty.Record) {
	for _, r := range records {
		if r.ID == string(p.host.Cluster.Self) && r.Number > newest.Number {
			newest = r
		}
	}
	return newest
}

// lastRecord returns this host's newest record, also if the log is not applied.
func (p *Pairing) lastRecord() dirty.Record {
	logged := dirtylog.Written(slices.Collect(p.host.Cluster.Data.Logged()))
	return p.ownRecord(append(p.records.Records(), logged...))
}

// carry stores this host's record if the cluster's log loses it with the entries after an index.
func (p *Pairing) carry(after uint64) error {
	data := p.host.Cluster.Data
	isLost := !canRewind(data, after) || p.ownRecord(dirtylog.Written(commandsAfter(data, after))).Number > 0
	r := p.lastRecord()
	if !isLost || r.Number == 0 || group.LeftOut(ruleCarry) {
		return nil
	}
	r.Number += carriedLead
	// The record counts as the host's own report, and not as another host's proof about it.
	r.Report = r.Number
	hasBooted := r.Boot != p.boot && r.Boot != "" && p.boot != ""
	// Nothing that an earlier boot has started still runs.
	if hasBooted {
		r.Runs = nil
	}
	text, _ := json.Marshal(r) // it has nothing that could fail
	if err := data.Set([]byte(keyCarried), text); err != nil {
		return fmt.Errorf("store what may run on this host: %w", err)
	}
	p.update(func(s *pairState) { s.carried = r })
	return nil
}

// CarriedBeyond returns the carried records that are newer than those of the log.
func (p *Pairing) CarriedBeyond(logged []dirty.Record) (newer []dirty.Record) {
	s := p.state.Load()
	for _, r := range []dirty.Record{s.carried, s.peerCarried} {
		isLogged := slices.ContainsFunc(logged, func(o dirty.Record) bool { return o.Key == r.Key && o.Number >= r.Number })
		if r.Number > 0 && !isLogged {
			newer = append(newer, r)
		}
	}
	return newer
}

// AwaitCarried returns an error unless this host knows what its peer carries. The two hosts' own votes can elect this
// host before the hosts have met. Any one of three cases is enough:
//
//   - The cluster is no pair, so nothing is carried.
//   - This host is active: it has met its peer, whose report has the carried record, or has taken over from the peer.
//   - The peer's last report has the same takeover as this host's ledger, so the loser has stored and sent its record.
//     Before the first report, this case applies only to a host that knows of no takeover.
func (p *Pairing) AwaitCarried(ctx context.Context) error {
	knows := func() bool {
		s, isPair := p.current()
		return !isPair || s.active || s.Ledger.Takeover == s.theirs.Takeover
	}
	if knows() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout)
	defer cancel()
	if !p.host.Cluster.Changed.Until(ctx, knows) {
		return errors.Join(cluster.ErrNoLeader, errNotYielded)
	}
	return nil
}
