package election

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/test/tier"
)

// outsider is a host that has a certificate of the cluster and is no member.
type outsider struct {
	*host
	raft *raft.NetworkTransport
}

func (h *host) asOutsider() outsider {
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: unscrupulous{h.node.peers.Port.Raft(), h}, MaxPool: 1, Timeout: time.Second, Logger: raftio.NewLogger(zap.NewNop()),
	})
	return outsider{h, network}
}

// unscrupulous is a network for raft that talks to any host that answers.
type unscrupulous struct {
	raft.StreamLayer
	host *host
}

func (l unscrupulous) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.host.t.Context(), timeout)
	defer cancel()
	plain, err := l.host.cfg.Dial(ctx, string(address))
	if err != nil {
		return nil, err
	}
	conn, _, err := l.host.cfg.Wire.Client(ctx, plain, trust.Raft, l.host.node.peers.Keys())
	if err == nil {
		err = welcomed(conn)
	}
	if err != nil {
		_ = plain.Close()
		return nil, err
	}
	return conn, nil
}

// welcomed reads the first message on a connection, from the host that was called.
func welcomed(conn net.Conn) error {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	var w struct{ Refused string }
	if err := json.NewDecoder(io.LimitReader(conn, int64(size))).Decode(&w); err != nil || w.Refused == "" {
		return err
	}
	return errors.New(w.Refused)
}

// says makes each call with which a member could do harm, and expects that the target obeys no
// call.
func (o outsider) says(t *testing.T, target *host, as string) {
	t.Helper()
	for r, in := range map[rpc.Route]any{
		rpc.Route(member.RemovedCall): target.node.group.Self, rpc.Route(switchover.PrepareCall): struct{}{},
		rpc.Route(switchover.InheritCall): []cluster.Connection{},
		rpc.Route(switchover.ReadyCall):   struct{}{}, rpc.Route(member.RemoveCall): "vm2", rpc.Route(member.LeaveCall): string(target.node.group.Self),
		rpc.Route(switchover.HandOverCall): switchover.Move{}, rpc.Route(maintenance.FreezeCall): cluster.Freeze{},
		rpc.Route(maintenance.ThawCall): struct{}{}, rpc.Route(fitness.ReportCall): cluster.Member{},
		rpc.Route(pki.TokenCall): pki.TokenRequest{}, rpc.Route(pki.RevokeCall): "", rpc.Route(pki.RotateCall): "",
	} {
		if err := o.node.peers.AsMember().Call(t.Context(), target.cfg.Address.String(), r, in, new(rpc.None)); err == nil {
			t.Errorf("%s: %s was obeyed", target.cfg.Name, r.Path)
		}
	}
	header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte(as), Addr: []byte(o.cfg.Address.String())}
	term := target.node.group.Raft.CurrentTerm() + 1
	id, address := target.node.group.Self, raft.ServerAddress(target.cfg.Address.String())
	calls := map[string]func() error{
		"append": func() error {
			return o.raft.AppendEntries(id, address, &raft.AppendEntriesRequest{RPCHeader: header, Term: term}, &raft.AppendEntriesResponse{})
		},
		"vote": func() error {
			return o.raft.RequestVote(id, address, &raft.RequestVoteRequest{RPCHeader: header, Term: term}, &raft.RequestVoteResponse{})
		},
		"pre-vote": func() error {
			return o.raft.RequestPreVote(id, address, &raft.RequestPreVoteRequest{RPCHeader: header, Term: term}, &raft.RequestPreVoteResponse{})
		},
		"take over": func() error {
			own := header
			own.ID = append(binary.BigEndian.AppendUint64(nil, term-1), header.ID...)
			return o.raft.TimeoutNow(id, address, &raft.TimeoutNowRequest{RPCHeader: own}, &raft.TimeoutNowResponse{})
		},
	}
	for name, call := range calls {
		if err := call(); err == nil {
			t.Errorf("%s: %s by %s was answered", target.cfg.Name, name, as)
		}
	}
}

// unharmed expects that the cluster goes on in the same term.
func unharmed(t *testing.T, hosts []*host, term uint64) {
	t.Helper()
	for _, h := range hosts {
		select {
		case err := <-h.done:
			t.Fatalf("%s has ended: %v", h.cfg.Name, err)
		default:
		}
		if now := h.node.group.Raft.CurrentTerm(); now != term || h.node.host.shared.IsRemoved() {
			t.Errorf("%s is in term %d, was %d; removed: %v", h.cfg.Name, now, term, h.node.host.shared.IsRemoved())
		}
	}
	if !hosts[0].node.Lease().Held {
		t.Error("the holder has lost its lease")
	}
}

// enrol gets h a certificate for joining. h does not join.
func (h *host) enrol(t *testing.T, peer *host) trust.Token {
	t.Helper()
	token, _ := trust.ParseToken(peer.token())
	as := h.node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
	if err := h.node.host.joiner.Enrol(t.Context(), as, peer.cfg.Address.String(), pki.EnrolRequest{TokenID: token.ID, Secret: []byte(token.Secret)}); err != nil {
		t.Fatal(err)
	}
	return token
}

func overTLS(h *host) { h.cfg.Wire = trust.TLS{Now: time.Now} }

// This test uses real TLS and real time. The followers know no more than their logs say.
func TestACertificateForJoiningIsGoodForNothingElseAtAnyMember(t *testing.T) {
	tier.CI(t)
	const detect = 4 * defaultDetect // of real time, on a busy machine
	_, hosts := form(t, 3, detect, overTLS)
	thief := newHost(t, hosts[0].net, 4, detect)
	overTLS(thief)
	thief.start()
	token := thief.enrol(t, hosts[0])
	term := hosts[0].node.group.Raft.CurrentTerm()
	as := thief.asOutsider()
	for _, h := range hosts {
		as.says(t, h, string(thief.node.group.Self))
	}
	if err := hosts[0].node.PKI.RevokeToken(t.Context(), token.ID); err != nil {
		t.Fatal(err)
	}
	for _, h := range hosts {
		as.says(t, h, string(hosts[0].node.group.Self))
	}
	if _, err := thief.node.Joiner.Join(t.Context(), "10.11.12.5", ""); err == nil {
		t.Error("it joins with a token that was revoked")
	}
	unharmed(t, hosts, term)
	_ = as.raft.Close()
	haltAll(t, append(hosts, thief))
}

func TestARemovedMemberIsObeyedByNoFollowerEvenOneThatHasJustStarted(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 4, defaultDetect)
		removed := hosts[3]
		w.isolate(removed.cfg.Address.String(), true)
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm4"); err != nil {
			t.Fatal(err)
		}
		await(t, "all know", func() bool {
			return len(hosts[1].node.group.Machine.State().Removed) == 1 && len(hosts[2].node.group.Machine.State().Removed) == 1
		})
		w.isolate(removed.cfg.Address.String(), false)
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		w.part(hosts[0].cfg.Address.String(), hosts[2].cfg.Address.String(), true)
		w.part(hosts[1].cfg.Address.String(), hosts[2].cfg.Address.String(), true)
		hosts[2].start() // and hears from nobody what of its log is final
		term := hosts[0].node.group.Raft.CurrentTerm()
		as := removed.asOutsider()
		for _, h := range hosts[1:3] {
			as.says(t, h, string(removed.node.group.Self))
			as.says(t, h, string(hosts[0].node.group.Self))
		}
		w.part(hosts[0].cfg.Address.String(), hosts[2].cfg.Address.String(), false)
		w.part(hosts[1].cfg.Address.String(), hosts[2].cfg.Address.String(), false)
		time.Sleep(time.Minute)
		unharmed(t, hosts[:3], term)
		_ = as.raft.Close()
		haltAll(t, hosts)
	})
}

func TestAMemberCallsUnderItsOwnIDOnly(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		term := hosts[0].node.group.Raft.CurrentTerm()
		as := hosts[2].asOutsider()
		for _, id := range []string{string(hosts[0].node.group.Self), "00000000deadbeef", ""} {
			header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte(id), Addr: []byte("10.11.12.4:7600")}
			for name, call := range map[string]func(raft.ServerID, raft.ServerAddress) error{
				"append": func(to raft.ServerID, at raft.ServerAddress) error {
					return as.raft.AppendEntries(to, at, &raft.AppendEntriesRequest{RPCHeader: header, Term: term}, &raft.AppendEntriesResponse{})
				},
				"snapshot": func(to raft.ServerID, at raft.ServerAddress) error {
					return as.raft.InstallSnapshot(to, at,
						&raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: term},
						&raft.InstallSnapshotResponse{}, nothing{})
				},
			} {
				if err := call(hosts[1].node.group.Self, "10.11.12.5:7600"); err == nil {
					t.Errorf("%s as %q was answered", name, id)
				}
			}
		}
		unharmed(t, hosts, term)
		_ = as.raft.Close()
		haltAll(t, hosts)
	})
}

type nothing struct{}

func (nothing) Read([]byte) (int, error) { return 0, errors.New("nothing") }

func TestTheLogSaysWhoWasRemoved(t *testing.T) {
	s := &datadir.Store{Disk: newMemoryDisk()}
	forget, err := json.Marshal(cluster.Command{Forget: "a"})
	if err != nil {
		t.Fatal(err)
	}
	for i, data := range [][]byte{[]byte("{}"), forget, []byte("nonsense")} {
		if err := s.StoreLog(&raft.Log{Index: uint64(i) + 1, Type: raft.LogCommand, Data: data}); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.Removed(); len(got) != 1 || got[0] != "a" {
		t.Errorf("got %q", got)
	}
}

func TestWhoAnswersAtTheAddressOfAMemberIsNotTakenForIt(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		thief := newHost(t, w, 4, defaultDetect)
		thief.start()
		thief.enrol(t, hosts[0])
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		w.mu.Lock()
		w.listeners["10.11.12.6:7600"] = w.listeners["10.11.12.7:7600"]
		w.mu.Unlock()
		if err := hosts[0].calls(hosts[2], trust.Raft); !errors.Is(err, rpc.ErrUnexpectedPeer) {
			t.Errorf("got %v", err)
		}
		haltAll(t, append(hosts[:2], thief))
	})
}
