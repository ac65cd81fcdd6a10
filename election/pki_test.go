package election

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/join"
	"github.com/vipd/vipd/election/maintenance"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/election/trust/trusttest"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

// calls tries to talk to another host as a member.
func (h *host) calls(other *host, protocol string) error {
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Second)
	defer cancel()
	conn, err := h.node.peers.Port.Connect(ctx, other.cfg.Address.String(), protocol, h.node.peers.Keys())
	if err == nil {
		_ = conn.Close()
	}
	return err
}

func TestARemovedMemberIsRefusedByAllWithItsOldCertificate(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		w.isolate(hosts[2].cfg.Address.String(), true) // so that vm3 does not hear of the removal
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		await(t, "the follower knows", func() bool { return len(hosts[1].node.group.Machine.State().Removed) == 1 })
		w.isolate(hosts[2].cfg.Address.String(), false)
		for _, other := range hosts[:2] {
			for _, protocol := range []string{trust.Raft, trust.Members} {
				if err := hosts[2].calls(other, protocol); !errors.Is(err, cluster.ErrRemoved) {
					t.Errorf("%s by %s: %v", protocol, other.cfg.Name, err)
				}
			}
		}
		if err := hosts[0].calls(hosts[2], trust.Raft); !errors.Is(err, cluster.ErrRemoved) {
			t.Errorf("the leader talks to it: %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestTheConnectionsOfARemovedMemberAreClosed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		conn, err := hosts[2].node.peers.Port.Connect(t.Context(), "10.11.12.5:7600", trust.Raft, hosts[2].node.peers.Keys())
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { _, err := conn.Read(make([]byte, 1)); ended <- err }()
		w.part("10.11.12.4:7600", "10.11.12.6:7600", true) // the leader can't tell vm3
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err == nil {
			t.Error("the connection has brought something")
		}
		haltAll(t, hosts)
	})
}

func TestATokenLetsInAsManyHostsAsItSays(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		text, token, err := hosts[1].node.PKI.CreateToken(t.Context(), cluster.Use{TTL: time.Hour, Uses: 1})
		if err != nil || token.By != "vm2" || token.Left != 1 || token.Expires.Sub(token.Created) != time.Hour {
			t.Fatalf("%+v, %v", token, err)
		}
		third, fourth := newHost(t, w, 3, defaultDetect), newHost(t, w, 4, defaultDetect)
		for _, h := range []*host{third, fourth} {
			h.start()
		}
		if _, err := third.node.Joiner.Join(t.Context(), "10.11.12.5", text); err != nil {
			t.Fatal(err)
		}
		if already, err := third.node.Joiner.Join(t.Context(), "10.11.12.5", text); !already || err != nil {
			t.Errorf("a member that joins again: %v, %v", already, err)
		}
		for _, c := range []struct {
			name, want string
			prepare    func() string
		}{
			{"used up", "is used up: its limit of uses was 1", func() string { return text }},
			{"revoked", "was revoked", func() string {
				text, token, err := hosts[0].node.PKI.CreateToken(t.Context(), cluster.Use{TTL: time.Hour, Uses: 5})
				if err := errors.Join(err, hosts[1].node.PKI.RevokeToken(t.Context(), token.ID)); err != nil {
					t.Fatal(err)
				}
				return text
			}},
			{"over", "expired at 2000-01-01", func() string {
				text, _, err := hosts[0].node.PKI.CreateToken(t.Context(), cluster.Use{TTL: time.Minute, Uses: 5})
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				return text
			}},
			{"unknown", "the cluster knows no token", func() string { return trust.NewToken(hosts[0].node.group.Machine.State().Authority).Text() }},
		} {
			if _, err := fourth.node.Joiner.Join(t.Context(), "10.11.12.4", c.prepare()); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", c.name, err)
			}
		}
		if err := hosts[0].node.PKI.RevokeToken(t.Context(), "nonsense"); err == nil {
			t.Error("a token that there is not was revoked")
		} else if _, ok := errors.AsType[*cluster.UnknownError](err); !ok {
			t.Errorf("got %v", err)
		}
		if n := len(hosts[1].node.PKI.Tokens()); n != 4 {
			t.Errorf("%d tokens are listed", n)
		}
		haltAll(t, append(hosts, third, fourth))
	})
}

func TestAHostThatIsNoMemberMayOnlyAskHowToJoin(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		outsider := newHost(t, w, 2, defaultDetect)
		outsider.start()
		root := hosts[0].node.PKI.Trust().Authority // any host may see the fingerprint
		as := outsider.node.peers.As(trust.Join, trust.Keys{Root: root})
		for _, r := range []rpc.Route{
			rpc.Route(member.JoinCall), rpc.Route(member.RemoveCall), rpc.Route(member.LeaveCall),
			rpc.Route(switchover.HandOverCall), rpc.Route(switchover.PrepareCall), rpc.Route(switchover.InheritCall),
			rpc.Route(maintenance.FreezeCall), rpc.Route(maintenance.ThawCall), rpc.Route(switchover.ReadyCall),
			rpc.Route(fitness.ReportCall), rpc.Route(rpc.LeadCall), rpc.Route(member.RemovedCall),
			rpc.Route(pki.TokenCall), rpc.Route(pki.RevokeCall), rpc.Route(pki.RotateCall),
		} {
			if err := as.Call(t.Context(), "10.11.12.4", r, struct{}{}, new(rpc.None)); !errors.Is(err, rpc.ErrUnknownCall) {
				t.Errorf("%s: %v", r.Path, err)
			}
		}
		if err := as.Call(t.Context(), "10.11.12.4", rpc.Route(join.BootstrapStateCall), struct{}{}, new(rpc.None)); err == nil {
			t.Error("it is told who forms a cluster, without the secret")
		}
		if err := as.Call(t.Context(), "10.11.12.4", rpc.Route(pki.EnrolCall),
			pki.EnrolRequest{ID: string(outsider.node.group.Self)}, new(rpc.None)); err == nil ||
			err.Error() != pki.ErrNoToken.Error() {
			t.Errorf("without a token: %v", err)
		}
		for _, protocol := range []string{trust.Raft, trust.Members} {
			if err := outsider.calls(hosts[0], protocol); err == nil {
				t.Errorf("it gets in by %s", protocol)
			}
		}
		haltAll(t, append(hosts, outsider))
	})
}

func TestWhoGuessesTokensHasToWait(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		guesser, honest := newHost(t, w, 2, defaultDetect), newHost(t, w, 3, defaultDetect)
		guesser.start()
		honest.start()
		wrong, _ := trust.ParseToken(hosts[0].token())
		wrong.Secret = strings.Repeat("x", len(wrong.Secret))
		for i := range pki.MaxFailedJoins + 1 {
			_, err := guesser.node.Joiner.Join(t.Context(), "10.11.12.4", wrong.Text())
			if limited := err != nil && strings.Contains(err.Error(), "too many attempts"); limited != (i == pki.MaxFailedJoins) {
				t.Errorf("attempt %d: %v", i+1, err)
			}
		}
		if _, err := honest.join(hosts[0]); err != nil {
			t.Errorf("another host: %v", err)
		}
		time.Sleep(pki.JoinLimitWindow)
		if _, err := guesser.join(hosts[0]); err != nil {
			t.Errorf("a minute later: %v", err)
		}
		haltAll(t, append(hosts, guesser, honest))
	})
}

func TestATokenGivesNobodyTheCertificateOfAMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		token, _ := trust.ParseToken(hosts[0].token())
		request, err := trust.NewRequest()
		if err != nil {
			t.Fatal(err)
		}
		key, err := request.Public()
		if err != nil {
			t.Fatal(err)
		}
		as := hosts[2].node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
		a := pki.EnrolRequest{ID: string(hosts[1].node.group.Self), Name: "vm9", Key: key, TokenID: token.ID, Secret: []byte(token.Secret)}
		if err := as.CallLeader(t.Context(), "10.11.12.4", rpc.Route(pki.EnrolCall), a, new(rpc.None)); err == nil ||
			!strings.Contains(err.Error(), "a member has the id of the host that wants to join") {
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestWhatNoHostWouldSayIsNotToldToTheLog(t *testing.T) {
	t.Parallel()
	for name, a := range map[string]pki.EnrolRequest{
		"an id of another size": {ID: "ab", Name: "vm9"},
		"no id":                 {ID: strings.Repeat("x", 16), Name: "vm9"},
		"a long name":           {ID: strings.Repeat("a", 16), Name: strings.Repeat("x", pki.MaxNameSize+1)},
		"a long token":          {ID: strings.Repeat("a", 16), TokenID: strings.Repeat("x", pki.MaxNameSize+1)},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				core, logs := observer.New(zapcore.InfoLevel)
				_, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Log = zap.New(core) })
				token, _ := trust.ParseToken(hosts[0].token())
				as := hosts[1].node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
				before := logs.Len()
				for i := range pki.MaxFailedJoins + 1 {
					err := as.CallLeader(t.Context(), "10.11.12.4", rpc.Route(pki.EnrolCall), a, new(rpc.None))
					if limited := err != nil && strings.Contains(err.Error(), "too many attempts"); err == nil || limited != (i == pki.MaxFailedJoins) {
						t.Errorf("attempt %d: %v", i+1, err)
					}
				}
				if lines := logs.All()[before:]; len(lines) > 0 {
					t.Errorf("the log was told %v", lines)
				}
				haltAll(t, hosts)
			})
		})
	}
}

func TestAHostWithACertificateThatDoesNotJoinInTimeIsAnOutsiderAgain(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 1, defaultDetect)
		late := newHost(t, w, 2, defaultDetect)
		late.start()
		token, _ := trust.ParseToken(hosts[0].token())
		as := late.node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
		if err := late.node.host.joiner.Enrol(t.Context(), as, "10.11.12.4", pki.EnrolRequest{TokenID: token.ID, Secret: []byte(token.Secret)}); err != nil {
			t.Fatal(err)
		}
		if err := late.calls(hosts[0], trust.Members); err != nil {
			t.Errorf("in time: %v", err)
		}
		if err := late.calls(hosts[0], trust.Raft); err == nil {
			t.Error("it gets at raft before it is a member")
		}
		if ends := late.node.PKI.Trust().Ends; time.Until(ends) > 48*time.Hour {
			t.Errorf("its certificate is good until %v", ends)
		}
		time.Sleep(cluster.EnrolmentLasts)
		if _, err := late.node.Joiner.Join(t.Context(), "10.11.12.4", ""); err == nil || !strings.Contains(err.Error(), "did not join in time") {
			t.Errorf("too late: %v", err)
		}
		if _, err := late.join(hosts[0]); err != nil {
			t.Errorf("with a new token: %v", err)
		}
		await(t, "it has the certificate of a member", func() bool { return time.Until(late.node.PKI.Trust().Ends) > 300*24*time.Hour })
		haltAll(t, append(hosts, late))
	})
}

func TestTheCAIsReplacedUnderALivingHolder(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		term, before, old := hosts[0].node.Lease().Term, hosts[0].node.PKI.Trust().Authority, hosts[0].token()
		if err := hosts[2].halt(); err != nil { // vm3 does not know of the replacement
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if err := hosts[1].node.PKI.Rotate(ctx); err == nil || !strings.Contains(err.Error(), "waits for vm3") {
			t.Fatalf("without vm3: %v", err)
		}
		if tr := hosts[0].node.PKI.Trust(); !tr.Rotating || tr.Authority == before {
			t.Errorf("%+v", tr)
		}
		hosts[2].start()
		if err := hosts[1].node.PKI.Rotate(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts {
			await(t, h.cfg.Name+" knows", func() bool { return !h.node.PKI.Trust().Rotating })
			if tr := h.node.PKI.Trust(); tr.Authority == before || tr.Authority != hosts[0].node.PKI.Trust().Authority {
				t.Errorf("%s: %+v", h.cfg.Name, tr)
			}
		}
		time.Sleep(10 * defaultDetect)
		if l := hosts[0].node.Lease(); !l.Held || l.Term != term {
			t.Errorf("the holder was disturbed: %+v", l)
		}
		fourth := newHost(t, w, 4, defaultDetect)
		fourth.start()
		if _, err := fourth.node.Joiner.Join(t.Context(), "10.11.12.4", old); err == nil {
			t.Error("a token from before lets a host in")
		}
		if _, err := fourth.join(hosts[1]); err != nil {
			t.Error(err)
		}
		haltAll(t, append(hosts, fourth))
		for _, h := range hosts {
			h.start()
		}
		await(t, "they understand each other after a restart", func() bool { return holder(hosts) != nil })
		haltAll(t, hosts)
	})
}

func TestARotationEndsUnderANewLeaderAndWithoutAMemberThatIsRemoved(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		if err := hosts[3].halt(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * defaultDetect)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := hosts[1].node.PKI.Rotate(ctx); err == nil {
			t.Fatal("it has ended without vm4")
		}
		if _, err := hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		await(t, "vm2 leads", func() bool { return hosts[1].node.Lease().Held })
		if err := hosts[1].node.Joiner.Remove(t.Context(), "vm4"); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts[:3] {
			await(t, h.cfg.Name+" is through", func() bool { return !h.node.PKI.Trust().Rotating })
		}
		haltAll(t, hosts[:3])
	})
}

func TestAHostOfARetiredCAIsNotTrusted(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		old := hosts[1].node.peers.Keys()
		if err := hosts[0].node.PKI.Rotate(t.Context()); err != nil {
			t.Fatal(err)
		}
		await(t, "it is over", func() bool { return !hosts[0].node.PKI.Trust().Rotating && !hosts[1].node.PKI.Trust().Rotating })
		_, err := hosts[1].node.peers.Port.Connect(t.Context(), "10.11.12.4:7600", trust.Raft, old)
		if err == nil || !strings.Contains(err.Error(), "not in this cluster") {
			t.Errorf("got %v", err)
		}
		haltAll(t, hosts)
	})
}

func TestAFounderThatDiedBeforeItsCAWasOnRecordMakesAnother(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		first, second := newHost(t, w, 1, defaultDetect), newHost(t, w, 2, defaultDetect)
		first.start()
		authority, err := trust.NewAuthority("c", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		credentials, err := trust.Issue(authority, "c", string(first.node.group.Self), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		only := raft.Configuration{Servers: []raft.Server{{ID: first.node.group.Self, Address: "10.11.12.4:7600"}}}
		if err := errors.Join(first.node.host.joiner.SaveMembership("c", credentials, cluster.Claim{}),
			first.node.group.Raft.BootstrapCluster(only).Error(), first.halt()); err != nil {
			t.Fatal(err)
		}
		first.start()
		await(t, "the cluster is on record", func() bool { return first.node.group.Machine.State().Cluster != "" })
		second.start()
		if _, err := second.join(first); err != nil {
			t.Error(err)
		}
		haltAll(t, []*host{first, second})
	})
}

func TestADataDirectoryFromBeforeTLSIsRefusedWithTheWayOut(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, defaultDetect)
		disk := h.disk()
		st := &datadir.Store{Disk: disk}
		if err := errors.Join(st.SetIdentity(datadir.Identity{ID: "a", Machine: "m", Cluster: "c", Detect: defaultDetect}), disk.Close()); err != nil {
			t.Fatal(err)
		}
		cfg := h.cfg
		cfg.Disk = h.disk()
		_, err := Open(cfg)
		if err == nil || !strings.Contains(hint.Of(err), "if all hosts say this, start with `vipd init`") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAJoinerWhoseClockIsYearsAheadIsToldSo(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w := newNetwork()
		first, second := newHost(t, w, 1, defaultDetect), newHost(t, w, 2, defaultDetect)
		second.cfg.Wire = trusttest.Plain{Now: func() time.Time { return time.Now().AddDate(2, 0, 0) }}
		first.start()
		second.start()
		if _, err := first.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, err := second.join(first)
		if err == nil || !strings.Contains(err.Error(), "has expired or is not yet valid") || !strings.Contains(hint.Of(err), "timedatectl") {
			t.Errorf("got %s", hint.Text(err))
		}
		haltAll(t, []*host{first, second})
	})
}

// After a loss of power all clocks say 1970. Then the clocks are set right one after another.
func TestMembersWithoutClocksUnderstandEachOther(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		clocks := make(map[string]*atomic.Int64) // how far the clock of each host is behind
		_, hosts := form(t, 3, defaultDetect, func(h *host) {
			behind := new(atomic.Int64)
			clocks[h.cfg.Name] = behind
			h.cfg.Wire = trusttest.Plain{Now: func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }}
		})
		haltAll(t, hosts)
		for _, h := range hosts {
			clocks[h.cfg.Name].Store(int64(time.Since(time.Unix(0, 0))))
			h.start()
		}
		for _, set := range hosts {
			await(t, "a holder", func() bool { return holder(hosts) != nil })
			for _, h := range hosts {
				for _, other := range hosts {
					if err := h.calls(other, trust.Members); err != nil {
						t.Errorf("%s calls %s: %v", h.cfg.Name, other.cfg.Name, err)
					}
				}
			}
			clocks[set.cfg.Name].Store(0)
			time.Sleep(time.Minute)
		}
		haltAll(t, hosts)
	})
}

func TestACertificateIsRenewedByItselfLongBeforeItEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		aged := hosts[2]
		old, err := trust.Issue(aged.node.group.Machine.State().Authority, aged.node.identity.Get().Cluster, string(aged.node.group.Self),
			time.Now().Add(-130*24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		if err := aged.node.identity.Change(func(id *datadir.Identity) error { id.Credentials = old; return nil }); err != nil {
			t.Fatal(err)
		}
		await(t, "it has another certificate", func() bool { return time.Until(aged.node.PKI.Trust().Ends) > 364*24*time.Hour })
		if err := aged.halt(); err != nil {
			t.Fatal(err)
		}
		aged.start()
		if left := time.Until(aged.node.PKI.Trust().Ends); left < 364*24*time.Hour {
			t.Errorf("after a restart its certificate is good for %s", left)
		}
		await(t, "it follows", func() bool { return aged.node.Status().Leader.Name == "vm1" })
		haltAll(t, hosts)
	})
}

func TestTheCAIsReplacedByItselfLongBeforeItEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, defaultDetect)
		h.start()
		aged, err := trust.NewAuthority("c", time.Now().Add(-9*365*24*time.Hour-24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		credentials, err := trust.Issue(aged, "c", string(h.node.group.Self), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		only := raft.Configuration{Servers: []raft.Server{{ID: h.node.group.Self, Address: "10.11.12.4:7600"}}}
		err = errors.Join(h.node.host.joiner.SaveMembership("c", credentials, cluster.Claim{}), h.node.group.Raft.BootstrapCluster(only).Error(),
			h.node.host.joiner.AwaitLeader(t.Context()))
		if err == nil {
			err = h.node.host.joiner.Establish(t.Context(), "c", aged)
		}
		if err != nil {
			t.Fatal(err)
		}
		await(t, "there is another CA", func() bool {
			tr := h.node.PKI.Trust()
			return !tr.Rotating && tr.Authority != aged.Fingerprint() && time.Until(h.node.group.Machine.State().Authority.Ends()) > pki.RotateBeforeExpiry
		})
		haltAll(t, []*host{h})
	})
}
