package election

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/recovery"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// recovery opens the disk of a host that was halted.
func (h *host) recovery() (*recovery.Recovery, error) {
	h.cfg.Disk = h.disk()
	return OpenRecovery(h.cfg, func(group string) (datadir.Disk, error) { return datadir.Open(h.logOf(group), h.cfg.Log) })
}

// recover goes on without some members.
func (h *host) recover(without ...string) (cluster string, err error) {
	h.t.Helper()
	r, err := h.recovery()
	if err != nil {
		return "", err
	}
	defer func() {
		if err := r.Close(); err != nil {
			h.t.Error(err)
		}
	}()
	return r.Perform(h.t.Context(), without)
}

func TestTheLastMemberGoesOnWithoutALostMajority(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		history := hosts[2].node.Status().History
		old := hosts[2].node.Status()
		haltAll(t, hosts)
		last := hosts[2]
		last.cfg.Detect = 2 * defaultDetect // the cluster's value wins over an edited file
		r, err := last.recovery()
		if err != nil {
			t.Fatal(err)
		}
		if r.Self.Name != "vm3" || len(r.Others) != 2 || r.Others[0].Name != "vm1" || r.Others[1].Name != "vm2" ||
			r.Cluster != old.Cluster || r.Index == 0 || r.Term == 0 {
			t.Errorf("it knows %+v", r)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		id, err := last.recover("vm1", "vm2")
		if err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		last.start()
		await(t, "it holds", func() bool { return last.node.Lease().Held })
		if took := time.Since(began); took < defaultDetect {
			t.Errorf("it holds after %s: a lease of the old cluster may still run", took)
		}
		now := last.node.Status()
		if now.Cluster != id || id == old.Cluster || now.ID == old.ID || len(now.Members) != 1 || now.Members[0].Name != "vm3" {
			t.Errorf("it is %+v", now)
		}
		if len(now.History) < len(history) || now.History[0] != history[0] {
			t.Errorf("the history is lost: %+v", now.History)
		}
		await(t, "the reason is recorded", func() bool {
			h := last.node.Status().History
			return h[len(h)-1].To == "vm3" && h[len(h)-1].Reason == "recovered without vm1, vm2"
		})
		if c := last.node.Status().History.Last(); c.Asked || c.Planned {
			t.Errorf("the outage before the recovery counts as planned: %+v", c)
		}

		// A lost member comes back with its disk. It is no majority, and is refused.
		hosts[0].start()
		for range 20_000 {
			time.Sleep(time.Millisecond)
			if hosts[0].gate.open(testNow()) || !last.node.Lease().Held {
				t.Fatal("the one that came back holds, or disturbs")
			}
		}
		if _, err := hosts[0].join(last); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
			t.Errorf("with its old disk it may join: %v", err)
		}
		// With an empty disk the lost member is a new member.
		if err := hosts[0].halt(); err != nil {
			t.Fatal(err)
		}
		hosts[0].dir = t.TempDir()
		hosts[0].start()
		if _, err := hosts[0].join(last); err != nil {
			t.Error(err)
		}
		if _, err := last.node.Mover.Move(t.Context(), switchover.Move{Target: "vm1", Cause: cluster.ByOperator}); err != nil {
			t.Error(err)
		}
		await(t, "the new member holds", func() bool { return hosts[0].node.Lease().Held })
		haltAll(t, []*host{hosts[0], last})
	})
}

// The hosts that are lost may still write to what the holders of a group share.
func TestAGroupHasItsHistoryAndItsFencesAfterARecovery(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for name, brokenOff := range map[string]bool{"at once": false, "after an attempt that was broken off": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := formGroups(t, 3, "web")
				lost := awaitHolderOf(t, "web", hosts)
				last := hosts[(slices.Index(hosts, lost)+1)%3]
				await(t, "the holder is on record", func() bool { return last.in("web").group.Machine.State().History.Last().To == lost.cfg.Name })
				before := last.in("web").group.Machine.State()
				await(t, "a snapshot has the group", func() bool { // else the next start does not know the group
					err := hosts[0].node.replicator.Commit(t.Context(), cluster.Command{Thaw: true}) // raft wants an entry after the last configuration
					return err == nil && last.node.group.Raft.Snapshot().Error() == nil
				})
				time.Sleep(time.Second) // the name of a snapshot has the time
				last.stopAll()
				for _, h := range hosts {
					if h != last {
						h.stopAll()
					}
				}
				if brokenOff {
					last.recoverHalfway()
					last.start()
					halfway := takePart(last.host)
					time.Sleep(10 * time.Second)
					halfway.stopAll()
				}
				var without []string
				for _, h := range hosts {
					if h != last {
						without = append(without, h.cfg.Name)
					}
				}
				if _, err := last.recover(without...); err != nil {
					t.Fatal(err)
				}
				last.start()
				again := takePart(last.host)
				awaitHolderOf(t, "web", []*inGroups{again})
				claim, err := again.in("web").Holders.Claim(t.Context())
				if err != nil || len(claim.Unfenced) != 2 || claim.Unfenced[0].Name != without[0] || claim.Unfenced[1].Name != without[1] {
					t.Errorf("%s are to be fenced, and not %+v: %v", without, claim.Unfenced, err)
				}
				after := again.in("web").group.Machine.State()
				if len(after.History) != len(before.History)+1 || after.History[0] != before.History[0] ||
					!strings.HasPrefix(after.History.Last().Reason, "recovered without vm") {
					t.Errorf("the history was %+v, and is %+v", before.History, after.History)
				}
				again.stopAll()
			})
		})
	}
}

// The operator acts against the advice: the lost members come back, and are a majority of the old
// cluster. Then the old cluster and the new cluster have a holder each, but there is no third
// holder, and neither cluster listens to the other.
func TestAClusterThatComesBackDoesNotTouchTheNewOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		haltAll(t, hosts)
		if _, err := hosts[2].recover("vm1", "vm2"); err != nil {
			t.Fatal(err)
		}
		for _, h := range hosts {
			h.start()
		}
		await(t, "both hold", func() bool { return holder(hosts[:2]) != nil && hosts[2].node.Lease().Held })
		back := holder(hosts[:2])
		if err := back.node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Error(err)
		}
		time.Sleep(5 * time.Second)
		if !hosts[2].node.Lease().Held || len(hosts[2].node.Status().Members) != 1 {
			t.Error("the old cluster has told the new one what to do")
		}
		haltAll(t, hosts)
	})
}

func TestARecoveryIsRefusedWhereItIsNotMeant(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		fresh := newHost(t, newNetwork(), 4, defaultDetect)
		if _, err := fresh.recovery(); err == nil || !strings.Contains(err.Error(), "belongs to no cluster") {
			t.Errorf("on a host without a cluster: %v", err)
		}
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		for want, without := range map[string][]string{
			"vm2 is a member too":         {"vm1"},
			`there is no other member`:    {"vm1", "vm2", "vm7"},
			`there is no other member "v`: {"vm3", "vm1", "vm2"},
			"vm1 answers at 10.11.12.4":   {"vm1", "vm2"},
		} {
			if _, err := hosts[2].recover(without...); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("without %v: got %v, want %q", without, err, want)
			}
		}
		hosts[2].start() // nothing was done
		await(t, "it follows", func() bool { return hosts[2].node.Status().Leader.Name == "vm1" })
		haltAll(t, hosts)
	})
}

// The power fails between the steps of a recovery. The host is then a member of no cluster, and the
// recovery can be repeated.
func TestARecoveryThatWasBrokenOffIsRepeated(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		haltAll(t, hosts)
		last := hosts[2]
		s := &datadir.Store{Disk: last.disk()}
		id, err := s.Identify("m")
		if err != nil {
			t.Fatal(err)
		}
		id.ID, id.Cluster = datadir.NewID(), datadir.NewID()
		if err := s.SetIdentity(id); err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		last.start()
		time.Sleep(10 * time.Second)
		if last.node.Lease().Held || last.node.group.IsMember() {
			t.Error("half of a recovery is a member")
		}
		if err := last.halt(); err != nil {
			t.Fatal(err)
		}
		if _, err := last.recover("vm1", "vm2"); err != nil {
			t.Fatal(err)
		}
		last.start()
		await(t, "it holds", func() bool { return last.node.Lease().Held })
		haltAll(t, hosts[2:])
		if _, err := last.recover("vm1"); err == nil || !strings.Contains(err.Error(), "only member") {
			t.Errorf("a second recovery: %v", err)
		}
	})
}

// The witness in a store outlives the hosts. Where one host and the witness are a majority, nothing is
// lost.
func TestAWitnessInAStorePreventsARecoveryOnlyWhereItsVoteIsEnough(t *testing.T) {
	t.Parallel()
	for n, refused := range map[int]bool{2: true, 3: false} {
		bubble(t, func(t *testing.T) {
			s := new(shared)
			_, hosts := form(t, n, defaultDetect, func(h *host) { h.cfg.Store = s.open })
			if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			haltAll(t, hosts)
			_, err := hosts[n-1].recover(append([]string{"vm1", "vm2"}[:n-1], "witness")...)
			if is := err != nil && strings.Contains(err.Error(), "so it is not lost"); is != refused || !refused && err != nil {
				t.Errorf("the last of %d hosts: %v", n, err)
			}
		})
	}
}
