package election

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
	"github.com/vipd/vipd/test/tier"
)

// shared is a store in memory, the same for all hosts that use it.
type shared struct {
	objects sync.Map
	lacks   atomic.Bool // the objects of the groups can't be written
	hangs   atomic.Bool // a write to one of them is never answered
}

func (s *shared) open(url string) (store.Register, error) {
	r, _ := s.objects.LoadOrStore(url, new(storetest.Memory))
	if strings.Count(path.Base(url), "-") > 1 {
		return ofGroup{r.(store.Register), &s.lacks, &s.hangs}, nil
	}
	return r.(store.Register), nil
}

// ofGroup is the object of a group.
type ofGroup struct {
	store.Register
	lacks, hangs *atomic.Bool
}

func (o ofGroup) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	if o.hangs.Load() {
		<-ctx.Done()
		return "", ctx.Err()
	}
	if o.lacks.Load() {
		return "", errors.New("the store does not answer")
	}
	return o.Register.Swap(ctx, is, content)
}

// inUse returns the URLs of the objects that were not emptied.
func (s *shared) inUse(t *testing.T) (urls []string) {
	s.objects.Range(func(url, r any) bool {
		if content, _, err := r.(store.Register).Read(t.Context(), ""); err == nil && !strings.Contains(string(content), "was removed") {
			urls = append(urls, url.(string))
		}
		return true
	})
	return urls
}

// Each group of addresses has a log of its own, and so needs a third vote of its own.
func TestAWitnessInAStoreVotesInAllGroups(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		prepare := func(h *host) { h.cfg.Store, h.cfg.Groups = s.open, []string{"web"} }
		w, hosts := form(t, 1, defaultDetect, prepare)
		late := newHost(t, w, 2, defaultDetect)
		prepare(late)
		late.start()
		if _, err := late.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		both := []*inGroups{takePart(hosts[0]), takePart(late)}
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		whole := func() bool { return both[0].voters("web") == 3 && both[1].voters("web") == 3 }
		await(t, "three vote in the group", whole)
		for _, m := range late.node.Status().Members {
			if i := slices.IndexFunc(both[0].in("web").Status().Members, func(in cluster.MemberStatus) bool {
				return in.Name == m.Name && in.Witness == m.Witness
			}); i < 0 {
				t.Errorf("the group does not know %s as the cluster does", m.Name)
			}
		}
		if err := hosts[0].node.Membership.RemoveWitness(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := s.inUse(t); len(left) > 0 {
			t.Errorf("the witness was removed, and these objects were not emptied: %q", left)
		}
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		await(t, "three vote in the group again", whole)
		first := awaitHolderOf(t, "web", both)
		other := both[0]
		if other == first {
			other = both[1]
		}
		time.Sleep(10 * time.Second)
		w.isolate(first.cfg.Address.String(), true)
		first.stopAll()
		await(t, "the other host holds the group and the cluster", func() bool { return other.holds("web") && other.node.Lease().Held })
		other.stopAll()
	})
}

// Otherwise the removed host could go on to hold the group by the vote of the witness, and nobody could take
// the addresses over.
func TestAHostStaysUntilItsGroupsHaveSettledThatItGoes(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		_, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store, h.cfg.Groups = s.open, []string{"web"} })
		stays, goes := takePart(hosts[0]), takePart(hosts[1])
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		await(t, "three vote in the group", func() bool { return stays.voters("web") == 3 && goes.voters("web") == 3 })
		goes.stopAll()
		time.Sleep(3 * time.Second)
		s.lacks.Store(true)
		if err := stays.node.Joiner.Remove(t.Context(), "vm2"); err == nil {
			t.Error("the host was removed, and the group has not settled that")
		}
		s.lacks.Store(false)
		await(t, "the group has a holder again", func() bool { return stays.holds("web") })
		if err := stays.node.Joiner.Remove(t.Context(), "vm2"); err != nil {
			t.Error(err)
		}
		stays.stopAll()
	})
}

// Without this, the cluster would go on to name a witness that has no vote and is no member.
func TestAWitnessInAStoreIsNotRemovedAsAHost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		_, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store = s.open })
		defer haltAll(t, hosts)
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), "witness"); err == nil || !strings.Contains(hint.Of(err), "vipd witness remove") {
			t.Errorf("got %v", err)
		}
	})
}

// The host asks all members whether it is one, and the witness answers nobody.
func TestARemovedHostCanLeaveALaterCAAlsoWithAWitnessInAStore(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		w, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store = s.open })
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		w.isolate(hosts[1].cfg.Address.String(), true)
		time.Sleep(5 * time.Second)
		if awaitHolder(t, hosts, hosts) != hosts[0] { // both reach the store, so either may get the witness's vote
			hosts[0], hosts[1] = hosts[1], hosts[0]
		}
		if err := hosts[0].node.Joiner.Remove(t.Context(), hosts[1].cfg.Name); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.PKI.Rotate(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		w.isolate(hosts[1].cfg.Address.String(), false)
		time.Sleep(5 * time.Second)
		if err := hosts[1].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Error(err)
		}
		haltAll(t, hosts[:1])
		if err := hosts[1].halt(); !errors.Is(err, ErrLeft) {
			t.Error(err)
		}
	})
}

// The first attempt may fail after the cluster has recorded the witness.
func TestAWitnessThatNeverBecameAMemberIsReplaced(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		_, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Store = s.open })
		defer haltAll(t, hosts)
		leader := awaitHolder(t, hosts, hosts)
		unfinished := cluster.Witness{ID: "store-1", URL: "memory://store/store-1", Key: make([]byte, 32)}
		if err := leader.node.replicator.Commit(t.Context(), cluster.Command{Witness: &unfinished}); err != nil {
			t.Fatal(err)
		}
		if err := leader.node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		if s := leader.node.Witness.Status(); !s.Voter {
			t.Errorf("the witness does not vote: %+v", s)
		}
	})
}

func TestTheFirstHostThatRefusesAStoreEndsTheTrialOfAll(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		hosts[0].node.handleWith(Handlers{TryStore: func(ctx context.Context, _ string) error { <-ctx.Done(); return ctx.Err() }})
		hosts[1].node.handleWith(Handlers{TryStore: func(context.Context, string) error { return errors.New("it has no key") }})
		began := time.Now()
		err := hosts[0].node.Witness.TryStore(t.Context(), "vipd://w/shop")
		if err == nil || err.Error() != "vm2 can't use this store: it has no key" || time.Since(began) > defaultDetect {
			t.Errorf("after %v: got %v", time.Since(began), err)
		}
		w.isolate(hosts[1].cfg.Address.String(), true)
		if err := hosts[0].node.Witness.TryStore(t.Context(), "vipd://w/shop"); err == nil ||
			!strings.HasPrefix(err.Error(), "vm2 has to try the store, and does not answer: ") {
			t.Errorf("while vm2 is silent: got %v", err)
		}
		haltAll(t, hosts)
	})
}
