package election

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/test/tier"
)

const disputed = "192.0.2.10"

// places is what hosts do with one address: where their files have it, and who has it on a link.
type places struct {
	t     *testing.T
	hosts []*host
	file  map[*host]string // the group that the address has in the file of a host
	bound map[*host]string // the group for which a host has bound the address
}

// formPlaces makes a cluster of three hosts that have the address outside of groups.
func formPlaces(t *testing.T) *places {
	p := &places{t: t, file: make(map[*host]string), bound: make(map[*host]string)}
	_, p.hosts = form(t, 3, time.Second, func(h *host) { h.cfg.Groups = []string{} })
	for _, h := range p.hosts {
		p.moves(h, "")
		await(t, "the address is granted", func() bool { return p.binds(h, "") })
	}
	return p
}

// nowhere stands for a file without the address.
const nowhere = "-"

// moves has a host take the address to another group, as a reload does.
func (p *places) moves(h *host, to string) {
	for _, group := range []string{"", "web"} {
		if group != to {
			if p.bound[h] == group {
				delete(p.bound, h)
			}
			h.node.Claims.Claim(group, nil)
		}
	}
	if p.file[h] = to; to != nowhere {
		h.node.Claims.Claim(to, []string{disputed})
	}
}

// binds has a host bind the address for a group if the address is granted.
func (p *places) binds(h *host, group string) bool {
	if group == nowhere || h.node.Claims.Granted(group, []string{disputed}) != nil {
		return false
	}
	for other, elsewhere := range p.bound {
		if elsewhere != group {
			p.t.Fatalf("%s binds the address for group %q, and %s has it for %q", h.cfg.Name, group, other.cfg.Name, elsewhere)
		}
	}
	p.bound[h] = group
	return true
}

func TestAnAddressIsInOneGroupAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		defer haltAll(t, p.hosts)
		first := p.hosts[0]
		for i, h := range p.hosts[1:] {
			p.moves(h, "web")
			await(t, "the host is told who has the address", func() bool {
				err := h.node.Claims.Granted("web", []string{disputed})
				return err != nil && strings.Contains(err.Error(), fmt.Sprintf("%s is outside of the groups on vm", disputed))
			})
			if i == 0 && p.binds(h, "web") {
				t.Fatal("the address is in two groups")
			}
		}
		p.moves(first, "web")
		for _, h := range p.hosts {
			await(t, "the address is granted to the group", func() bool { return p.binds(h, "web") })
		}
		if p.moves(first, ""); p.binds(first, "") {
			t.Fatal("a grant has outlasted its claim")
		}
	})
}

// The cluster is asked about a file without the address, just when a reload brings the address back.
func TestAnAddressThatComesBackNeedsAnotherGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, hosts := form(t, 1, time.Second)
		h := hosts[0]
		defer haltAll(t, hosts)
		h.node.Claims.Claim("web", []string{disputed})
		await(t, "the address is granted", func() bool { return h.node.Claims.Granted("web", []string{disputed}) == nil })
		if err := h.halt(); err != nil {
			t.Fatal(err)
		}
		h.start()
		if h.node.Claims.Claim("web", []string{disputed}); h.node.Claims.Granted("web", []string{disputed}) != nil {
			t.Error("the grant has not outlasted a restart")
		}
		h.node.Claims.Claim("web", nil)
		h.node.host.claims.Next() // asks
		if h.node.Claims.Claim("web", []string{disputed}); h.node.Claims.Granted("web", []string{disputed}) == nil {
			t.Error("the host binds an address that it is about to give up")
		}
		await(t, "the address is granted again", func() bool { return h.node.Claims.Granted("web", []string{disputed}) == nil })
	})
}

// The founder has its addresses at once, so the next leader must know of them.
func TestTheFirstEntryOfAClusterIsTheClaimOfItsFounder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t, newNetwork(), 1, time.Second)
		h.start()
		defer haltAll(t, []*host{h})
		h.node.Claims.Claim("web", []string{disputed})
		if _, err := h.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		claim, _ := h.node.group.Machine.State().ClaimOf(string(h.node.group.Self))
		if h.node.Claims.Granted("web", []string{disputed}) != nil || len(claim.Addresses["web"]) != 1 {
			t.Errorf("the log has %v", claim)
		}
	})
}

// Files change while hosts run and while they are stopped, hosts crash, and others lead.
func TestAnAddressIsInOneGroupWhateverHappens(t *testing.T) {
	tier.CI(t)
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			dice := rand.New(rand.NewPCG(seed, 0))
			p := formPlaces(t)
			defer haltAll(t, p.hosts)
			p.moves(p.hosts[2], nowhere) // two hosts agree more often than three
			granted := 0
			for range 100 {
				h, halts := p.hosts[dice.IntN(3)], dice.IntN(4) == 0
				if halts {
					if err := h.halt(); err != nil {
						t.Error(err)
					}
					delete(p.bound, h)
					wait.Sleep(t.Context(), time.Duration(dice.Int64N(int64(3*time.Second))))
					h.start()
				}
				if to := []string{"", "web", nowhere}[dice.IntN(3)]; (to != p.file[h] || halts) && h != p.hosts[2] {
					p.moves(h, to)
				}
				for range dice.IntN(100) {
					time.Sleep(10 * time.Millisecond)
					for _, h := range p.hosts {
						if _, bound := p.bound[h]; !bound && p.binds(h, p.file[h]) {
							granted++
						}
					}
				}
			}
			t.Logf("seed %d: %d grants", seed, granted)
			if granted == 0 {
				t.Errorf("seed %d: nobody was granted anything", seed)
			}
		})
	}
}

// One address moves, and the other one has nothing to do with that.
func TestADisputeConcernsNoOtherAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		defer haltAll(t, p.hosts)
		const plain = "192.0.2.11"
		p.moves(p.hosts[1], "web")
		p.hosts[0].node.Claims.Claim("", []string{disputed, plain})
		p.hosts[1].node.Claims.Claim("web", []string{disputed, "192.0.2.12"})
		for h, granted := range map[*host][]string{p.hosts[0]: {disputed, plain}, p.hosts[1]: {"192.0.2.12"}} {
			group := map[bool]string{true: "", false: "web"}[h == p.hosts[0]]
			if err := h.node.Claims.AwaitGrant(t.Context(), group, granted); err != nil {
				t.Errorf("%s: %v", h.cfg.Name, err)
			}
		}
		if p.hosts[1].node.Claims.AwaitGrant(t.Context(), "web", []string{disputed}) == nil {
			t.Error("the address is in two groups")
		}
	})
}

// An operator may be half way for days.
func TestNothingIsWrittenDuringADispute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		defer haltAll(t, p.hosts)
		p.moves(p.hosts[1], "web")
		time.Sleep(time.Minute)
		before := p.hosts[0].node.group.Raft.LastIndex()
		time.Sleep(time.Minute)
		if n := p.hosts[0].node.group.Raft.LastIndex() - before; n > 0 {
			t.Errorf("%d entries of the log", n)
		}
	})
}

// What a dispute advises if a host is gone for good.
func TestTheAddressesOfALostHostAreFreeAfterItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := formPlaces(t)
		lost, left := p.hosts[2], p.hosts[:2]
		defer haltAll(t, left)
		if err := lost.halt(); err != nil {
			t.Fatal(err)
		}
		for _, h := range left {
			p.moves(h, "web")
		}
		await(t, "the dispute names the host", func() bool {
			err := left[0].node.Claims.Granted("web", []string{disputed})
			return err != nil && strings.HasSuffix(err.Error(), "outside of the groups on vm3, and in group web on vm1, vm2")
		})
		delete(p.bound, lost)
		await(t, "the host is removed", func() bool { return left[0].node.Joiner.Remove(t.Context(), lost.cfg.Name) == nil })
		for _, h := range left {
			await(t, "the address is granted", func() bool { return p.binds(h, "web") })
		}
	})
}
