package maintenance

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
)

const (
	// HaltID is the ID of the record that keeps a group's service stopped. Its JSON is a [cluster.Freeze], or null.
	HaltID = "service:stopped"
	// keyUnmanaged is on this host's disk. It counts only while the host is paused.
	keyUnmanaged = "vipd/unmanaged"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiHalt    = rpc.Command[*cluster.Freeze]{Path: "/halt", Scope: rpc.PerGroup, Leader: true}
	FreezeCall = rpc.Command[cluster.Freeze]{Path: "/freeze", Scope: rpc.PerGroup, Leader: true}
	ThawCall   = rpc.Command[rpc.None]{Path: "/thaw", Scope: rpc.PerGroup, Leader: true}
	apiAppoint = rpc.Command[cluster.Appointment]{Path: "/appoint", Scope: rpc.PerGroup, Leader: true}
)

// Orders holds what an operator has decided about a group: a stop of its service, a freeze, and a scheduled switchover.
type Orders struct {
	group      *group.Group
	replicator *group.Replicator
	peers      *rpc.Peers
}

// New returns the orders of a group.
func New(g *group.Group, replicator *group.Replicator, peers *rpc.Peers) *Orders {
	return &Orders{
		group:      g,
		replicator: replicator,
		peers:      peers,
	}
}

// Route registers the peer calls that the leader answers.
func (m *Orders) Route(r *rpc.Router) {
	apiHalt.Handle(r, m.commitHalt)
	FreezeCall.Handle(r, func(ctx context.Context, f cluster.Freeze) error { return m.CommitFreeze(ctx, &f) })
	ThawCall.Handle(r, func(ctx context.Context, _ rpc.None) error { return m.CommitFreeze(ctx, nil) })
	apiAppoint.Handle(r, func(ctx context.Context, a cluster.Appointment) error {
		return m.replicator.Commit(ctx, cluster.Command{Appoint: &a})
	})
}

// Halt returns who has stopped the service and when, or nil, as far as this host has applied the log. An order that a later
// entry ends does not count, so the replay after a restart stops nothing. It does not block.
func (m *Orders) Halt() *cluster.Freeze {
	if m.appliedHalt() == nil || !m.Halted() {
		return nil
	}
	return m.appliedHalt()
}

func (m *Orders) appliedHalt() *cluster.Freeze {
	c, _ := m.group.Machine.State().ClaimOf(HaltID)
	return HaltIn(c)
}

// HaltIn returns who has stopped the service according to the record with [HaltID], or nil if nobody has.
func HaltIn(c cluster.Claim) (halt *cluster.Freeze) {
	if c.Number > 0 {
		_ = json.Unmarshal([]byte(cluster.RecordText(c)), &halt) // commitHalt has written it
	}
	return halt
}

// Halted is for a new leader, which is sure to have the order in its log, but may not have applied it yet. It needs no
// commit, so the service also starts while the disks are full.
func (m *Orders) Halted() bool {
	last := m.group.Raft.LastIndex()
	applied := m.group.Machine.Applied()
	for index := last; index > applied; index-- {
		var entry raft.Log
		var c cluster.Command
		if m.group.Data.GetLog(index, &entry) != nil { // the rest is in a snapshot, which is applied
			break
		}
		if bytes.Contains(entry.Data, []byte(HaltID)) && json.Unmarshal(entry.Data, &c) == nil && c.Claim != nil && c.Claim.ID == HaltID {
			return HaltIn(*c.Claim) != nil
		}
	}
	return m.appliedHalt() != nil
}

// SetHalted asks the leader to keep the service stopped on all hosts, or to end that.
func (m *Orders) SetHalted(ctx context.Context, halted bool) error {
	if !halted {
		return apiHalt.CallLeader(ctx, m.peers, nil)
	}
	return apiHalt.CallLeader(ctx, m.peers, &cluster.Freeze{By: m.group.Name, Time: time.Now()})
}

// commitHalt runs on the leader.
func (m *Orders) commitHalt(ctx context.Context, halt *cluster.Freeze) error {
	if err := m.replicator.Barrier(ctx); err != nil {
		return err
	}
	c, _ := m.group.Machine.State().ClaimOf(HaltID)
	if (HaltIn(c) != nil) == (halt != nil) {
		return nil
	}
	text, _ := json.Marshal(halt) // it has nothing that could fail
	return m.replicator.Commit(ctx, cluster.RecordCommand(HaltID, c.Number+1, text))
}

// Unmanaged returns what SetUnmanaged has last stored.
func (m *Orders) Unmanaged() bool {
	value, _ := m.group.Data.Get([]byte(keyUnmanaged)) // a missing key says no
	return string(value) == "yes"
}

// SetUnmanaged stores whether vipd leaves the service alone on this host.
func (m *Orders) SetUnmanaged(unmanaged bool) error {
	if m.Unmanaged() == unmanaged {
		return nil
	}
	if err := m.group.Data.TrySet([]byte(keyUnmanaged), []byte(map[bool]string{true: "yes", false: "no"}[unmanaged])); err != nil {
		return fmt.Errorf("record whether the service is managed: %w", err)
	}
	return nil
}
