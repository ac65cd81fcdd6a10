package claims

import (
	"context"
	"slices"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group/grouptest"
)

// The tests in this file take the steps of [Claims.SyncLoop] one by one. They are quick, because they run for
// each mutant of claims.go.

const (
	disputed   = "192.0.2.10"
	undisputed = "192.0.2.11"
)

// claimant is the only voter of a cluster, and makes claims only when the test says so.
type claimant struct {
	*Claims
	t *testing.T
}

func withClaimant(t *testing.T, test func(claimant)) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		c := claimant{New(l.Group, l.Replicator, l.Peers), t}
		c.Route(l.Router)
		c.claims("") // like the founder of a cluster, which has claim 1
		test(c)
	})
}

func (c claimant) commit(command cluster.Command) {
	c.t.Helper()
	if err := c.replicator.Commit(c.t.Context(), command); err != nil {
		c.t.Fatal(err)
	}
}

// claims claims addresses for a group, and has the cluster answer.
func (c claimant) claims(group string, addresses ...string) {
	c.t.Helper()
	c.Claim(group, addresses)
	if err := c.submit(c.t.Context(), c.Next()); err != nil {
		c.t.Fatal(err)
	}
}

// claimsUnanswered claims addresses for a group, and the call to the leader fails.
func (c claimant) claimsUnanswered(group string, addresses ...string) {
	c.t.Helper()
	c.Claim(group, addresses)
	lost, cancel := context.WithCancel(c.t.Context())
	cancel()
	if c.submit(lost, c.Next()) == nil {
		c.t.Fatal("the claim needed no answer")
	}
}

// otherClaims records a claim of another member for the group db.
func (c claimant) otherClaims(number uint64, addresses ...string) {
	c.commit(cluster.Command{Member: &cluster.Member{ID: "2", Name: "vm2", Groups: []string{}}})
	c.commit(cluster.Command{Claim: &cluster.Claim{ID: "2", Number: number, Addresses: map[string][]string{"db": addresses}}})
}

// expect checks which of the two addresses the host may bind for a group.
func (c claimant) expect(when, group string, want ...string) {
	c.t.Helper()
	for _, a := range []string{disputed, undisputed} {
		if err := c.Granted(group, []string{a}); (err == nil) != slices.Contains(want, a) {
			c.t.Errorf("%s: %s in group %q: %v; granted should be %v", when, a, group, err, want)
		}
	}
}

func TestOnlyUndisputedAddressesAreGranted(t *testing.T) {
	withClaimant(t, func(c claimant) {
		c.otherClaims(1, disputed)
		c.Claim("web", []string{undisputed, disputed})
		c.expect("before the answer", "web")
		c.claims("web", undisputed, disputed)
		c.expect("in a dispute", "web", undisputed)
		c.expect("in a dispute", "")
		c.otherClaims(2)
		c.claimsUnanswered("web", undisputed, disputed)
		c.expect("by this host's own copy of the log", "web", undisputed)
		c.claims("web", undisputed, disputed)
		c.expect("after the dispute", "web", disputed, undisputed)
		c.otherClaims(3, disputed)
		c.claims("web", disputed)
		c.expect("when the other claim is the later one", "web", disputed)
		c.asked = nil
		c.expect("after a restart", "web", disputed)
	})
}

func TestAGrantEndsBeforeTheClusterHearsOfIt(t *testing.T) {
	withClaimant(t, func(c claimant) {
		c.claims("web", disputed, undisputed)
		c.Claim("web", []string{undisputed})
		c.Next()
		c.expect("once the next claim is chosen", "web", undisputed)
		c.claimsUnanswered("web", undisputed)
		c.asked = nil
		c.expect("after a call without an answer, and a restart", "web", undisputed)
		c.Claim("web", nil)
		c.Next()
		c.Claim("web", []string{undisputed})
		c.expect("when an address comes back", "web")
	})
}

func TestEachChangedClaimIsRecordedWithTheNextNumber(t *testing.T) {
	withClaimant(t, func(c claimant) {
		for _, step := range []struct {
			addresses []string
			number    uint64
			changed   bool
		}{{[]string{disputed}, 2, true}, {[]string{disputed}, 2, false}, {nil, 3, true}, {[]string{undisputed}, 4, true}} {
			if step.changed {
				if c.claimsUnanswered("web", step.addresses...); c.identity.Get().Claim.Number != step.number {
					c.t.Errorf("claim %d may have reached the leader, and is not on the disk", step.number)
				}
			}
			c.claims("web", step.addresses...)
			if got, _ := c.group.Machine.State().ClaimOf(string(c.group.Self)); got.Number != step.number || !slices.Equal(got.Addresses["web"], step.addresses) {
				c.t.Errorf("the log has %v, want %v", got, step)
			}
		}
	})
}

func TestAClaimThatTheDiskLacksVoidsItsGrants(t *testing.T) {
	for ahead := range uint64(2) {
		withClaimant(t, func(c claimant) {
			c.claims("web", disputed, undisputed)
			backup := c.identity.Get()
			c.claims("web")
			c.otherClaims(1, disputed)
			backup.Claim.Number += 1 - ahead // with 0 ahead, the restored host has made a claim of its own
			if err := c.identity.Change(func(id *datadir.Identity) error { *id = backup; return nil }); err != nil {
				c.t.Fatal(err)
			}
			c.asked = nil
			c.expect("after the restore", "web")
			c.claims("web", disputed, undisputed)
			c.expect("after the next claim", "web", undisputed)
		})
	}
}

func TestStoredDataWithoutClaimsGrantsNothingBeforeTheFirst(t *testing.T) {
	withClaimant(t, func(c claimant) {
		c.commit(cluster.Command{Member: &cluster.Member{ID: "2", Name: "vm2"}})
		c.expect("after a claim", "")
		c.commit(cluster.Command{Forget: string(c.group.Self)}) // and its claim
		if err := c.identity.Change(func(id *datadir.Identity) error { id.Claim = cluster.Claim{}; return nil }); err != nil {
			c.t.Fatal(err)
		}
		c.expect("without a claim", "")
		c.expect("without a claim", "web")
		c.Claim("", nil)
		if first := c.Next(); first.Number != 1 {
			c.t.Errorf("the first claim is %v", first)
		}
	})
}

func TestTheLeaderGrantsOnlyTheLatestClaimOfTheMemberThatCalls(t *testing.T) {
	withClaimant(t, func(c claimant) {
		c.otherClaims(2, disputed)
		for name, call := range map[string]struct {
			by    string
			claim cluster.Claim
		}{
			"for another member": {"1", cluster.Claim{ID: "2", Number: 3}},
			"of no member":       {"3", cluster.Claim{ID: "3", Number: 1}},
			"that is late":       {"2", cluster.Claim{ID: "2", Number: 1}},
		} {
			ctx := grouptest.CalledBy(c.t.Context(), call.by)
			if _, err := c.record(ctx, call.claim); err == nil {
				c.t.Errorf("a claim %s is granted", name)
			}
		}
		known, _ := c.group.Machine.State().ClaimOf("2")
		ctx := grouptest.CalledBy(c.t.Context(), "2")
		if err := c.group.Raft.Shutdown().Error(); err != nil {
			c.t.Fatal(err)
		}
		if _, err := c.record(ctx, known); err == nil {
			c.t.Error("a former leader grants a claim that it has on record")
		}
	})
}
