package lease

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// scriptedWire answers outgoing calls as the test says, and delivers the incoming calls of the
// test.
type scriptedWire struct {
	*raft.InmemTransport // for the methods that a test does not script
	incoming             chan raft.RPC
	appendResponse       raft.AppendEntriesResponse
	err                  error
	during               func() // runs while a call is under way
	takeOver             *raft.TimeoutNowRequest
	shortcut             func(raft.RPC) // for heartbeats
	bound                time.Duration  // in the last call
	votersBound          []byte
	votes                []error // the error of each call for votes
}

func (w *scriptedWire) RequestVote(id raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) (err error) {
	err, w.votes, w.bound = w.votes[0], w.votes[1:], decodeBound(args.Candidate)
	*resp = raft.RequestVoteResponse{ID: []byte(id), Term: args.Term, Granted: err == nil, Peers: w.votersBound}
	return err
}

func (w *scriptedWire) SetHeartbeatHandler(shortcut func(raft.RPC)) { w.shortcut = shortcut }

func (w *scriptedWire) Consumer() <-chan raft.RPC { return w.incoming }
func (w *scriptedWire) Close() error              { return nil }

func (w *scriptedWire) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	w.bound = decodeBound(args.Leader)
	if w.during != nil {
		w.during()
	}
	if w.err == nil {
		*resp = w.appendResponse
	}
	return w.err
}

func (w *scriptedWire) TimeoutNow(_ raft.ServerID, _ raft.ServerAddress, args *raft.TimeoutNowRequest, _ *raft.TimeoutNowResponse) error {
	w.takeOver = args
	return nil
}

func (w *scriptedWire) RequestPreVote(raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error {
	return errors.New("not scripted")
}

type scriptedRaft struct {
	configuration raft.Configuration
	term          uint64
	last          uint64 // entry of the log
	again         int    // how often CallAgain was called
	stands        bool
}

func (r *scriptedRaft) Configuration() raft.Configuration { return r.configuration }
func (r *scriptedRaft) Term() uint64                      { return r.term }
func (r *scriptedRaft) Campaigning(term uint64) bool      { return r.stands && term == r.term+1 }
func (r *scriptedRaft) Leading(term uint64) bool          { return term == r.term }
func (r *scriptedRaft) LastIndex() uint64                 { return r.last }
func (r *scriptedRaft) LastEntry() (index, term uint64)   { return r.last, r.term }
func (r *scriptedRaft) Snapshot() (index, term uint64)    { return 0, 0 }
func (r *scriptedRaft) IsPast(_, _ uint64) bool           { return false }
func (r *scriptedRaft) Forget(uint64) error               { return nil }
func (r *scriptedRaft) CallAgain()                        { r.again++ }

// newScriptedRaft returns the raft of a member in term 7 of a, b and c.
func newScriptedRaft() *scriptedRaft {
	return &scriptedRaft{term: 7, configuration: raft.Configuration{Servers: []raft.Server{
		{ID: "a", Address: "10.0.0.1:7600"}, {ID: "b", Address: "10.0.0.2:7600"}, {ID: "c", Address: "10.0.0.3:7600"},
	}}}
}

// unreached is a beat that reaches nobody.
type unreached struct{}

func (unreached) Line(raft.ServerID, raft.ServerAddress) uint64 { return 0 }

// unranked is for tests without a campaign.
var unranked = Ranking{Order: func() []raft.ServerID { return nil }, Handicap: func() time.Duration { return 0 }, Grace: func() time.Duration { return 0 }}

// guarded is a guard of member b over a scripted wire. answer plays raft.
type guarded struct {
	*bench
	*Guard
	wire *scriptedWire
	raft *scriptedRaft
}

func newGuarded(t *testing.T, answer func(command any) any) *guarded {
	b := newBench(t)
	_, inner := raft.NewInmemTransport("10.0.0.2:7600")
	g := &guarded{bench: b, wire: &scriptedWire{InmemTransport: inner, incoming: make(chan raft.RPC)}, raft: newScriptedRaft()}
	g.Guard = NewGuard(g.wire, b.Protocol, g.raft, unranked, unreached{}, zap.NewNop())
	g.hedge.after = func() time.Duration { return time.Hour } // these tests make each call once
	t.Cleanup(func() { _ = g.Guard.Close() })
	go func() {
		for {
			select {
			case call := <-g.Consumer():
				call.Respond(answer(call.Command), nil)
			case <-g.done:
				return
			}
		}
	}()
	return g
}

// ask sends a call as a peer would and returns the answer.
func (g *guarded) ask(command any) (any, error) {
	answer := make(chan raft.RPCResponse, 1)
	g.wire.incoming <- raft.RPC{Command: command, RespChan: answer}
	a := <-answer
	return a.Response, a.Error
}

func from(id, address string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: 3, ID: []byte(id), Addr: []byte(address)}
}

func succeed(command any) any {
	switch c := command.(type) {
	case *raft.AppendEntriesRequest:
		return &raft.AppendEntriesResponse{Term: c.Term, Success: true}
	case *raft.RequestVoteRequest:
		return &raft.RequestVoteResponse{Term: c.Term, Granted: true}
	case *raft.RequestPreVoteRequest:
		return &raft.RequestPreVoteResponse{Term: c.Term, Granted: true}
	}
	return &raft.TimeoutNowResponse{}
}

func TestAnAcknowledgementIsAPromiseBeforeItLeaves(t *testing.T) {
	g := newGuarded(t, succeed)
	if _, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); err != nil {
		t.Fatal(err)
	}
	if g.promised.to != "a" || g.promised.until != 10_950 {
		t.Errorf("promised to %s until %d", g.promised.to, g.promised.until)
	}
	vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8})
	if err != nil || vote.(*raft.RequestVoteResponse).Granted {
		t.Errorf("voted in spite of the promise: %v, %v", vote, err)
	}
	pre, err := g.ask(&raft.RequestPreVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8})
	if err != nil || pre.(*raft.RequestPreVoteResponse).Granted {
		t.Errorf("pre-voted in spite of the promise: %v, %v", pre, err)
	}
}

func TestAnAcknowledgementIsWithdrawnIfThisMemberStoodMeanwhile(t *testing.T) {
	var g *guarded
	g = newGuarded(t, func(c any) any {
		g.want(g.recordCandidacy(8, false), nil) // raft stands while its answer is on the way
		return succeed(c)
	})
	if _, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); !errors.Is(err, errVoted) {
		t.Errorf("got %v", err)
	}
}

func TestAVoteIsWithdrawnIfTheOwnLeaseBeganMeanwhile(t *testing.T) {
	var g *guarded
	g = newGuarded(t, func(c any) any {
		g.Acknowledged(7, "a", g.clock) // while raft decides on the vote
		return succeed(c)
	})
	if vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8}); !errors.Is(err, errPromised) {
		t.Errorf("got %+v, %v; the own gate is open until %d", vote, err, g.gate.until)
	}
}

func TestALeaderOfAnEarlierTermIsToldOfTheNewOneAndANamelessOneIsRefused(t *testing.T) {
	g := newGuarded(t, succeed)
	g.want(g.bench.vote(8, "c", false), nil)
	g.raft.term = 8
	answer, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7})
	if a, ok := answer.(*raft.AppendEntriesResponse); err != nil || !ok || a.Success || a.Term != 8 {
		t.Errorf("a leader of term 7 got %+v, %v", answer, err)
	}
	g.raft.term = 7
	if answer, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); !errors.Is(err, errVoted) {
		t.Errorf("a leader of this term got %+v, %v", answer, err)
	}
	if answer, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("", "10.0.0.1:7600"), Term: 9}); err == nil {
		t.Errorf("a leader without an id got %+v", answer)
	}
}

func TestAVoteIsAskedForOnceMoreIfThePooledConnectionWasBroken(t *testing.T) {
	g := newGuarded(t, succeed)
	g.wire.votes = []error{io.EOF, nil}
	var got raft.RequestVoteResponse
	if err := g.Guard.RequestVote("a", "10.0.0.1:7600", &raft.RequestVoteRequest{Term: 8}, &got); err != nil || !got.Granted {
		t.Errorf("got %+v, %v", got, err)
	}
	if g.voted != 8 {
		t.Errorf("stood in term %d, want 8", g.voted)
	}
}

func TestARefusalByRaftIsNoPromise(t *testing.T) {
	g := newGuarded(t, func(any) any { return &raft.AppendEntriesResponse{Term: 7, Success: false} })
	if _, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); err != nil {
		t.Fatal(err)
	}
	if g.promised.until != 0 {
		t.Errorf("promised until %d", g.promised.until)
	}
}

func TestAVoteThatRaftRefusesIsNone(t *testing.T) {
	g := newGuarded(t, func(any) any { return &raft.RequestVoteResponse{Term: 8} })
	if _, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8}); err != nil {
		t.Fatal(err)
	}
	if g.voted != 0 {
		t.Errorf("voted in term %d", g.voted)
	}
}

func TestVotesGoOnlyToWhomTheConfigurationKnows(t *testing.T) {
	for _, c := range []struct {
		name   string
		header raft.RPCHeader
		own    string // this member's id in its own configuration
		want   bool
	}{
		{"a member", from("c", "10.0.0.3:7600"), "b", true},
		{"without id", from("", "10.0.0.3:7600"), "b", false},
		{"an outsider", from("x", "10.0.0.3:7600"), "b", false},
		{"at another address", from("c", "10.0.0.9:7600"), "b", false},
		{"with another protocol version", raft.RPCHeader{ProtocolVersion: 2, ID: []byte("c"), Addr: []byte("10.0.0.3:7600")}, "b", false},
		{"asked of one that is new at a member's address", from("c", "10.0.0.3:7600"), "b-old", false},
		{"asked of one that remembers nothing", from("c", "10.0.0.3:7600"), "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGuarded(t, succeed)
			if g.raft.configuration.Servers[1].ID = raft.ServerID(c.own); c.own == "" {
				g.raft.configuration = raft.Configuration{}
			}
			vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: c.header, Term: 8})
			if err != nil || vote.(*raft.RequestVoteResponse).Granted != c.want {
				t.Errorf("got %+v, %v; want granted %v", vote, err, c.want)
			}
		})
	}
}

func TestUnknownCandidateGetsTheVoteOnlyForANewerLog(t *testing.T) {
	for _, c := range []struct {
		name        string
		index, term uint64 // this member's log ends with entry 5 of term 7
		own         raft.ServerID
		want        bool
	}{
		{"a longer log", 6, 7, "b", true},
		{"a later term", 4, 8, "b", true},
		{"the same log", 5, 7, "b", false},
		{"a longer log of an earlier term", 6, 6, "b", false},
		{"asked of one that is no member", 6, 7, "b-old", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGuarded(t, func(command any) any { // as Raft, which knows a, b and c, and has voted for c
				if v, is := command.(*raft.RequestVoteRequest); is {
					if string(v.Addr) == "10.0.0.3:7600" {
						t.Error("Raft takes the candidate for the member that had its address")
					}
					return &raft.RequestVoteResponse{Term: v.Term, Granted: len(v.ID) == 0}
				}
				return &raft.RequestPreVoteResponse{Term: 7}
			})
			g.raft.last = 5
			g.raft.configuration.Servers[1].ID = c.own
			header := from("x", "10.0.0.3:7600")
			pre, err := g.ask(&raft.RequestPreVoteRequest{RPCHeader: header, Term: 9, LastLogIndex: c.index, LastLogTerm: c.term})
			if err != nil || pre.(*raft.RequestPreVoteResponse).Granted != c.want {
				t.Errorf("pre-vote: got %+v, %v", pre, err)
			}
			vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: header, Term: 9, LastLogIndex: c.index, LastLogTerm: c.term})
			if err != nil || vote.(*raft.RequestVoteResponse).Granted != c.want {
				t.Errorf("vote: got %+v, %v", vote, err)
			}
		})
	}
}

func TestKnownVoterWithANewerLogReachesRaftUnchanged(t *testing.T) {
	header := from("c", "10.0.0.3:7600")
	g := newGuarded(t, func(command any) any {
		v := command.(*raft.RequestVoteRequest)
		return &raft.RequestVoteResponse{Term: v.Term, Granted: string(v.ID) == "c" && string(v.Addr) == string(header.Addr)}
	})
	vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: header, Term: 9, LastLogIndex: 6, LastLogTerm: 8})
	if err != nil || !vote.(*raft.RequestVoteResponse).Granted {
		t.Errorf("got %+v, %v", vote, err)
	}
}

func TestRestoredMemberVotesForASponsorThatItsConfigurationLacks(t *testing.T) {
	g := newGuarded(t, func(command any) any { // as Raft, which knows a, b and c
		if v, is := command.(*raft.RequestVoteRequest); is {
			return &raft.RequestVoteResponse{Term: v.Term, Granted: len(v.ID) == 0}
		}
		return &raft.RequestPreVoteResponse{Term: 7}
	})
	expect := func(id string, term uint64, want raft.RequestPreVoteResponse) {
		t.Helper()
		answer, err := g.ask(&raft.RequestPreVoteRequest{RPCHeader: from(id, "10.0.0.9:7600"), Term: term})
		if got := answer.(*raft.RequestPreVoteResponse); err != nil || got.Granted != want.Granted || got.Term != want.Term {
			t.Errorf("%s in term %d: got %+v, %v", id, term, got, err)
		}
	}
	g.SetRestored(false, "x")
	expect("x", 8, raft.RequestPreVoteResponse{Term: 7})
	g.SetRestored(true, "x")
	expect("y", 8, raft.RequestPreVoteResponse{Term: 7})
	expect("x", 6, raft.RequestPreVoteResponse{Term: 7})
	expect("x", 7, raft.RequestPreVoteResponse{Term: 7, Granted: true})
	expect("x", 8, raft.RequestPreVoteResponse{Term: 8, Granted: true})
	vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("x", "10.0.0.9:7600"), Term: 8})
	if err != nil || !vote.(*raft.RequestVoteResponse).Granted {
		t.Errorf("got %+v, %v", vote, err)
	}
}

func TestOnlySuccessInTheSameTermExtendsTheLease(t *testing.T) {
	for _, c := range []struct {
		name string
		resp raft.AppendEntriesResponse
		err  error
		want int64
	}{
		{"success", raft.AppendEntriesResponse{RPCHeader: from("a", ""), Term: 7, Success: true}, nil, 10_750},
		{"by another member at that address", raft.AppendEntriesResponse{RPCHeader: from("x", ""), Term: 7, Success: true}, nil, 0},
		{"refusal", raft.AppendEntriesResponse{RPCHeader: from("a", ""), Term: 7}, nil, 0},
		{"another term", raft.AppendEntriesResponse{RPCHeader: from("a", ""), Term: 8, Success: true}, nil, 0},
		{"no answer", raft.AppendEntriesResponse{Term: 7, Success: true}, io.EOF, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGuarded(t, succeed)
			g.wire.appendResponse, g.wire.err = c.resp, c.err
			g.wire.during = func() { g.clock = 10_100 }
			reused := raft.AppendEntriesResponse{Term: 7, Success: true} // left over from raft's last heartbeat
			_ = g.AppendEntries("a", "10.0.0.1:7600", &raft.AppendEntriesRequest{Term: 7}, &reused)
			g.wantGate(c.want)
		})
	}
}

func TestATakeOverCallLeavesOnlyAfterAbdicationAndCarriesItsTerm(t *testing.T) {
	g := newGuarded(t, succeed)
	call := &raft.TimeoutNowRequest{RPCHeader: from("b", "10.0.0.2:7600")}
	if err := g.TimeoutNow("a", "10.0.0.1:7600", call, nil); err == nil || g.wire.takeOver != nil {
		t.Fatal("the call left before the gate was closed")
	}
	g.Abdicate(7)
	if err := g.TimeoutNow("a", "10.0.0.1:7600", call, nil); err != nil {
		t.Fatal(err)
	}
	if got := g.wire.takeOver.ID; string(got) != "\x00\x00\x00\x00\x00\x00\x00\x07b" {
		t.Errorf("stamped %q", got)
	}
}

func TestATakeOverCallIsObeyedOnlyInItsTerm(t *testing.T) {
	for _, c := range []struct {
		name string
		id   []byte
		term uint64 // raft's term when the call arrives
		want bool
	}{
		{"of this term", stamp(7, []byte("a")), 7, true},
		{"delayed from an earlier term", stamp(6, []byte("a")), 7, false},
		{"delayed into a later term that has no leader yet", stamp(7, []byte("a")), 8, false},
		{"of a member that does not lead", stamp(7, []byte("c")), 7, false},
		{"without a term, as raft sends it", []byte("a"), 7, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGuarded(t, succeed)
			if _, err := g.ask(&raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}); err != nil {
				t.Fatal(err)
			}
			g.raft.term = c.term
			_, err := g.ask(&raft.TimeoutNowRequest{ProtocolVersion: 3, ID: c.id, Addr: []byte("10.0.0.1:7600")})
			if (err == nil) != c.want {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestHeartbeatsTakeTheSameWayAsVotes(t *testing.T) {
	g := newGuarded(t, succeed)
	g.SetHeartbeatHandler(func(raft.RPC) {})
	if g.wire.shortcut != nil {
		t.Error("the wire may hand heartbeats to raft past its main loop")
	}
	if _, err := g.AppendEntriesPipeline("a", "10.0.0.1:7600"); !errors.Is(err, raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("pipelining is on: %v", err)
	}
}

func TestAnAbdicatedLeaderFallsSilent(t *testing.T) {
	g := newGuarded(t, succeed)
	g.wire.appendResponse = raft.AppendEntriesResponse{Term: 7, Success: true}
	g.Abdicate(7)
	g.clock += 2_001
	if err := g.AppendEntries("a", "10.0.0.1:7600", &raft.AppendEntriesRequest{Term: 7}, &raft.AppendEntriesResponse{}); !errors.Is(err, errSilent) {
		t.Errorf("still speaks: %v", err)
	}
}

func TestCallsOnWhichRaftWouldPanicAreRefused(t *testing.T) {
	entry := func(index uint64, kind raft.LogType, data string) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{
			RPCHeader: from("a", "10.0.0.1:7600"), Term: 7, PrevLogEntry: 4,
			Entries: []*raft.Log{{Index: index, Term: 7, Type: kind, Data: []byte(data)}},
		}
	}
	nothing := entry(5, raft.LogCommand, "")
	nothing.Entries = append(nothing.Entries, nil)
	late := entry(5, raft.LogCommand, "")
	late.Entries[0].Term = 8
	for want, command := range map[string]any{
		"refused: entry 5 is of term 8, its le": late,
		"refused: entry 6 is missing":           nothing,
		"refused: entry 5 is missing":           entry(7, raft.LogCommand, ""),
		"refused: entry 5 is of kind 9":         entry(5, 9, ""),
		"refused: entry 5: failed to decode":    entry(5, raft.LogConfiguration, "\xff"),
		"a configuration with a member \"a\" at \"\"": entry(5, raft.LogConfiguration,
			string(raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a"}}}))),
		"refused: term 18446744073709551615 is":  &raft.RequestVoteRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: ^uint64(0)},
		"a snapshot of version 0 and 1 bytes":    &raft.InstallSnapshotRequest{Size: 1},
		"a snapshot of version 1 and -1 bytes":   &raft.InstallSnapshotRequest{SnapshotVersion: 1, Size: -1},
		"refused: failed to decode configuratio": &raft.InstallSnapshotRequest{SnapshotVersion: 1, Configuration: []byte{1}},
	} {
		g := newGuarded(t, func(any) any { t.Errorf("%s: raft was called", want); return nil })
		if _, err := g.ask(command); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// An answer can't bring a term from which the cluster does not recover, and neither can a call.
func TestAnAnswerOfATermFarAwayIsNotBelieved(t *testing.T) {
	for term, want := range map[uint64]bool{6: true, 1 << 50: false} {
		if err := checkResponse("a", 5, raft.RPCHeader{ID: []byte("a")}, term, nil); (err == nil) != want {
			t.Errorf("in term 5: an answer of term %d: %v", term, err)
		}
	}
}

func TestAPromiseCoversTheBoundThatTheLeaderSends(t *testing.T) {
	for _, c := range []struct {
		field []byte
		until Instant
	}{
		{EncodeBound(3000), 12_850},
		{EncodeBound(100), 10_950},
		{EncodeBound(-1), 10_000 + Instant(promiseFor(maxBound))},
		{[]byte("[::1]:760"), 10_950}, // an address in place of a bound
	} {
		for _, fast := range []bool{false, true} {
			g := newGuarded(t, succeed)
			call := raft.AppendEntriesRequest{RPCHeader: from("a", "10.0.0.1:7600"), Term: 7}
			_, err := g.ask(new(call))
			if call.Leader = c.field; fast {
				_, _ = g.Hear(&call)
			} else {
				_, _ = g.ask(&call)
			}
			if err != nil || g.promised.until != c.until {
				t.Errorf("%q, fast path %t: %v; promised until %d, want %d", c.field, fast, err, g.promised.until, c.until)
			}
		}
	}
}

func TestAQuarantineCoversTheBoundThatTheCandidateSends(t *testing.T) {
	for _, c := range []struct {
		beyond            time.Duration // the uptime
		transfer, granted bool
	}{{0, false, true}, {1, false, false}, {1, true, true}} {
		g := newGuarded(t, succeed)
		bound := g.protocol.now().Sub(g.quarantine) + g.Bound() + c.beyond
		vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 8, Candidate: EncodeBound(bound), LeadershipTransfer: c.transfer})
		if err != nil || vote.(*raft.RequestVoteResponse).Granted != c.granted {
			t.Errorf("%+v: %+v, %v", c, vote, err)
		}
	}
}

func TestCandidateCountsNoVoteUntilItsUptimeCoversTheVotersBound(t *testing.T) {
	for _, c := range []struct {
		beyond           time.Duration // the uptime
		transfer, counts bool
	}{{0, false, true}, {1, false, false}, {1, true, true}} {
		g := newGuarded(t, succeed)
		g.wire.votes, g.wire.votersBound = []error{nil}, EncodeBound(g.protocol.now().Sub(g.quarantine)+g.Bound()+c.beyond)
		g.obeyed = 7
		if _, err := g.Guard.vote("a", "10.0.0.1:7600", &raft.RequestVoteRequest{Term: 8, LeadershipTransfer: c.transfer}); (err == nil) != c.counts {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestCallsCarryTheSendersBound(t *testing.T) {
	g := newGuarded(t, succeed)
	g.SetDetect(g.Detect(), 3000)
	_, _ = g.append("a", "10.0.0.1:7600", &raft.AppendEntriesRequest{Term: 7})
	if g.wire.bound != 3000 {
		t.Errorf("AppendEntries carries %s", g.wire.bound)
	}
	g.wire.votes, g.wire.bound = []error{nil}, 0
	if _, err := g.Guard.vote("a", "10.0.0.1:7600", &raft.RequestVoteRequest{Term: 8}); err != nil || g.wire.bound != 3000 {
		t.Errorf("RequestVote carries %s: %v", g.wire.bound, err)
	}
	vote, err := g.ask(&raft.RequestVoteRequest{RPCHeader: from("c", "10.0.0.3:7600"), Term: 9})
	if err != nil || decodeBound(vote.(*raft.RequestVoteResponse).Peers) != 3000 {
		t.Errorf("the vote is %+v: %v", vote, err)
	}
}
