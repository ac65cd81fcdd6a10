package heartbeat

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
)

const leader, follower = "9f86d081884c7d65", "60303ae22b998861"

// settled is the raft of a member of both in term 7. Nothing is new in its log.
type settled struct{}

var both = raft.Configuration{Servers: []raft.Server{{ID: leader}, {ID: follower}}}

func (settled) Configuration() raft.Configuration { return both }
func (settled) Term() uint64                      { return 7 }
func (settled) Campaigning(uint64) bool           { return false }
func (settled) Leading(uint64) bool               { return true }
func (settled) LastIndex() uint64                 { return 0 }
func (settled) LastEntry() (index, term uint64)   { return 0, 0 }
func (settled) Snapshot() (index, term uint64)    { return 0, 0 }
func (settled) IsPast(_, _ uint64) bool           { return false }
func (settled) Forget(uint64) error               { return nil }
func (settled) CallAgain()                        {}

// renewals counts how often a lease begins or is extended.
type renewals struct{ atomic.Int64 }

func (r *renewals) SetDeadline(until int64) {
	if until != 0 {
		r.Add(1)
	}
}

// join takes a group of a member into b, with a guard as a daemon has it.
func join(b *Beat, group string, id raft.ServerID, gate lease.Gate) *lease.Guard {
	_, wire := raft.NewInmemTransport(raft.ServerAddress(id))
	p := lease.NewProtocol(id, time.Hour, clock, settled{}, gate)
	time.Sleep(time.Hour) // its quarantine
	p.SetFitness(lease.Ready)
	g := lease.NewGuard(wire, p, settled{}, lease.Ranking{}, b, zap.NewNop())
	b.Join(group, g, never)
	return g
}

// follow answers what a guard lets pass, as raft does for a follower. Raft itself takes memory for each answer.
func follow(g *lease.Guard, end <-chan struct{}) {
	success := raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: 7, Success: true}}
	for {
		select {
		case call := <-g.Consumer():
			call.RespChan <- success
		case <-end:
			return
		}
	}
}

func TestAHeartbeatAllocatesNothingOnItsWayThereAndBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		there := New(Config{Detect: detect, Now: clock})
		defer there.Close()
		here := New(Config{Detect: detect, Now: clock, Address: "10.0.0.1:7600", Dial: func(context.Context, string) (net.Conn, raft.ServerID, error) {
			a, b := net.Pipe()
			go there.Serve(b, leader)
			return a, follower, nil
		}})
		defer here.Close()
		end := make(chan struct{})
		defer close(end)
		var extended renewals
		var leaders []*lease.Guard
		for _, group := range []string{"", "web", "mail"} {
			leads, follows := join(here, group, leader, &extended), join(there, group, follower, new(renewals))
			defer func() { leads.End(); _, _ = leads.Close(), follows.Close() }()
			go follow(follows, end)
			leaders = append(leaders, leads)
		}
		here.Warm(follower, "10.0.0.2:7600")
		synctest.Wait()
		for _, g := range leaders {
			go func() { // as raft does, until it has to know that the follower is there
				_ = g.AppendEntries(follower, "10.0.0.2:7600", &raft.AppendEntriesRequest{Term: 7}, new(raft.AppendEntriesResponse))
			}()
		}
		pause(detect)
		before := extended.Load()
		if n := testing.AllocsPerRun(1000, func() { pause(here.interval()) }); n != 0 {
			t.Errorf("%v allocations a beat", n)
		}
		if n := extended.Load() - before; n < 3*1000 {
			t.Errorf("1,000 beats have extended the leases of 3 groups %d times", n)
		}
	})
}
