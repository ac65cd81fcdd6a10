package election

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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
	"github.com/vipd/vipd/test/tier"
)

func TestAHostThatFoundsAndJoinsAtOnceDoesOneOfThem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		torn := newHost(t, w, 3, defaultDetect)
		near := torn.cfg.Dial
		torn.cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			time.Sleep(100 * time.Millisecond)
			return near(ctx, to)
		}
		torn.start()
		token, joined := hosts[0].token(), make(chan error, 1)
		go func() {
			_, err := torn.node.Joiner.Join(t.Context(), "10.11.12.4", token)
			joined <- err
		}()
		time.Sleep(50 * time.Millisecond)
		if already, err := torn.node.Joiner.Init(t.Context()); !already || err != nil {
			t.Errorf("init while it joins: already %v, %v", already, err)
		}
		if err := <-joined; err != nil {
			t.Errorf("join: %v", err)
		}
		time.Sleep(10 * defaultDetect)
		if got, want := torn.node.group.Machine.State().Cluster, hosts[0].node.identity.Get().Cluster; got != want || torn.node.identity.Get().Cluster != want {
			t.Errorf("it knows the state of cluster %s, and is in %s; the cluster is %s", got, torn.node.identity.Get().Cluster, want)
		}
		haltAll(t, append(hosts, torn))
	})
}

func TestAFounderHoldsAtOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, defaultDetect)
		h.start()
		time.Sleep(2 * defaultDetect) // the quarantine
		began := time.Now()
		if _, err := h.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); !h.node.Lease().Held || took > defaultDetect/10 {
			t.Errorf("after %v it holds: %v", took, h.node.Lease().Held)
		}
		haltAll(t, []*host{h})
	})
}

func TestAHostJoinsThoughTheAddressMovesMeanwhile(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		late := newHost(t, w, 4, defaultDetect)
		late.start()
		joined := make(chan error, 1)
		go func() {
			_, err := late.join(hosts[0])
			joined <- err
		}()
		await(t, "it hears the leader", func() bool { return late.node.group.LeaderAddress() != "" })
		if _, err := hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: "vm2", Cause: cluster.ByOperator}); err != nil {
			t.Fatal(err)
		}
		if err := <-joined; err != nil {
			t.Errorf("join: %v", err)
		}
		haltAll(t, append(hosts, late))
	})
}

// rewrite changes the identity on the disk of a host that is not running.
func (h *host) rewrite(change func(*datadir.Identity)) {
	h.t.Helper()
	disk := h.disk()
	defer disk.Close()
	st := &datadir.Store{Disk: disk}
	id, err := st.Identify(h.cfg.Machine)
	if err == nil {
		change(&id)
		err = st.SetIdentity(id)
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// recoverHalfway leaves the disk of a host that is not running as an interrupted recovery does:
// with a new identity and the old log.
func (h *host) recoverHalfway() {
	h.t.Helper()
	authority, err := trust.NewAuthority("z", time.Now())
	if err != nil {
		h.t.Fatal(err)
	}
	h.rewrite(func(id *datadir.Identity) {
		id.ID, id.Cluster, id.Begun = datadir.NewID(), "z", nil
		if id.Credentials, err = trust.Issue(authority, "z", id.ID, time.Now()); err != nil {
			h.t.Fatal(err)
		}
	})
}

func TestALogOfOneClusterIsNotTakenIntoAnother(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, first := range []int{0, 2} {
		bubble(t, func(t *testing.T) {
			_, hosts := formers(t, 3)
			for _, h := range hosts {
				h.start()
			}
			formed(t, hosts)
			for i, h := range hosts {
				if i == first {
					if err := h.halt(); err != nil {
						t.Fatal(err)
					}
					h.recoverHalfway()
				} else {
					h.wipe()
				}
			}
			for _, h := range hosts {
				h.start()
			}
			time.Sleep(time.Minute)
			last := hosts[first].node
			if last.identity.Get().Cluster != "z" || last.group.IsMember() || last.group.Machine.State().Cluster != "" {
				t.Errorf("it is in cluster %s, with the state of %s", last.identity.Get().Cluster, last.group.Machine.State().Cluster)
			}
			if !strings.Contains(last.Formation(), "the log of another cluster") {
				t.Errorf("it says %q", last.Formation())
			}
			haltAll(t, hosts)
		})
	}
}

func TestAHostThatHasLeftAndJoinsOnOrderFoundsNothingMeanwhile(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, old := form(t, 1, defaultDetect)
		hosts := make([]*host, 3)
		for i := range hosts {
			hosts[i] = newHost(t, w, i+2, defaultDetect)
		}
		for _, h := range hosts {
			h.cfg.Forms = &Formation{Expect: addressesOf(hosts), Secret: func() ([]byte, error) { return []byte(secret), nil }}
		}
		hosts[0].cfg.Left = true
		for _, h := range hosts {
			h.start()
		}
		token, _ := trust.ParseToken(old[0].token())
		as := hosts[0].node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
		if err := hosts[0].node.host.joiner.Enrol(t.Context(), as, "10.11.12.4", pki.EnrolRequest{TokenID: token.ID, Secret: []byte(token.Secret)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // the join is broken off here
		for _, h := range hosts {
			if h.node.group.IsMember() {
				t.Errorf("%s is in a cluster", h.cfg.Name)
			}
		}
		if _, err := hosts[0].node.Joiner.Join(t.Context(), "10.11.12.4", ""); err != nil {
			t.Errorf("it can't go on with its join: %v", err)
		}
		haltAll(t, hosts)
		haltAll(t, old)
	})
}

func TestAJoinThatIsBrokenOffMayGoOnLater(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, 5*time.Second)
		late := newHost(t, w, 3, 5*time.Second)
		late.start()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // less than the rest between two changes
		defer cancel()
		if _, err := late.node.Joiner.Join(ctx, "10.11.12.4", hosts[0].token()); err == nil {
			t.Fatal("it has joined at once")
		}
		time.Sleep(time.Minute)
		if _, err := late.node.Joiner.Join(t.Context(), "10.11.12.4", ""); err != nil {
			t.Errorf("again: %v", err)
		}
		haltAll(t, append(hosts, late))
	})
}

func TestWhoIsEnrolledMayJoinAndNothingElse(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		late := newHost(t, w, 3, defaultDetect)
		late.start()
		token, _ := trust.ParseToken(hosts[0].token())
		as := late.node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
		if err := late.node.host.joiner.Enrol(t.Context(), as, "10.11.12.4", pki.EnrolRequest{TokenID: token.ID, Secret: []byte(token.Secret)}); err != nil {
			t.Fatal(err)
		}
		if left := time.Until(late.node.identity.Get().Credentials.Ends()); left > 49*time.Hour {
			t.Errorf("its certificate is good for %s with those who do not know that it never joined", left)
		}
		for r, in := range map[rpc.Route]any{
			rpc.Route(pki.TokenCall):  pki.TokenRequest{Use: cluster.Use{TTL: time.Hour, Uses: 1}, By: "vm3"},
			rpc.Route(pki.RotateCall): "", rpc.Route(member.RemoveCall): "vm2", rpc.Route(maintenance.FreezeCall): cluster.Freeze{},
			rpc.Route(fitness.ReportCall): cluster.Member{ID: "x"}, rpc.Route(rpc.LeadCall): struct{}{},
			rpc.Route(switchover.HandOverCall): switchover.Move{Target: "vm2"}, rpc.Route(member.LeaveCall): string(hosts[1].node.group.Self),
			rpc.Route(pki.RevokeCall):       token.ID,
			rpc.Route(maintenance.ThawCall): struct{}{}, rpc.Route(member.RemovedCall): hosts[0].node.group.Self,
		} {
			if err := late.node.peers.AsMember().Call(t.Context(), "10.11.12.4", r, in, new(rpc.None)); err == nil || err.Error() != rpc.ErrNoMember.Error() {
				t.Errorf("%s: %v", r.Path, err)
			}
		}
		other := late.node.Reporter.Reported()
		other.ID = datadir.NewID()
		if err := late.node.peers.AsMember().Call(t.Context(), "10.11.12.4", rpc.Route(member.JoinCall), other, new(rpc.None)); err == nil {
			t.Error("it joins under an id that it has no certificate for")
		}
		if _, err := late.node.Joiner.Join(t.Context(), "10.11.12.4", ""); err != nil {
			t.Error(err)
		}
		await(t, "as a member it makes itself another", func() bool {
			return time.Until(late.node.identity.Get().Credentials.Ends()) > 300*24*time.Hour
		})
		haltAll(t, append(hosts, late))
	})
}

// All clocks were wrong by two years for a while, and the hosts made certificates with the wrong
// time. Then all hosts were started again with the right time. No host accepts the certificate of
// another host, so there is no leader, and no host learns which entries of its log are final.
func TestAClusterWithCertificatesOfTheFutureComesBack(t *testing.T) {
	t.Parallel()
	for name, off := range map[string]time.Duration{"ahead": 2 * 365 * 24 * time.Hour, "off for years": -2 * 365 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, defaultDetect)
				time.Sleep(2 * pki.TrustInterval)
				for _, h := range hosts {
					me, a := h.node.identity.Get(), h.node.group.Machine.State().Authority
					then, err := trust.Issue(a, me.Cluster, me.ID, time.Now().Add(off))
					if err != nil {
						t.Fatal(err)
					}
					if err := h.halt(); err != nil {
						t.Fatal(err)
					}
					h.rewrite(func(id *datadir.Identity) { id.Credentials = then })
				}
				for _, h := range hosts {
					h.start()
				}
				await(t, "a holder", func() bool { return holder(hosts) != nil })
				haltAll(t, hosts)
			})
		})
	}
}

// dying is a connection to a host whose machine dies when the host is asked for a certificate:
// nothing comes any more, not even the end of the connection.
type dying struct {
	net.Conn
	died   *atomic.Bool // the machine; only once
	dead   atomic.Bool
	closed context.Context
	close  context.CancelFunc
}

func (c *dying) Write(b []byte) (int, error) {
	if strings.Contains(string(b), pki.EnrolCall.Path) && !c.died.Swap(true) {
		c.dead.Store(true)
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *dying) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.dead.Load() {
		<-c.closed.Done()
	}
	return n, err
}

func (c *dying) Close() error {
	c.close()
	return c.Conn.Close()
}

func TestAHostThatFormsDoesNotWaitForEverForAnAnswer(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formers(t, 3)
		near, died := hosts[2].cfg.Dial, new(atomic.Bool)
		hosts[2].cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			conn, err := near(ctx, to)
			if err != nil {
				return nil, err
			}
			closed, cancel := context.WithCancel(context.Background())
			return &dying{Conn: conn, died: died, closed: closed, close: cancel}, nil
		}
		for _, h := range hosts {
			h.start()
		}
		time.Sleep(5 * time.Minute)
		if !died.Load() || !hosts[2].node.group.IsMember() {
			t.Errorf("it is no member after minutes: %q", hosts[2].node.Formation())
		}
		haltAll(t, hosts)
	})
}

func TestAMemberWhoseDiskHangsAtARenewalCanBeStopped(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		last := hosts[1]
		old, err := trust.Issue(last.node.group.Machine.State().Authority, last.node.identity.Get().Cluster, last.node.identity.Get().ID,
			time.Now().Add(-200*24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * pki.TrustInterval)
		if err := last.node.identity.Change(func(id *datadir.Identity) error { id.Credentials = old; return nil }); err != nil {
			t.Fatal(err)
		}
		last.drive.hang(identityKey)
		await(t, "it hangs", last.drive.hangs)
		last.stop()
		select {
		case <-last.done:
		case <-time.After(time.Minute):
			t.Error("it does not stop")
		}
		if err := last.node.Close(); err == nil || !strings.Contains(err.Error(), "stopped without closing the files") {
			t.Errorf("got %v", err)
		}
		last.drive.repair()
		haltAll(t, hosts[:1])
	})
}

func TestASecretThatCannotBeReadKeepsMembersFromNothing(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formers(t, 3)
		hung, released := new(atomic.Bool), make(chan struct{})
		for _, h := range hosts {
			h.cfg.Forms.Secret = func() ([]byte, error) {
				if hung.Load() {
					<-released
				}
				return []byte(secret), nil
			}
			h.start()
		}
		formed(t, hosts)
		hung.Store(true)
		time.Sleep(2 * join.BootstrapInterval)
		for _, protocol := range []string{trust.Raft, trust.Members} {
			done := make(chan error, 1)
			go func() { done <- hosts[0].calls(hosts[1], protocol) }()
			select {
			case err := <-done:
				if err != nil {
					t.Errorf("%s: %v", protocol, err)
				}
			case <-time.After(time.Minute):
				t.Errorf("%s: it waits for the disk", protocol)
			}
		}
		hung.Store(false)
		close(released)
		haltAll(t, hosts)
	})
}
