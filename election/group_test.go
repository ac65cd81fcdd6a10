package election

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/test/tier"
)

// inGroups is a host that takes part in all groups of its cluster, as the daemon does.
type inGroups struct {
	*host
	mu    sync.Mutex
	nodes map[string]*Node // by the name of the group
	gates map[string]*memoryGate
	end   context.CancelFunc
	ended sync.WaitGroup
}

// takePart opens the node of each group as soon as the host knows of the group, until the host stops.
func takePart(h *host) *inGroups {
	ctx, cancel := context.WithCancel(context.Background())
	g := &inGroups{host: h, nodes: make(map[string]*Node), gates: make(map[string]*memoryGate), end: cancel}
	node := h.node
	g.ended.Go(func() {
		for wait.Sleep(ctx, time.Millisecond) {
			for _, group := range node.Groups() {
				if g.in(group.Name) == nil {
					g.open(ctx, node, group)
				}
			}
		}
	})
	return g
}

func (h *host) logOf(group string) string { return filepath.Join(h.dir, "groups", group) }

func (g *inGroups) open(ctx context.Context, node *Node, group cluster.GroupInfo) {
	disk, err := datadir.OpenGroup(g.logOf(group.Name), node.HasBegun(group), g.cfg.Log)
	if err != nil {
		g.t.Error(err)
		g.end()
		return
	}
	gate := &memoryGate{}
	witness := !slices.Contains(g.cfg.Groups, group.Name)
	n, err := node.OpenGroup(group, Config{Witness: witness, Disk: disk, Gate: gate, Log: g.cfg.Log.Named(group.Name), Fences: g.cfg.Fences})
	if err != nil {
		g.t.Error(err)
		g.end()
		return
	}
	n.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
	g.mu.Lock()
	defer g.mu.Unlock()
	g.nodes[group.Name], g.gates[group.Name] = n, gate
	g.ended.Go(func() {
		if err := n.Run(ctx, Handlers{}); err != nil && !errors.Is(err, ErrLeft) {
			g.t.Error(err)
		}
		if err := n.Close(); err != nil {
			g.t.Error(err)
		}
	})
}

func (g *inGroups) in(group string) *Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.nodes[group]
}

func (g *inGroups) stopAll() {
	g.end()
	g.ended.Wait()
	if err := g.halt(); err != nil && !errors.Is(err, ErrLeft) {
		g.t.Error(err)
	}
}

func (g *inGroups) holds(group string) bool { n := g.in(group); return n != nil && n.Lease().Held }

func (g *inGroups) voters(group string) int {
	if n := g.in(group); n != nil {
		return len(n.group.View.Voters())
	}
	return 0
}

// formGroups makes a cluster whose members have the groups in their configurations.
func formGroups(t *testing.T, n int, names ...string) (*network, []*inGroups) {
	w, hosts := form(t, n, defaultDetect, func(h *host) { h.cfg.Groups, h.cfg.Fences = names, true })
	var all []*inGroups
	for _, h := range hosts {
		all = append(all, takePart(h))
	}
	for _, name := range names {
		await(t, "all vote in "+name, func() bool {
			return !slices.ContainsFunc(all, func(g *inGroups) bool { return g.voters(name) != n })
		})
		awaitHolderOf(t, name, all)
	}
	return w, all
}

func awaitHolderOf(t *testing.T, group string, hosts []*inGroups) (who *inGroups) {
	t.Helper()
	await(t, "somebody holds "+group, func() bool {
		var holders []*inGroups
		for _, h := range hosts {
			if h.holds(group) {
				holders = append(holders, h)
			}
		}
		if len(holders) > 1 {
			t.Fatalf("%s has two holders", group)
		}
		if len(holders) == 1 {
			who = holders[0]
		}
		return who != nil
	})
	return who
}

func TestEachGroupHasAHolderOfItsOwn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web", "mail")
		web := awaitHolderOf(t, "web", hosts)
		other := hosts[(slices.Index(hosts, web)+1)%3]
		to, err := web.in("web").Mover.Successor(t.Context(), other.cfg.Name, lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		mail := awaitHolderOf(t, "mail", hosts)
		if err := web.in("web").Mover.HandOver(t.Context(), to, 0); err != nil {
			t.Fatal(err)
		}
		await(t, "the other holds web", func() bool { return other.holds("web") })
		if !mail.holds("mail") {
			t.Error("mail moved as well")
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestAHostWithoutTheGroupInItsConfigurationIsAWitness(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, plain := form(t, 3, defaultDetect, func(h *host) {
			if h.cfg.Name != "vm3" {
				h.cfg.Groups = []string{"web"}
			}
		})
		var hosts []*inGroups
		for _, h := range plain {
			hosts = append(hosts, takePart(h))
		}
		await(t, "all vote", func() bool {
			return !slices.ContainsFunc(hosts, func(g *inGroups) bool { return g.voters("web") != 3 })
		})
		for range 3 {
			lost := awaitHolderOf(t, "web", hosts)
			if lost == hosts[2] {
				t.Fatal("the witness holds")
			}
			w.isolate(lost.cfg.Address.String(), true)
			await(t, "the lease is over", func() bool { return !lost.holds("web") })
			awaitHolderOf(t, "web", hosts)
			w.isolate(lost.cfg.Address.String(), false)
			time.Sleep(4 * defaultDetect)
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestAGroupGetsAndLosesMembersWithTheCluster(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := formGroups(t, 3, "web")
		late := newHost(t, w, 4, defaultDetect)
		late.cfg.Groups = []string{"web"}
		late.start()
		if _, err := late.join(hosts[0].host); err != nil {
			t.Fatal(err)
		}
		fourth := takePart(late)
		await(t, "four vote", func() bool { return hosts[0].voters("web") == 4 && fourth.voters("web") == 4 })
		if err := late.node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		await(t, "the rest votes", func() bool { return hosts[0].voters("web") == 3 })
		fourth.stopAll()
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

func TestAClusterShrinksToOneWithItsGroups(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web", "mail")
		for i := 2; i > 0; i-- {
			for _, group := range []string{"web", "mail"} {
				if hosts[i].holds(group) {
					n := hosts[i].in(group)
					to, err := n.Mover.Successor(t.Context(), "vm1", lease.Ready)
					if err == nil {
						err = n.Mover.HandOver(t.Context(), to, 0)
					}
					if err != nil {
						t.Fatal(err)
					}
				}
			}
			if err := hosts[i].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
				t.Fatal(err)
			}
			await(t, "the rest votes", func() bool { return hosts[0].voters("web") == i && hosts[0].voters("mail") == i })
			hosts[i].stopAll()
		}
		await(t, "the last holds both", func() bool { return hosts[0].holds("web") && hosts[0].holds("mail") })
		hosts[0].stopAll()
	})
}

// A daemon that stops ends its part in the groups first. If its host leads the cluster, a member that leaves
// at that moment would stay in the groups for ever, and the last host could hold nothing there.
func TestNobodyLeavesWhileTheLeaderTakesNoPartInTheGroups(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 2, "web")
		hosts[0].end()
		hosts[0].ended.Wait()
		if err := hosts[1].node.Joiner.Leave(t.Context(), holdsNothing); err == nil || !strings.Contains(err.Error(), "group web has not removed that member yet") {
			t.Errorf("leave: %v", err)
		}
		hosts[1].stopAll()
		hosts[0].stopAll()
	})
}

// A leader that has given up its lease can still change Raft's configuration. Without the departing member, a group
// of two could never elect a leader again.
func TestRemovalFailsIfTheLeaderStepsDownBeforeTheGroupsHaveDroppedTheMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 2, "web")
		leader, leaver := hosts[0].node, hosts[1].node
		hosts[0].end()
		hosts[0].ended.Wait()
		time.Sleep(4 * defaultDetect)
		removal := make(chan error)
		go func() { removal <- leader.Joiner.Remove(t.Context(), hosts[1].cfg.Name) }()
		await(t, "the removal begins", func() bool { return leader.group.Machine.State().Leaving != "" })
		leader.group.Protocol.Abdicate(leader.group.Raft.CurrentTerm())
		if err := <-removal; err == nil || !leader.group.InConfiguration(leaver.group.Self) {
			t.Errorf("the member is removed from the cluster and not from the group: %v", err)
		}
		hosts[1].stopAll()
		hosts[0].stopAll()
	})
}

func TestAMemberThatLeadsAGroupIsRemovedAfterATransfer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		web := awaitHolderOf(t, "web", hosts)
		if web == hosts[0] { // which leads the cluster
			moveGroup(t, web, hosts[1])
			web = hosts[1]
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), web.cfg.Name); err == nil || !strings.Contains(hint.Text(err), "vipd transfer -g web") {
			t.Fatalf("removing the holder of web: %v", err)
		}
		moveGroup(t, web, hosts[0])
		await(t, "all know the holder", func() bool { return hosts[0].node.Joiner.Remove(t.Context(), web.cfg.Name) == nil })
		await(t, "the others vote", func() bool { return hosts[0].voters("web") == 2 })
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

// Nobody could take the group over. So its leader makes way for another member that leads and does not hold.
func TestTheLeaderOfAGroupThatNobodyHasIsRemoved(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		web := awaitHolderOf(t, "web", hosts)
		if web == hosts[0] { // which leads the cluster
			moveGroup(t, web, hosts[1])
			web = hosts[1]
		}
		for _, h := range hosts {
			h.node.Set(Settings{})
		}
		await(t, "the group is in no configuration", func() bool { return hosts[0].node.group.Machine.State().Abandoned("web") })
		if err := hosts[0].node.Joiner.Remove(t.Context(), web.cfg.Name); err != nil {
			t.Error(err)
		}
		if n := hosts[0].voters("web"); n != 2 {
			t.Errorf("%d members vote in the group", n)
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

// The only host that could hold the group is not able to. So another member leads it, and could hand it over to nobody.
func TestAWitnessLeavesThatLeadsAGroup(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, plain := form(t, 3, defaultDetect, func(h *host) {
			if h.cfg.Name == "vm3" {
				h.cfg.Groups = []string{"web"}
			}
		})
		var hosts []*inGroups
		for _, h := range plain {
			hosts = append(hosts, takePart(h))
		}
		await(t, "all vote", func() bool {
			return !slices.ContainsFunc(hosts, func(g *inGroups) bool { return g.voters("web") != 3 })
		})
		hosts[2].in("web").Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable})
		w.isolate(hosts[2].cfg.Address.String(), true)
		var leaver *inGroups
		await(t, "another member leads", func() bool {
			i := slices.IndexFunc(hosts[:2], func(g *inGroups) bool { return g.in("web").group.Leading() })
			if i >= 0 {
				leaver = hosts[i]
			}
			return i >= 0
		})
		w.isolate(hosts[2].cfg.Address.String(), false)
		time.Sleep(20 * defaultDetect) // until it is in contact again
		err := leaver.node.Joiner.Leave(t.Context(), func(ctx context.Context) error {
			if !leaver.node.group.Leading() {
				return nil
			}
			to, err := leaver.node.Mover.Successor(ctx, "", lease.Ready)
			if err != nil {
				return err
			}
			return leaver.node.Mover.HandOver(ctx, to, 0)
		})
		if err != nil {
			t.Errorf("leave: %v", hint.Text(err))
		}
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

// moveGroup hands web over.
func moveGroup(t *testing.T, from, to *inGroups) {
	t.Helper()
	m, err := from.in("web").Mover.Successor(t.Context(), to.cfg.Name, lease.Ready)
	if err == nil {
		err = from.in("web").Mover.HandOver(t.Context(), m, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the group has moved", func() bool { return to.holds("web") })
}

// A host that leaves and joins again is another member, and so is a host with a new disk. Both get the
// log of the group from its leader, and found nothing.
func TestAHostThatComesBackAsAnotherMemberFoundsNoGroup(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for name, goes := range map[string]func(*testing.T, *inGroups){
		"it has left": func(t *testing.T, h *inGroups) {
			if err := h.node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
				t.Fatal(err)
			}
			h.stopAll()
		},
		"it has lost its disk": func(t *testing.T, h *inGroups) {
			h.stopAll()
			if err := os.RemoveAll(h.dir); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := formGroups(t, 3, "web")
				web := awaitHolderOf(t, "web", hosts)
				last := hosts[2]
				if web == last {
					moveGroup(t, web, hosts[0])
				}
				before := hosts[0].node.Groups()
				goes(t, last)
				last.start()
				if _, err := last.join(hosts[0].host); err != nil {
					t.Fatal(err)
				}
				again := takePart(last.host)
				await(t, "all three vote", func() bool { return again.voters("web") == 3 && hosts[0].voters("web") == 3 })
				if after := again.node.Groups(); !reflect.DeepEqual(after, before) {
					t.Errorf("the groups were %v, and are %v", before, after)
				}
				if again.in("web").group.Machine.State().History.Last().Term != hosts[0].in("web").group.Machine.State().History.Last().Term {
					t.Error("the host has another log than the others")
				}
				for _, h := range []*inGroups{hosts[0], hosts[1], again} {
					h.stopAll()
				}
			})
		})
	}
}

// A founder that is off while the group is founded begins later, with the entry that the others have.
func TestAFounderMayComeLate(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, plain := form(t, 3, defaultDetect)
		if err := plain[2].halt(); err != nil {
			t.Fatal(err)
		}
		var hosts []*inGroups
		for _, h := range plain[:2] {
			h.cfg.Groups = []string{"web"}
			h.node.Set(h.cfg.Settings)
			hosts = append(hosts, takePart(h))
		}
		awaitHolderOf(t, "web", hosts)
		plain[2].cfg.Groups = []string{"web"}
		plain[2].start()
		hosts = append(hosts, takePart(plain[2]))
		await(t, "the late founder has the log", func() bool {
			n := hosts[2].in("web")
			return n != nil && len(n.group.Machine.State().History) > 0
		})
		time.Sleep(4 * defaultDetect)
		lost := awaitHolderOf(t, "web", hosts)
		w.isolate(lost.cfg.Address.String(), true)
		await(t, "the lease is over", func() bool { return !lost.holds("web") })
		awaitHolderOf(t, "web", hosts)
		for _, h := range hosts {
			h.stopAll()
		}
	})
}

// A host whose identity says that it has begun the log of a group does not start without that log. So a
// host that leaves must lose its identity first: its power may fail at any moment.
func TestAHostThatLeavesRemovesTheLogsOfItsGroupsAfterItsIdentity(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		h := hosts[2]
		group := h.node.Groups()[0]
		if err := h.node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		h.end()
		h.ended.Wait()
		if disk, err := datadir.OpenGroup(h.logOf("web"), h.node.HasBegun(group), h.cfg.Log); err != nil {
			t.Errorf("the identity is there, and the log of the group is not: %v", err)
		} else if err := disk.Close(); err != nil {
			t.Error(err)
		}
		if err := h.halt(); !errors.Is(err, ErrLeft) {
			t.Error(err)
		}
		for _, dir := range []string{h.dir, h.logOf("web")} {
			if left, _ := filepath.Glob(filepath.Join(dir, "raft.db")); len(left) > 0 {
				t.Errorf("left behind: %s", left)
			}
		}
		hosts[0].stopAll()
		hosts[1].stopAll()
	})
}

func TestAHostThatHasLostTheLogOfAGroupDoesNotBootstrapItAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		h := hosts[1]
		group := h.node.Groups()[0]
		h.stopAll()
		if err := os.Remove(filepath.Join(h.logOf("web"), "raft.db")); err != nil {
			t.Fatal(err)
		}
		h.start()
		if !h.node.HasBegun(group) {
			t.Error("the host does not know that it has begun the log")
		}
		if _, err := datadir.OpenGroup(h.logOf("web"), h.node.HasBegun(group), h.cfg.Log); err == nil {
			t.Error("the log is begun again")
		}
		if err := h.halt(); err != nil {
			t.Error(err)
		}
		hosts[0].stopAll()
		hosts[2].stopAll()
	})
}
