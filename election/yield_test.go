package election

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/test/tier"
)

// holderOfBoth returns the holder of the default group, and moves web there: any founder can win its first election.
func holderOfBoth(t *testing.T, hosts []*inGroups) *inGroups {
	t.Helper()
	both := hosts[slices.IndexFunc(hosts, func(h *inGroups) bool { return h.node.Lease().Held })]
	if web := awaitHolderOf(t, "web", hosts); web != both {
		to := cluster.Member{ID: string(both.node.group.Self), Address: both.cfg.Address.String()}
		if err := web.in("web").Mover.HandOver(t.Context(), to, 0); err != nil {
			t.Fatal(err)
		}
	}
	return awaitHolderOf(t, "web", []*inGroups{both})
}

func TestLeaseBeginsBeforeTheFirstEntryIsWritten(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		old := awaitHolder(t, hosts, hosts)
		time.Sleep(time.Minute)
		others := slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return h == old })
		for _, h := range others {
			h.drive.slow(10 * time.Millisecond)
		}
		last := old.node.group.Raft.LastIndex()
		w.isolate(old.cfg.Address.String(), true)
		for holder(others) == nil {
			time.Sleep(time.Millisecond)
		}
		if holder(others).node.group.Raft.LastIndex() != last {
			t.Error("the lease has waited for the leader's first entry")
		}
		haltAll(t, hosts)
	})
}

func TestFirstEntryWaitsForTheElectionsOfOtherGroups(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := formGroups(t, 3, "web")
		for _, h := range hosts {
			h.in("web").Set(Settings{})
		}
		old := holderOfBoth(t, hosts)
		time.Sleep(time.Minute)
		others := slices.DeleteFunc(slices.Clone(hosts), func(h *inGroups) bool { return h == old })
		for _, h := range others {
			h.drive.slow(30 * time.Millisecond) // only the default group's disk
		}
		last := old.in("web").group.Raft.LastIndex()
		w.isolate(old.cfg.Address.String(), true)
		next := awaitHolderOf(t, "web", others)
		time.Sleep(30 * time.Millisecond)
		if holder([]*host{others[0].host, others[1].host}) != nil || next.in("web").group.Raft.LastIndex() != last {
			t.Error("web has written to its log during the election of the default group")
		}
		time.Sleep(defaultDetect / 2)
		if next.in("web").group.Raft.CommitIndex() <= last {
			t.Error("web has committed nothing after that election")
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestHistoryWaitsForTheElectionsOfOtherGroups(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := formGroups(t, 3, "web")
		for _, h := range hosts {
			h.in("web").Set(Settings{})
		}
		old := holderOfBoth(t, hosts)
		time.Sleep(time.Minute)
		others := slices.DeleteFunc(slices.Clone(hosts), func(h *inGroups) bool { return h == old })
		for _, h := range others {
			h.drive.slow(30 * time.Millisecond) // only the default group's disk
		}
		w.isolate(old.cfg.Address.String(), true)
		web := awaitHolderOf(t, "web", others).in("web")
		recorded := func() bool { return web.group.Machine.State().History.Last().Term == web.Lease().Term }
		for holder([]*host{others[0].host, others[1].host}) == nil {
			time.Sleep(time.Millisecond)
		}
		if time.Sleep(defaultDetect / 10); recorded() {
			t.Error("the holder of web was recorded while the default group would bind its VIPs")
		}
		if time.Sleep(defaultDetect / 2); !recorded() {
			t.Error("the holder of web is not recorded")
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestFirstEntryWaitsUntilOtherGroupsHaveBoundTheirVIPs(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := formGroups(t, 3, "web")
		for _, h := range hosts {
			h.node.Set(Settings{Groups: []string{"web"}})
			h.in("web").Set(Settings{})
		}
		old := holderOfBoth(t, hosts)
		time.Sleep(time.Minute)
		others := slices.DeleteFunc(slices.Clone(hosts), func(h *inGroups) bool { return h == old })
		last := old.in("web").group.Raft.LastIndex()
		w.isolate(old.cfg.Address.String(), true)
		next := awaitHolderOf(t, "web", others)
		await(t, "the same host has the default group's lease", func() bool { return next.node.Lease().Held })
		if time.Sleep(defaultDetect / 5); next.in("web").group.Raft.LastIndex() != last {
			t.Error("web has written to its log before the default group has bound its VIPs")
		}
		next.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: next.node.Lease().Term})
		if time.Sleep(defaultDetect / 10); next.in("web").group.Raft.CommitIndex() <= last {
			t.Error("web still waits after that")
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestServiceWaitsBrieflyForTheVIPsOfOtherGroups(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := formGroups(t, 3, "web")
		for _, h := range hosts {
			h.node.Set(Settings{Groups: []string{"web"}})
		}
		waits := func(n *Node) time.Duration {
			began := time.Now()
			n.YieldToOtherGroups(t.Context())
			return time.Since(began)
		}
		old := holderOfBoth(t, hosts)
		if time.Sleep(time.Minute); waits(old.in("web")) != 0 {
			t.Error("web waits without a failover")
		}
		w.isolate(old.cfg.Address.String(), true)
		next := awaitHolderOf(t, "web", slices.DeleteFunc(slices.Clone(hosts), func(h *inGroups) bool { return h == old }))
		if d := waits(next.in("web")); d != defaultDetect/5 {
			t.Errorf("web has waited %s for a group that binds nothing, want %s", d, defaultDetect/5)
		}
		next.node.Tenures.SetTenure(cluster.Tenure{Held: true, Term: next.node.Lease().Term})
		if d := waits(next.in("web")); d != 0 {
			t.Errorf("web has waited %s after the other group has bound its VIPs", d)
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}
