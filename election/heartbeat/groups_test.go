package heartbeat

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

const interval = detect * 15 / 100

// lead makes a the leader of n groups, and returns its guards and those of b.
func (p *pair) lead(n int) (leaders, followers []*scripted) {
	for i := range n {
		leaders, followers = append(leaders, &scripted{term: 7}), append(followers, new(scripted))
		p.a.Join(fmt.Sprint("g", i), leaders[i], never)
		p.b.Join(fmt.Sprint("g", i), followers[i], never)
	}
	return leaders, followers
}

// dial makes a connect as its first heartbeat does, and send the first batch.
func (p *pair) dial() uint64 {
	p.a.Line("b", "10.0.0.2:7600")
	synctest.Wait()
	defer synctest.Wait()
	return p.a.Line("b", "10.0.0.2:7600")
}

func TestLeaderOfSeveralGroupsDialsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		if p.lead(2); p.dial() == 0 {
			t.Error("no batch reaches b")
		}
	})
}

func TestBusyGroupDoesNotDelayTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		leaders, followers := p.lead(3)
		answer := followers[1].hang()
		p.dial()
		pause(10*interval - time.Millisecond)
		for _, i := range []int{0, 2} {
			if l := leaders[i]; len(l.answered) != 10 || l.late+l.lost+l.failed > 0 {
				t.Errorf("group %d: %d answers, %d late, %d lost, %d failed", i, len(l.answered), l.late, l.lost, l.failed)
			}
		}
		if busy := leaders[1]; busy.failed != 10 || len(busy.answered) > 0 {
			t.Errorf("the busy group: %d answers, %d failed", len(busy.answered), busy.failed)
		}
		answer()
		pause(interval)
		if len(leaders[1].answered) != 1 || len(followers[1].heard) != 2 {
			t.Errorf("afterwards: %d answers, and %d heartbeats were passed on", len(leaders[1].answered), len(followers[1].heard))
		}
	})
}

// prompt acknowledges without Hear.
type prompt struct{ scripted }

func (*prompt) HearNow(*raft.AppendEntriesRequest) bool { return true }

func TestPromptGuardIsNotAskedTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		leaders, _ := p.lead(2)
		follower := new(prompt)
		p.b.Leave("g1")
		p.b.Join("g1", follower, never)
		p.dial()
		if got := leaders[1].answered; len(got) != 1 || !got[0].Success || got[0].Term != 7 || len(follower.heard) > 0 {
			t.Errorf("answers %v; Hear was called %d times", got, len(follower.heard))
		}
	})
}

func TestLargeBatchIsRepeatedOneIntervalLater(t *testing.T) {
	for groups, want := range map[int]int{smallBatch: 2, smallBatch + 1: 1} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair()
			defer p.close()
			p.a.cfg.Dial = func(context.Context, string) (net.Conn, raft.ServerID, error) {
				here, there := net.Pipe()
				go io.Copy(io.Discard, there)
				return here, "b", nil
			}
			leaders, _ := p.lead(groups)
			p.dial()
			if pause(2*interval + time.Millisecond); leaders[0].late != want {
				t.Errorf("%d groups: repeated %d times, want %d", groups, leaders[0].late, want)
			}
		})
	}
}

// deliveredConn is a connection whose peer's kernel acknowledges everything.
type deliveredConn struct{ net.Conn }

func (deliveredConn) Delivered() bool { return true }

func TestLargeBatchIsNotRepeatedToABusyMemberThatHasIt(t *testing.T) {
	for groups, repeats := range map[int]bool{smallBatch: true, smallBatch + 1: false} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair()
			defer p.close()
			p.a.cfg.Dial = func(context.Context, string) (net.Conn, raft.ServerID, error) {
				here, there := net.Pipe()
				go io.Copy(io.Discard, there)
				return deliveredConn{here}, "b", nil
			}
			leaders, _ := p.lead(groups)
			p.dial()
			pause(5 * interval)
			leaders[0].mu.Lock()
			if (leaders[0].late > 0) != repeats {
				t.Errorf("%d groups: repeated %d times", groups, leaders[0].late)
			}
			leaders[0].mu.Unlock()
			pause(2 * interval)
			if closed := p.a.Line("b", "") == 0; closed != repeats {
				t.Errorf("%d groups: the connection to a member that is silent for detect is closed: %t", groups, closed)
			}
			line := p.a.Line("b", "")
			pause((slowBatchFactor - 1) * 6 * interval)
			if line != 0 && p.a.Line("b", "") == line {
				t.Errorf("%d groups: the batches still go to a member that has long been silent", groups)
			}
		})
	}
}
