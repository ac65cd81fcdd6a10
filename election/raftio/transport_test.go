package raftio

import (
	"bytes"
	"errors"
	"io"
	"net"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/test/testkit"
)

// localLayer connects the hosts of this machine.
type localLayer struct{ net.Listener }

func (localLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", string(address), timeout)
}

func newLayer(t *testing.T) localLayer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return localLayer{listener}
}

// network is what this package has in common with the transport of raft.
type network interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

func ours(t *testing.T) network {
	calls := NewTransport(newLayer(t), 10*time.Second, zap.NewNop())
	go calls.Serve()
	t.Cleanup(func() { calls.Close() })
	return calls
}

func rafts(t *testing.T) network {
	calls := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: newLayer(t), MaxPool: 3, MaxRPCsInFlight: 1, Timeout: 10 * time.Second, Logger: hclog.NewNullLogger(),
	})
	t.Cleanup(func() { calls.Close() })
	return calls
}

var snapshot = bytes.Repeat([]byte("content"), 100_000)

// exchange makes each kind of call, and returns what the answering side got, and what the calling
// side got back.
func exchange(t *testing.T, from, to network) (heard, answered []any) {
	t.Helper()
	header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("a"), Addr: []byte("10.0.0.1:7600")}
	answers := []raft.RPCResponse{
		{Response: &raft.AppendEntriesResponse{RPCHeader: header, Term: 7, LastLog: 9, Success: true}},
		{Response: &raft.RequestVoteResponse{RPCHeader: header, Term: 7, Granted: true}},
		{Response: &raft.RequestPreVoteResponse{RPCHeader: header, Term: 7, Granted: true}},
		{Response: &raft.TimeoutNowResponse{RPCHeader: header}, Error: errors.New("refused: not now")},
		{Error: errors.New("refused: no answer")},
		{Response: &raft.InstallSnapshotResponse{RPCHeader: header, Term: 7, Success: true}},
	}
	var answering sync.WaitGroup
	answering.Go(func() {
		for _, a := range answers {
			call := <-to.Consumer()
			heard = append(heard, call.Command)
			if call.Reader != nil {
				content, err := io.ReadAll(call.Reader)
				heard = append(heard, len(content), bytes.Equal(content, snapshot), err)
			}
			call.RespChan <- a
		}
	})
	target := to.LocalAddr()
	got := func(answer any, err error) {
		text := ""
		if err != nil {
			text = err.Error()
		}
		answered = append(answered, answer, text)
	}
	entries := []*raft.Log{{Index: 4, Term: 6, Type: raft.LogCommand, Data: []byte("{}"), Extensions: []byte("x"), AppendedAt: time.Unix(1, 2).UTC()}}
	var appended raft.AppendEntriesResponse
	got(&appended, from.AppendEntries("b", target,
		&raft.AppendEntriesRequest{RPCHeader: header, Term: 7, PrevLogEntry: 3, PrevLogTerm: 5, Entries: entries, LeaderCommitIndex: 2}, &appended))
	var vote raft.RequestVoteResponse
	got(&vote, from.RequestVote("b", target,
		&raft.RequestVoteRequest{RPCHeader: header, Term: 7, LastLogIndex: 3, LastLogTerm: 5, LeadershipTransfer: true}, &vote))
	var preVote raft.RequestPreVoteResponse
	got(&preVote, from.RequestPreVote("b", target, &raft.RequestPreVoteRequest{RPCHeader: header, Term: 7, LastLogIndex: 3, LastLogTerm: 5}, &preVote))
	var now raft.TimeoutNowResponse
	got(&now, from.TimeoutNow("b", target, &raft.TimeoutNowRequest{RPCHeader: header}, &now))
	var nothing raft.AppendEntriesResponse
	got(&nothing, from.AppendEntries("b", target, &raft.AppendEntriesRequest{RPCHeader: header, Term: 7}, &nothing))
	var installed raft.InstallSnapshotResponse
	got(&installed, from.InstallSnapshot("b", target, &raft.InstallSnapshotRequest{
		RPCHeader: header, SnapshotVersion: 1, Term: 7, LastLogIndex: 3, LastLogTerm: 5,
		Configuration: []byte("c"), ConfigurationIndex: 1, Size: int64(len(snapshot)),
	}, &installed, bytes.NewReader(snapshot)))
	answering.Wait()
	return heard, answered
}

// TestMembersWithTheTransportOfRaftUnderstandThis keeps the wire format that of Raft's own transport.
func TestMembersWithTheTransportOfRaftUnderstandThis(t *testing.T) {
	wantHeard, wantAnswered := exchange(t, rafts(t), rafts(t))
	for name, pair := range map[string][2]network{
		"a call to raft's": {ours(t), rafts(t)}, "a call of raft's": {rafts(t), ours(t)}, "a call between two of these": {ours(t), ours(t)},
	} {
		heard, answered := exchange(t, pair[0], pair[1])
		if d := cmp.Diff(wantHeard, heard); d != "" {
			t.Errorf("%s: heard (-want +got):\n%s", name, d)
		}
		if d := cmp.Diff(wantAnswered, answered); d != "" {
			t.Errorf("%s: answered (-want +got):\n%s", name, d)
		}
	}
}

func TestAConnectionTakesLittleMemory(t *testing.T) {
	a, b := ours(t), ours(t)
	const most = 64 << 10 // bytes, on both sides together; raft's transport takes 512 KiB
	go func() {
		for call := range b.Consumer() {
			call.Respond(&raft.TimeoutNowResponse{}, nil)
		}
	}()
	call := func() {
		if err := a.TimeoutNow("b", b.LocalAddr(), &raft.TimeoutNowRequest{}, new(raft.TimeoutNowResponse)); err != nil {
			t.Fatal(err)
		}
	}
	call() // the decoders learn the types
	const connections = 50
	before := allocated()
	for range connections {
		clear(a.(*Transport).pools) // so that the next call needs a connection
		call()
	}
	if each := (allocated() - before) / connections; each > most {
		t.Errorf("a connection takes %d bytes, want %d at most", each, most)
	}
}

// allocated returns how many bytes of memory were allocated until now, freed memory included.
func allocated() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// counting counts the connections.
type counting struct {
	localLayer
	dialled []net.Conn
}

func (c *counting) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := c.localLayer.Dial(address, timeout)
	c.dialled = append(c.dialled, conn)
	return conn, err
}

func TestAConnectionIsReadyBeforeTheFirstCall(t *testing.T) {
	there := newVoter(t)
	layer := &counting{localLayer: newLayer(t)}
	here := NewTransport(layer, time.Second, zap.NewNop())
	defer here.Close()
	want := func(n int) {
		t.Helper()
		if len(layer.dialled) != n {
			t.Errorf("%d connections, want %d", len(layer.dialled), n)
		}
	}
	vote := func() {
		t.Helper()
		if err := here.RequestVote("", there.LocalAddr(), &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse)); err != nil {
			t.Error(err)
		}
	}
	here.Warm(there.LocalAddr())
	here.Warm(there.LocalAddr())
	want(1)
	vote()
	want(1)
	layer.dialled[0].Close() // as if the member had restarted
	here.Warm(there.LocalAddr())
	want(2)
	vote()
	want(2)
	here.Warm("127.0.0.1:1") // nobody is there
}

// newVoter returns a member that answers all calls for votes.
func newVoter(t *testing.T) *Transport {
	v := NewTransport(newLayer(t), time.Minute, zap.NewNop())
	go v.Serve()
	t.Cleanup(func() { _ = v.Close() })
	go func() {
		for call := range v.Consumer() {
			call.Respond(&raft.RequestVoteResponse{}, nil)
		}
	}()
	return v
}

// slow makes no connection before it may.
type slow struct {
	localLayer
	may   chan struct{}
	begun atomic.Int64
}

func (s *slow) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	s.begun.Add(1)
	<-s.may
	return s.localLayer.Dial(address, timeout)
}

// On a busy host a handshake takes longer than its caller waits.
func TestAConnectionThatComesTooLateIsKept(t *testing.T) {
	there := newVoter(t)
	layer := &slow{localLayer: newLayer(t), may: make(chan struct{})}
	here := NewTransport(layer, 50*time.Millisecond, zap.NewNop())
	defer here.Close()
	vote := func() error {
		return here.RequestVote("", there.LocalAddr(), &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse))
	}
	var calls sync.WaitGroup
	for range 20 {
		calls.Go(func() {
			if err := vote(); !errors.Is(err, errNoConnection) {
				t.Errorf("a call without a connection: %v", err)
			}
		})
	}
	calls.Wait()
	testkit.Eventually(t, "a handshake begins", func() bool { return layer.begun.Load() > 0 })
	here.SetTimeout(time.Minute)
	close(layer.may)
	testkit.Eventually(t, "a connection is kept", func() bool { return len(here.pool(there.LocalAddr()).idle) > 0 })
	if err := vote(); err != nil {
		t.Error(err)
	}
	if n := layer.begun.Load(); n > maxDials {
		t.Errorf("%d connections for 21 calls, want %d at most", n, maxDials)
	}
}

// firstLost loses the first packet of the first connection.
type firstLost struct {
	localLayer
	begun atomic.Int64
}

func (f *firstLost) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if f.begun.Add(1) == 1 {
		time.Sleep(timeout)
		return nil, errNoConnection
	}
	return f.localLayer.Dial(address, timeout)
}

func TestNoCallWaitsForTheConnectionOfAnother(t *testing.T) {
	there := newVoter(t)
	here := NewTransport(&firstLost{localLayer: newLayer(t)}, time.Hour, zap.NewNop())
	defer here.Close()
	var calls sync.WaitGroup
	for range 2 { // the first gets the connection that the second has made
		calls.Go(func() {
			if err := here.RequestVote("", there.LocalAddr(), &raft.RequestVoteRequest{}, new(raft.RequestVoteResponse)); err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
}

func TestTheAddressesOfAHeartbeatTakeNoMemory(t *testing.T) {
	transport := NewTransport(newLayer(t), time.Second, zap.NewNop())
	own, leader := transport.LocalAddr(), []byte("10.0.0.1:7600")
	if n := testing.AllocsPerRun(100, func() {
		if address := transport.DecodePeer(leader); string(address) != string(leader) {
			t.Errorf("decoded %s", address)
		}
		if address := transport.EncodePeer("", own); string(address) != string(own) {
			t.Errorf("encoded %s", address)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
	for _, address := range []raft.ServerAddress{"10.0.0.2:7600", "10.0.0.3:7600"} {
		if got := transport.DecodePeer(transport.EncodePeer("", address)); got != address {
			t.Errorf("%s became %s", address, got)
		}
	}
}
