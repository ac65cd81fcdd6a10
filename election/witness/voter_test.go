package witness

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
)

const detect = time.Second

// host is a host with a voter. Its raft is what the test says.
type host struct {
	*Voter
	self   raft.ServerID
	faults faults
	term   atomic.Uint64
	leads  atomic.Bool
	gate   atomic.Int64
	stands atomic.Bool
	ousted atomic.Bool // as soon as it has said that it leads, it votes for another host
}

func (h *host) Leading() bool {
	leads := h.leads.Load()
	if h.ousted.Swap(false) {
		h.leads.Store(false)
		h.term.Add(1)
	}
	return leads
}

func (h *host) SetDeadline(until int64)           { h.gate.Store(until) }
func (h *host) Term() uint64                      { return h.term.Load() }
func (h *host) Campaigning(uint64) bool           { return h.stands.Load() }
func (h *host) Voters() []raft.ServerID           { return lease.Voters(h.Configuration()) }
func (h *host) Configuration() raft.Configuration { return members }

var members = raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "10.0.0.1:1"}, {ID: "b", Address: "10.0.0.2:1"}, {ID: id, Address: Address}}}

func now() lease.Instant { return lease.Instant(time.Now().UnixNano()) }

// slowly is a register that takes some time, and counts the writes.
type slowly struct {
	store.Register
	takes  time.Duration
	writes *atomic.Int32
}

func (s slowly) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	time.Sleep(s.takes)
	s.writes.Add(1)
	return s.Register.Swap(ctx, is, content)
}

// newHosts returns the hosts a and b, whose quarantine is over, and their object. The object has a log
// with the configuration.
func newHosts(t *testing.T) (a, b *host, object *storetest.Memory, writes *atomic.Int32) {
	t.Helper()
	key, writes, object := NewKey(), new(atomic.Int32), new(storetest.Memory)
	if err := Create(t.Context(), object, id, key); err != nil {
		t.Fatal(err)
	}
	start := func(self raft.ServerID) *host {
		h := &host{self: self}
		p := lease.NewProtocol(self, detect, now, h, h)
		h.Voter = New(Config{
			ID: id, Key: key, Register: slowly{faulty{object, &h.faults}, 50 * time.Millisecond, writes}, Self: self, Detect: detect, Now: now, Protocol: p, Raft: h,
			Receive: func(any, io.Reader) (any, error) { return nil, errors.New("no raft") }, Leading: h.Leading,
			CaughtUp: func() bool { return true }, Log: zap.NewNop(),
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { h.Run(ctx); close(ended) }()
		t.Cleanup(func() { cancel(); <-ended })
		return h
	}
	a, b = start("a"), start("b")
	time.Sleep(2 * detect)
	a.lead(t, 1, 0)
	return a, b, object, writes
}

// lead makes h the leader of term, and appends the first entry of that term after the entry before.
func (h *host) lead(t *testing.T, term, before uint64) {
	t.Helper()
	h.term.Store(term)
	h.leads.Store(true)
	resp, err := h.AppendEntries(&raft.AppendEntriesRequest{Term: term, PrevLogEntry: before, PrevLogTerm: before, Entries: []*raft.Log{
		{Index: before + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)},
	}})
	if err != nil || !resp.Success {
		t.Fatalf("%s can't lead in term %d: %+v %v", h.self, term, resp, err)
	}
}

func (h *host) getsVote(t *testing.T, term uint64) bool {
	t.Helper()
	h.term.Store(term)
	h.stands.Store(true)
	resp, err := h.RequestVote(&raft.RequestVoteRequest{Term: term, LastLogIndex: 9, LastLogTerm: term - 1})
	return err == nil && resp.Granted
}

func TestStoredVoteACalmLeaderHasNoPromise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b, _, _ := newHosts(t)
		if !b.getsVote(t, 2) {
			t.Error("b does not get the vote that is promised to nobody")
		}
	})
}

func TestStoredVoteAPromisedVoteIsTakenOnlyWhenTheObjectHasNotChangedForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _, _ := newHosts(t)
		time.Sleep(30 * time.Second) // b does not answer a, which renews its promise
		if b.getsVote(t, 2) {
			t.Fatal("b gets the vote that is promised to a")
		}
		a.leads.Store(false)
		a.stands.Store(true) // does not take its promise back
		died := time.Now()
		for !b.getsVote(t, 2) {
			if time.Since(died) > time.Minute {
				t.Fatal("b never gets the vote")
			}
		}
		if took, least := time.Since(died), lease.StoredPromise(detect)-3*time.Second; took < least {
			t.Errorf("b has got the vote after %s, want %s", took, least)
		}
	})
}

func TestAHostIsDegradedSinceItStood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b, _, _ := newHosts(t)
		began := time.Now()
		if !b.getsVote(t, 2) {
			t.Fatal("b gets no vote")
		}
		if s := b.Status(); !s.Degraded || s.For > time.Since(began) || s.Promised != "b" {
			t.Errorf("after %v: %+v", time.Since(began), s)
		}
	})
}

// A host that leads may lose the lead at any instant. The promise of the witness counts for the term that
// the host has led, and never for that of its successor.
func TestStoredPromiseCountsOnlyForATermThatThisHostLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _, _ := newHosts(t)
		a.Protocol.SetFitness(lease.Ready)
		time.Sleep(30 * time.Second)          // b does not answer a, which renews its promise
		a.Protocol.Acknowledged(1, id, now()) // the next heartbeat
		a.ousted.Store(true)
		(&keeper{Voter: a.Voter}).step()
		time.Sleep(detect)
		if term, until := a.Protocol.Current(); term != 1 {
			t.Errorf("a has a lease of term %d until %d, and led term 1 only", term, until)
		}
	})
}

func TestWhatWaitsForTheStoreJoinsOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _, writes := newHosts(t)
		before := writes.Load()
		done := make(chan error)
		for range 20 {
			go func() {
				_, err := a.change(0, func(*object) bool { return true })
				done <- err
			}()
		}
		for range 20 {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		if n := writes.Load() - before; n > 3 {
			t.Errorf("%d writes for 20 changes", n)
		}
	})
}

func TestALostObjectHasNoVote(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(t *testing.T, a *host, object *storetest.Memory)
		want    string
	}{
		"deleted": {func(_ *testing.T, _ *host, object *storetest.Memory) { object.Delete() }, "is gone"},
		"set back": {func(t *testing.T, a *host, object *storetest.Memory) {
			old, _, _ := object.Read(t.Context(), "")
			a.lead(t, 3, 1)
			object.Delete()
			_, _ = object.Swap(t.Context(), "", old)
		}, "rolled back"},
		"replaced": {func(t *testing.T, _ *host, object *storetest.Memory) {
			object.Delete()
			_, _ = object.Swap(t.Context(), "", []byte("hello"))
		}, "not what a member has written"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b, object, _ := newHosts(t)
				time.Sleep(time.Minute)
				a.leads.Store(false)
				test.happens(t, a, object)
				for _, h := range []*host{a, b} {
					if name == "set back" && h == b {
						continue // has not read the later version
					}
					if h.getsVote(t, 9) {
						t.Errorf("%s gets a vote", h.self)
					}
					if s := h.Status(); !strings.Contains(s.Trouble, test.want) {
						t.Errorf("%s says %q, want %q", h.self, s.Trouble, test.want)
					}
				}
			})
		})
	}
}

func TestStoredVoteWaitsForTheLeadersBoundOnAHostWithAnOutdatedDetect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _, _ := newHosts(t)
		a.Protocol.SetDetect(time.Minute, time.Minute)
		time.Sleep(2 * time.Minute)                                           // b does not answer a
		for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); { // a renews less often than b's own T'
			if b.getsVote(t, 2) {
				t.Fatal("b gets the vote that is promised to a")
			}
		}
	})
}

func TestLeaderWritesAChangedBoundOnceWithoutAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _, writes := newHosts(t)
		answer := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(detect / 10) {
				a.Protocol.Acknowledged(1, "b", now())
			}
		}
		answer(time.Minute)
		before := writes.Load()
		a.Protocol.SetDetect(detect, 5*detect)
		answer(time.Minute)
		b.term.Store(2)
		resp, err := b.RequestVote(&raft.RequestVoteRequest{Term: 2, LastLogIndex: 9, LastLogTerm: 1, LeadershipTransfer: true})
		if n := writes.Load() - before; err != nil || !slices.Equal(resp.Peers, lease.EncodeBound(5*detect)) || n != 2 {
			t.Errorf("%d writes with the vote, which is %+v, %v", n, resp, err)
		}
	})
}

func TestHostThatHasJoinedWhileTheStoreWasUnreachableGetsTheVote(t *testing.T) {
	for name, c := range map[string]struct {
		listed          []raft.Server // in the witness's log, which ends with entry 2 of term 2
		lastIndex, term uint64
		want            bool
	}{
		"its log is longer":              {members.Servers[2:], 3, 2, true},
		"its log is of a later term":     {members.Servers[2:], 1, 3, true},
		"its log is no newer":            {members.Servers[2:], 2, 2, false},
		"the witness is no member there": {members.Servers[:1], 3, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b, _, _ := newHosts(t)
				a.term.Store(2)
				without := raft.EncodeConfiguration(raft.Configuration{Servers: c.listed})
				stored, err := a.AppendEntries(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{
					{Index: 2, Term: 2, Type: raft.LogConfiguration, Data: without},
				}})
				if err != nil || !stored.Success {
					t.Fatalf("%+v, %v", stored, err)
				}
				a.leads.Store(false)
				time.Sleep(time.Second) // until b's copy of the object is out of date
				b.term.Store(4)
				b.stands.Store(true)
				pre := b.RequestPreVote(&raft.RequestPreVoteRequest{Term: 4, LastLogIndex: c.lastIndex, LastLogTerm: c.term})
				vote, _ := b.RequestVote(&raft.RequestVoteRequest{Term: 4, LastLogIndex: c.lastIndex, LastLogTerm: c.term})
				if pre.Granted != c.want || vote.Granted != c.want {
					t.Errorf("pre-vote %v, vote %v, want %v", pre.Granted, vote.Granted, c.want)
				}
			})
		})
	}
}
