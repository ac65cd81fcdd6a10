package lease

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/raftio"
)

// writing returns a member whose Raft is busy with a request, and a function that lets the write end.
func writing(t *testing.T, request raft.WithRPCHeader) (g *guarded, end func()) {
	written := make(chan struct{})
	g = newGuarded(t, func(command any) any {
		<-written
		return succeed(command)
	})
	go func() { _, _ = g.ask(request) }()
	synctest.Wait()
	return g, func() {
		close(written)
		synctest.Wait()
	}
}

func entriesOf(term uint64) *raft.AppendEntriesRequest {
	entry := &raft.Log{Index: 1, Term: term, Type: raft.LogNoop}
	return &raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: term, Entries: []*raft.Log{entry}}
}

func heartbeatIn(term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: term}
}

func TestHeartbeatIsAcknowledgedWhileEntriesOfItsTermAreWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, end := writing(t, entriesOf(7))
		g.clock += 60_000
		response, err := g.ask(heartbeatIn(7))
		if a, ok := response.(*raft.AppendEntriesResponse); !ok || !a.Success || a.Term != 7 || g.promised.until != g.clock+950 {
			t.Errorf("got %+v, %v; promised %+v", response, err, g.promised)
		}
		if g.HearNow(heartbeatIn(6)) {
			t.Error("a heartbeat of an earlier term is acknowledged")
		}
		end()
		g.clock += 750
		if g.HearNow(heartbeatIn(7)) {
			t.Error("a heartbeat is acknowledged without Raft long after the write")
		}
	})
}

func TestHeartbeatWithoutRaftCoversTheBoundOfItsOwnSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, end := writing(t, entriesOf(7))
		defer end()
		beat := heartbeatIn(7)
		beat.Leader = EncodeBound(time.Second)
		if !g.HearNow(beat) || g.promised.until != g.clock.Add(950*time.Millisecond) || g.forgotten != g.started.Add(time.Second) {
			t.Errorf("promised %+v, and in quarantine until %d", g.promised, g.forgotten)
		}
	})
}

func TestHeartbeatOfALaterTermIsAcknowledgedWhileRaftWritesThatTerm(t *testing.T) {
	for name, request := range map[string]raft.WithRPCHeader{
		"a vote":      &raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8},
		"a heartbeat": heartbeatIn(8),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, end := writing(t, request)
				defer end()
				if g.HearNow(heartbeatIn(raftio.MaxTerm + 1)) {
					t.Error("a term that Raft would refuse is acknowledged")
				}
				if !g.HearNow(heartbeatIn(8)) || g.promised.term != 8 || g.promised.until != g.clock+950 {
					t.Errorf("promised %+v", g.promised)
				}
				if id, term := g.UnseenLeader(); id != "a" || term != 8 {
					t.Errorf("it knows the leader %q of term %d", id, term)
				}
				g.raft.term = 0
				if g.HearNow(heartbeatIn(8)) {
					t.Error("it is acknowledged before Raft has read its term")
				}
			})
		})
	}
}

func TestRequestThatWaitsForAWriteIsRefusedAsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, end := writing(t, entriesOf(7))
		defer end()
		for _, hangs := range []bool{false, true} {
			g.SetHanging(hangs)
			began := time.Now()
			_, err := g.ask(entriesOf(7))
			if !isBusy(err) || isHung(err) != hangs || time.Since(began) != g.Detect()/4 {
				t.Errorf("got %v after %s", err, time.Since(began))
			}
		}
	})
}
