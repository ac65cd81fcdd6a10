package lease

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// reached is a beat that reaches everybody. The test does what the beat would do.
type reached struct{}

func (reached) Line(raft.ServerID, raft.ServerAddress) uint64 { return 1 }

// testBeating runs a test of a guard whose heartbeats the beat takes along. told returns how
// often a call of raft for member a has returned Success.
func testBeating(t *testing.T, test func(h hedging, told func() int), replies ...reply) {
	testHedged(t, func(_ *testing.T, h hedging) {
		h.pacer.beat = reached{}
		var successes atomic.Int32
		go func() {
			for h.heartbeat() == nil {
				successes.Add(1)
				if sleep(50*time.Millisecond, h.ending) != nil {
					return
				}
			}
		}()
		synctest.Wait()
		test(h, func() int { synctest.Wait(); return int(successes.Load()) })
		h.End()
	}, replies...)
}

// beats sends one heartbeat to member a, which answers at once.
func (h hedging) beats(t *testing.T, answer Answer) {
	t.Helper()
	heartbeat, ok := h.Speak("a", h.protocol.now())
	if !ok || heartbeat.Term != 7 {
		t.Fatalf("says %+v, %v", heartbeat, ok)
	}
	h.Answered("a", heartbeat, answer, nil)
}

func TestABeatExtendsTheLeaseAndTellsRaftNowAndThen(t *testing.T) {
	testBeating(t, func(h hedging, told func() int) {
		for range 20 { // 1.5 s
			h.beats(t, Answer{Term: 7, Success: true})
			if _, until := h.protocol.Current(); until.Sub(h.protocol.now()) != 375*time.Millisecond {
				t.Errorf("the lease ends in %s", until.Sub(h.protocol.now()))
			}
			time.Sleep(75 * time.Millisecond)
		}
		if n := told(); n < 5 || n > 10 {
			t.Errorf("raft was told %d times", n)
		}
		h.wantAttempts(t, 0)
	})
}

// By itself raft calls again after a random time. Without beats the next call would follow the answer at once.
func TestRaftIsToldToCallAgainWhileBeatsReachTheMember(t *testing.T) {
	for line, want := range map[line]int{1: 1, 0: 0} {
		testHedged(t, func(t *testing.T, h hedging) {
			h.pacer.beat = &line
			go func() { _ = h.heartbeat() }()
			synctest.Wait()
			if told := h.raft.(*scriptedRaft).again; told != want {
				t.Errorf("told %d times on line %d", told, line)
			}
			h.End()
		}, reply{})
	}
}

func TestTheSendTimeOfABeatCountsNotItsAnswer(t *testing.T) {
	testBeating(t, func(h hedging, _ func() int) {
		heartbeat, _ := h.Speak("a", h.protocol.now())
		time.Sleep(100 * time.Millisecond)
		h.Answered("a", heartbeat, Answer{Term: 7, Success: true}, nil)
		if _, until := h.protocol.Current(); until.Sub(h.protocol.now()) != 275*time.Millisecond {
			t.Errorf("the lease ends in %s", until.Sub(h.protocol.now()))
		}
	})
}

func TestWhatIsNoSuccessInTheSameTermExtendsNothingAndRaftCallsByItself(t *testing.T) {
	for name, c := range map[string]struct {
		answer Answer
		err    error
	}{
		"a refusal":       {Answer{Term: 7}, nil},
		"a later term":    {Answer{Term: 8, Success: true}, nil},
		"no answer":       {Answer{Term: 7, Success: true}, errors.New("none")},
		"no term at all":  {Answer{Term: 1 << 63, Success: true}, nil},
		"an earlier term": {Answer{Term: 6, Success: true}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			testBeating(t, func(h hedging, told func() int) {
				heartbeat, _ := h.Speak("a", h.protocol.now())
				h.Answered("a", heartbeat, c.answer, c.err)
				if _, until := h.protocol.Current(); until != 0 {
					t.Error("there is a lease")
				}
				told()
				h.wantAttempts(t, 1)
			}, reply{err: errors.New("refused")})
		})
	}
}

func TestABeatWithoutAnAnswerIsACallOverAnotherConnection(t *testing.T) {
	testBeating(t, func(h hedging, told func() int) {
		h.beats(t, Answer{Term: 7, Success: true})
		time.Sleep(75 * time.Millisecond)
		h.Speak("a", h.protocol.now())
		time.Sleep(75 * time.Millisecond)
		h.Late("a")
		if n := told(); n != 2 {
			t.Errorf("raft was told of %d answers, want the first beat's and the call's", n)
		}
		h.wantAttempts(t, 1)
		if _, until := h.protocol.Current(); until.Sub(h.protocol.now()) != 375*time.Millisecond {
			t.Errorf("the lease ends in %s", until.Sub(h.protocol.now()))
		}
	}, reply{})
}

func TestRaftCallsByItselfWhenNoBeatReachesTheMemberAnyMore(t *testing.T) {
	testBeating(t, func(h hedging, told func() int) {
		h.pacer.beat = unreached{}
		h.Lost("a")
		told()
		h.wantAttempts(t, 1)
	}, reply{after: time.Millisecond})
}

// Raft would step down before the lease ends, and a peer that comes back a moment later would be too late.
func TestRaftHearsOfTheLastAnswerOfAMemberThatIsLost(t *testing.T) {
	testBeating(t, func(h hedging, told func() int) {
		h.beats(t, Answer{Term: 7, Success: true})
		told()
		time.Sleep(75 * time.Millisecond)
		h.beats(t, Answer{Term: 7, Success: true})
		if n := told(); n != 1 {
			t.Errorf("raft was told %d times before", n)
		}
		h.Lost("a")
		if n := told(); n != 2 {
			t.Errorf("raft was told %d times", n)
		}
	})
}

func TestNothingIsSaidThatRaftDoesNotWant(t *testing.T) {
	for name, ends := range map[string]func(h hedging){
		"not asked":      func(hedging) {},
		"another term":   func(h hedging) { h.raft.(*scriptedRaft).term = 8 },
		"fallen silent":  func(h hedging) { h.protocol.Abdicate(7); time.Sleep(1001 * time.Millisecond) },
		"raft has ended": func(h hedging) { h.End(); time.Sleep(3 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			testHedged(t, func(t *testing.T, h hedging) {
				h.pacer.beat = reached{}
				if name != "not asked" {
					go func() { _ = h.heartbeat() }()
					synctest.Wait()
				}
				ends(h)
				if heartbeat, ok := h.Speak("a", h.protocol.now()); ok {
					t.Errorf("says %+v", heartbeat)
				}
				synctest.Wait() // raft makes the call itself
			})
		})
	}
}

func TestAHeartbeatThatIsHeardIsAPromise(t *testing.T) {
	g := newGuarded(t, succeed)
	answer, err := g.Hear(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7})
	if err != nil || !answer.Success || answer.Term != 7 {
		t.Fatalf("got %+v, %v", answer, err)
	}
	if g.promised.to != "a" || g.promised.until != 10_950 {
		t.Errorf("promised %+v", g.promised)
	}
	if _, err := g.Hear(&raft.AppendEntriesRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 7}); err == nil {
		t.Error("a second leader in one term is followed")
	}
}

func TestWhatAPeerKnowsIsNotRepeatedWhileBeatsReachIt(t *testing.T) {
	testHedged(t, func(t *testing.T, h hedging) {
		const detect = 500 * time.Millisecond
		connection := line(1)
		h.pacer.beat = &connection
		h.raft.(*scriptedRaft).last = 4 // not committed yet, so raft may have to tell that soon
		answered := func() {            // a heartbeat of raft, and the beat that ends it
			go func() { _ = h.heartbeat() }()
			time.Sleep(h.pacer.ackReportInterval())
			h.beats(t, Answer{Term: 7, Success: true})
			synctest.Wait()
		}
		answered()
		call := func(committed uint64, attempts int) {
			t.Helper()
			args := raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 3, PrevLogTerm: 7, LeaderCommitIndex: committed}
			var resp raft.AppendEntriesResponse
			if err := h.AppendEntries("a", "10.0.0.1:7600", &args, &resp); err != nil || !resp.Success || resp.Term != 7 {
				t.Errorf("got %+v, %v", resp, err)
			}
			h.wantAttempts(t, attempts)
		}
		call(2, 1)
		call(2, 1)
		call(3, 2)
		call(3, 2)
		connection = 2 // the peer may have restarted
		call(3, 3)
		call(3, 3)
		connection = 0
		call(3, 4)
		connection = 2
		time.Sleep(detect * 3 / 10)
		call(3, 5) // the last two beats have no answer
		answered()
		call(3, 5)
		time.Sleep(ackValidity)
		answered()
		call(3, 6)
		h.End()
	}, reply{}, reply{}, reply{}, reply{}, reply{}, reply{})
}

func TestACallWaitsUntilThereIsSomethingNewToTell(t *testing.T) {
	for name, c := range map[string]struct {
		ends     func(h hedging)
		after    time.Duration // how long the call has waited
		attempts int           // to tell the peer
	}{
		"the log grows": {func(h hedging) {
			time.Sleep(time.Second)
			if err := (&Journal{raft.NewInmemStore(), h.Guard}).StoreLogs([]*raft.Log{{Index: 4}}); err != nil {
				t.Error(err)
			}
		}, time.Second, 0},
		"a member is removed":         {func(h hedging) { time.Sleep(time.Second); h.Attend() }, time.Second, 0},
		"the peer may have restarted": {func(h hedging) { time.Sleep(time.Second); h.Lost("a") }, time.Second, 1},
		"raft leads no more": {func(h hedging) {
			time.Sleep(time.Second)
			h.raft.(*scriptedRaft).term = 8
			h.Speak("a", h.protocol.now())
		}, time.Second, 2},
		"for long":       {func(hedging) {}, ackValidity, 1},
		"the guard ends": {func(h hedging) { time.Sleep(time.Second); h.End() }, time.Second, 0},
	} {
		t.Run(name, func(t *testing.T) {
			testHedged(t, func(t *testing.T, h hedging) {
				connection := line(1)
				h.pacer.beat = &connection
				go func() { _ = h.heartbeat() }()
				synctest.Wait()
				call := func() error {
					args := raft.AppendEntriesRequest{Term: 7, PrevLogEntry: 3, PrevLogTerm: 7, LeaderCommitIndex: 3}
					return h.AppendEntries("a", "10.0.0.1:7600", &args, new(raft.AppendEntriesResponse))
				}
				p := h.pacer.heartbeatOf("a")
				p.mu.Lock()
				p.answered = h.protocol.now() + Instant(time.Minute) // the peer answers all the time
				p.mu.Unlock()
				h.raft.(*scriptedRaft).last = 3
				if err := call(); err != nil {
					t.Error(err)
				}
				h.wantAttempts(t, 1)
				began, ended := time.Now(), make(chan error, 1)
				go func() { ended <- call() }()
				c.ends(h)
				if err := <-ended; (err != nil) != (name == "the guard ends") {
					t.Errorf("got %v", err)
				}
				if took := time.Since(began); took != c.after {
					t.Errorf("the call has taken %s", took)
				}
				synctest.Wait()
				h.wantAttempts(t, 1+c.attempts)
			}, reply{}, reply{}, reply{})
		})
	}
}

// The connection of the beats may end after the guard has found that the peer knows all, and before the
// call waits.
func TestACallDoesNotWaitIfThePeerMayHaveRestartedJustBefore(t *testing.T) {
	testHedged(t, func(t *testing.T, h hedging) {
		knows := ackedPosition{term: 7, last: 3, lastTerm: 7, committed: 3, line: 1}
		h.pacer.heartbeats.Store(raft.ServerID("a"), new(peerHeartbeat))
		h.pacer.noteAcked("a", knows)
		h.Lost("a")
		began := time.Now()
		if err := h.pacer.awaitChange("a", knows); err != nil || time.Since(began) != 0 {
			t.Errorf("it has waited for %s, %v", time.Since(began), err)
		}
	})
}

// line is a beat that reaches everybody over the connection with this number.
type line uint64

func (l *line) Line(raft.ServerID, raft.ServerAddress) uint64 { return uint64(*l) }

// ear is a guard that gets heartbeats of member a in term 7 with the beats.
type ear struct {
	*guarded
	asked int // how often raft has answered
}

func newEar(t *testing.T) *ear {
	h := &ear{}
	h.guarded = newGuarded(t, func(command any) any { h.asked++; return succeed(command) })
	return h
}

// hears sends a heartbeat. It reports whether raft has got it.
func (h *ear) hears() bool {
	h.t.Helper()
	before := h.asked
	if a, err := h.Hear(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); err != nil || !a.Success || a.Term != 7 {
		h.t.Fatalf("got %+v, %v", a, err)
	}
	synctest.Wait() // for a reminder, which promises too
	if want := h.clock + 950; h.promised.to != "a" || h.promised.until != want {
		h.t.Errorf("promised %+v, want until %d", h.promised, want)
	}
	return h.asked > before
}

func TestRaftHearsEachThirdHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newEar(t)
		for i := range 9 {
			if got, want := h.hears(), i%3 == 0; got != want {
				t.Errorf("heartbeat %d: raft hears it: %v, want %v", i, got, want)
			}
			h.clock += 150
		}
		for after, want := range map[Instant]bool{399: false, 400: true} {
			h.Guard.following.acked.at = h.clock - after
			if got := h.hears(); got != want {
				t.Errorf("after %d: raft hears it: %v", after, got)
			}
		}
	})
}

func TestAcknowledgementDoesNotWaitForRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, free := new(ear), make(chan struct{}, 1)
		h.guarded = newGuarded(t, func(command any) any { <-free; h.asked++; return succeed(command) })
		free <- struct{}{}
		h.hears()
		h.clock += 749
		call := &raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}
		if !h.HearNow(call) || h.promised.until != h.clock+950 {
			t.Errorf("no acknowledgement; promised %+v", h.promised)
		}
		synctest.Wait()
		if !h.HearNow(call) {
			t.Error("an acknowledgement waits for the RPC that Raft is handling")
		}
		close(free)
		synctest.Wait()
		if h.asked != 3 {
			t.Errorf("Raft has got %d heartbeats, want both reminders too", h.asked)
		}
	})
}

func TestBusyRaftIsToldOfANewLeaderAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newEar(t)
		h.hears()
		h.serial.Lock()
		isHeard := h.HearNow(&raft.AppendEntriesRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8})
		h.serial.Unlock()
		synctest.Wait()
		if !isHeard || h.asked != 2 {
			t.Errorf("acknowledged: %v; Raft has got %d heartbeats", isHeard, h.asked)
		}
	})
}

func TestRaftAnswersTheNextHeartbeatItself(t *testing.T) {
	tests := map[string]func(h *ear){
		"after 0.75 T":                      func(h *ear) { h.clock += 750 },
		"when raft stands":                  func(h *ear) { h.guarded.raft.stands = true },
		"in a later term":                   func(h *ear) { h.guarded.raft.term = 8 },
		"if raft has not heard this leader": func(h *ear) { h.Guard.following.acked.term = 6 },
	}
	for when, happens := range tests {
		t.Run(when, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newEar(t)
				if !h.hears() || h.hears() {
					t.Fatal("raft should answer the first heartbeat, and not the second")
				}
				if happens(h); h.HearNow(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}) || !h.hears() {
					t.Error("raft does not answer")
				}
			})
		})
	}
}

func TestNobodyAnswersInPlaceOfRaftAgainstTheRules(t *testing.T) {
	tests := map[string]func(h *ear) error{
		"a vote in a later term":          func(h *ear) error { return h.Protocol.vote(8, "c", false) },
		"a candidacy":                     func(h *ear) error { return h.recordCandidacy(8, false) },
		"a promise to the leader of then": func(h *ear) error { return h.promise(8, "c") },
	}
	for what, happens := range tests {
		t.Run(what, func(t *testing.T) {
			h := newEar(t)
			_, _ = h.Hear(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7})
			h.clock += 950
			h.want(happens(h), nil)
			h.Guard.following.acked.at = h.clock // raft has just answered: only the rules are in the way
			if h.HearNow(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}) {
				t.Error("a heartbeat of the earlier term is answered")
			}
		})
	}
}
