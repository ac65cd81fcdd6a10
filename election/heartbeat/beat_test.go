package heartbeat

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
)

const detect = time.Second // so a beat leaves each 150 ms

func clock() lease.Instant { return lease.Instant(time.Now().UnixNano()) }

// scripted is a guard that leads in a term, or follows everybody.
type scripted struct {
	term uint64 // 0: it does not lead

	mu       sync.Mutex
	hangs    chan struct{} // Hear blocks until it is closed
	answered []lease.Answer
	failed   int           // answers that were none
	bound    time.Duration // that it sends
	carried  []byte        // by the last heartbeat that it heard
	late     int
	lost     int
	heard    []string // "leader at address"
}

func (g *scripted) Speak(raft.ServerID, lease.Instant) (lease.Heartbeat, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return lease.Heartbeat{Term: g.term, Sent: 1, Bound: g.bound}, g.term != 0
}

func (g *scripted) Answered(_ raft.ServerID, h lease.Heartbeat, a lease.Answer, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil || h.Term != g.term || h.Sent != 1 {
		g.failed++
		return
	}
	g.answered = append(g.answered, a)
}

func (g *scripted) Late(raft.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.late++
}

func (g *scripted) Lost(raft.ServerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lost++
}

func (g *scripted) Hear(call *raft.AppendEntriesRequest) (lease.Answer, error) {
	g.mu.Lock()
	hangs := g.hangs
	g.mu.Unlock()
	if hangs != nil {
		<-hangs
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.carried = call.Leader
	g.heard = append(g.heard, string(call.ID)+" at "+string(call.Addr))
	return lease.Answer{Term: call.Term, Success: true}, nil
}

// hang makes Hear block until the returned function is called.
func (g *scripted) hang() (end func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	hangs := make(chan struct{})
	g.hangs = hangs
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.hangs = nil
		close(hangs)
	}
}

func never() bool { return false }

// pair is host a, which leads, and host b. Host a can dial b.
type pair struct {
	a, b *Beat
}

func newPair() *pair {
	p := &pair{b: New(Config{Detect: detect, Now: clock})}
	p.a = New(Config{Detect: detect, Now: clock, Address: "10.0.0.1:7600", Dial: func(context.Context, string) (net.Conn, raft.ServerID, error) {
		here, there := net.Pipe()
		go p.b.Serve(there, "a")
		return here, "b", nil
	}})
	return p
}

// pause lets d go by, and all goroutines come to rest.
func pause(d time.Duration) {
	synctest.Sleep(d)
}

func (p *pair) close() {
	p.a.Close()
	p.b.Close()
}

// connect connects a with b, as the first heartbeat of raft does.
func (p *pair) connect(t *testing.T) {
	t.Helper()
	for range 2 {
		if p.a.Line("b", "10.0.0.2:7600") != 0 {
			t.Error("a beat reaches b before a connection is there")
		}
		pause(time.Second)
	}
	if p.a.Line("b", "10.0.0.2:7600") == 0 {
		t.Error("no beat reaches b")
	}
	synctest.Wait()
}

func TestTheHeartbeatsOfAllGroupsTravelTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		leads, follows, alone := &scripted{term: 7}, &scripted{}, &scripted{term: 9}
		hears := &scripted{}
		p.b.Join("web", &scripted{}, never)
		p.b.Join("", hears, never) // in another order, and without the third group
		p.connect(t)
		p.a.Join("", leads, never)
		p.a.Join("web", follows, never) // b leads this group
		p.a.Join("mail", alone, never)
		p.a.Line("b", "10.0.0.2:7600")
		pause(10*150*time.Millisecond - time.Millisecond)
		if want := slices.Repeat([]lease.Answer{{Term: 7, Success: true}}, 10); !slices.Equal(leads.answered, want) {
			t.Errorf("answers %v", leads.answered)
		}
		if alone.failed != 10 || len(alone.answered) != 0 {
			t.Errorf("a group that is not there has answered: %v", alone.answered)
		}
		if hears.heard[0] != "a at 10.0.0.1:7600" {
			t.Errorf("heard %s", hears.heard[0])
		}
	})
}

func TestANewLeaderFindsAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		for range 3 {
			p.a.Warm("b", "10.0.0.2:7600")
			pause(2 * time.Second)
		}
		if len(p.a.conns) != 1 {
			t.Errorf("%d connections", len(p.a.conns))
		}
		if p.a.Line("b", "10.0.0.2:7600") == 0 {
			t.Error("no beat reaches b")
		}
	})
}

func TestAMemberThatDoesNotAnswerIsCalledInAnotherWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		leads, follows := &scripted{term: 7}, &scripted{}
		p.a.Join("", leads, never)
		p.b.Join("", follows, never)
		answer := follows.hang()
		p.connect(t)
		pause(301 * time.Millisecond)
		if leads.late != 2 || p.a.Line("b", "10.0.0.2:7600") != 0 {
			t.Errorf("late %d times", leads.late)
		}
		answer()
		pause(150 * time.Millisecond)
		if len(leads.answered) == 0 || p.a.Line("b", "10.0.0.2:7600") == 0 {
			t.Error("a late answer does not count")
		}
		answer = follows.hang()
		pause(2 * detect)
		if leads.lost != 1 {
			t.Errorf("lost %d times", leads.lost)
		}
		answer()
	})
}

func TestAMemberIsDialledOnceASecondAtMost(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		calls := 0
		b := New(Config{Detect: detect, Now: clock, Dial: func(context.Context, string) (net.Conn, raft.ServerID, error) {
			calls++
			return nil, "", errors.New("takes no beats")
		}})
		defer b.Close()
		for range 30 {
			b.Line("b", "10.0.0.2:7600")
			time.Sleep(100 * time.Millisecond)
		}
		synctest.Wait()
		if calls != 2 {
			t.Errorf("%d calls in 3 s", calls)
		}
	})
}

// Handshakes would delay the first lease of a leader.
func TestANewLeaderDialsNobodyInItsFirstSecond(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		calls := 0
		b := New(Config{Detect: detect, Now: clock, Dial: func(context.Context, string) (net.Conn, raft.ServerID, error) {
			calls++
			return nil, "", errors.New("is down")
		}})
		defer b.Close()
		for term := range 3 {
			for range 10 { // 0.9 s
				b.Line("b", "10.0.0.2:7600")
				pause(100 * time.Millisecond)
			}
			if calls != 0 {
				t.Errorf("dials at once when it leads for the time %d", term+1)
			}
			pause(10 * time.Second)
		}
	})
}

func TestAnotherMemberAtTheAddressGetsNoBeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		for range 2 {
			p.a.Line("c", "10.0.0.2:7600") // b answers there
			pause(time.Second)
		}
		if p.a.Line("c", "10.0.0.2:7600") != 0 {
			t.Error("b takes the beats of c")
		}
	})
}

// endless swallows what is written, and answers each beat at once.
type endless struct{ net.Conn }

func (endless) Write(b []byte) (int, error) { return len(b), nil }

func TestABeatAllocatesNothing(t *testing.T) {
	g := &scripted{term: 7}
	groups, l := []group{{"", g, never}, {"web", g, never}}, newPeerConn("b", endless{}, 6)
	if n := testing.AllocsPerRun(100, func() {
		l.send(groups, 1)
		l.inFlight.Store(false)
	}); n != 0 {
		t.Errorf("%v allocations a beat", n)
	}
}

// A member that has been taken over can send anything.
func FuzzServe(f *testing.F) {
	first := endFrame(append(beginFrame(nil), "10.0.0.1:7600"...))
	f.Add(slices.Concat(first, endFrame(appendHeartbeat(beginFrame(nil), "", 7))))
	f.Add(slices.Concat(first, endFrame(appendHeartbeat(appendHeartbeat(beginFrame(nil), "web", 1), "mail", 1<<63))))
	f.Fuzz(func(_ *testing.T, sent []byte) {
		b := New(Config{Detect: detect, Now: clock})
		defer b.Close()
		b.Join("", &scripted{}, never)
		here, there := net.Pipe()
		go func() {
			_, _ = here.Write(sent)
			_ = here.Close()
		}()
		go func() {
			for buffer := make([]byte, 512); ; {
				if _, err := here.Read(buffer); err != nil {
					return
				}
			}
		}()
		b.Serve(there, "a")
	})
}

func TestHeartbeatsCarryTheLeadersBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair()
		defer p.close()
		leader, follower := &scripted{term: 7, bound: detect}, &scripted{}
		p.connect(t)
		p.a.Join("unknown there", &scripted{term: 3, bound: detect}, never)
		p.a.Join("web", leader, never)
		p.b.Join("web", follower, never)
		p.a.Line("b", "10.0.0.2:7600")
		for _, bound := range []time.Duration{detect, 3 * detect} {
			leader.mu.Lock()
			leader.bound = bound
			leader.mu.Unlock()
			pause(detect)
			follower.mu.Lock()
			if !slices.Equal(follower.carried, lease.EncodeBound(bound)) {
				t.Errorf("bound %s: the follower has heard %v", bound, follower.carried)
			}
			follower.mu.Unlock()
		}
		leader.mu.Lock()
		defer leader.mu.Unlock()
		if leader.failed > 0 || len(leader.answered) == 0 {
			t.Errorf("%d answers, %d failures", len(leader.answered), leader.failed)
		}
	})
}
