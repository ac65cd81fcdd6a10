package simulate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/tier"
)

// storeCase is something that happens to two hosts with a witness in a store.
type storeCase struct {
	name    string
	happens func(n *nemesis, holder, other *host)
	moves   bool          // the other host holds then; otherwise the holder goes on
	within  time.Duration // until the other host holds, or for how long nobody may
}

const storeDetect = 500 * time.Millisecond

var storeCases = []storeCase{
	{"the holder dies", func(n *nemesis, holder, _ *host) { dies(n, holder) }, true, storeDetect + 200*time.Millisecond},
	{"the other host dies", func(n *nemesis, _, other *host) { dies(n, other) }, false, 0},
	{"the hosts do not hear each other", func(n *nemesis, holder, other *host) { part(n, holder, other) }, false, 0},
	{"the other host dies, and then the holder while the other is back without its entries", func(n *nemesis, holder, other *host) {
		dies(n, other)
		time.Sleep(20 * time.Second)
		dies(n, holder)
		other.returns()
	}, true, 15 * time.Second},
	{"the holder loses its disk while the other is not back yet", func(n *nemesis, holder, other *host) {
		dies(n, other)
		time.Sleep(20 * time.Second)
		other.returns()
		time.Sleep(700 * time.Millisecond)
		dies(n, holder)
		holder.wipe()
		holder.returns()
	}, true, 15 * time.Second},
}

func TestAWitnessInAStoreGivesTheThirdVote(t *testing.T) {
	tier.Verify(t)
	for _, c := range storeCases {
		t.Run(c.name, func(t *testing.T) {
			var took []time.Duration
			for seed := range uint64(5) {
				setRandom(t, seed)
				synctest.Test(t, func(t *testing.T) { took = append(took, c.run(t, seed, 0)) })
			}
			slices.Sort(took)
			t.Logf("%s: %s", c.name, took)
			if longest := took[len(took)-1]; longest > c.within {
				t.Errorf("took %s, want %s", longest, c.within)
			}
		})
	}
}

// run returns for how long nobody held, or how long the other host took. way is the longest time of a
// request to the store, or of an answer.
func (c storeCase) run(t *testing.T, seed uint64, way time.Duration) time.Duration {
	t.Helper()
	w := newWorld(seed, Profile{Nodes: 2, Stored: true, Detect: storeDetect})
	defer w.stop()
	w.store.slow = way
	for _, h := range w.hosts {
		h.clock.rate = 1
	}
	if !w.formCluster() {
		t.Fatalf("%q\n%s", w.broken, w.timeline)
	}
	time.Sleep(10 * time.Second)
	holder := w.serving(true).host
	other := w.hosts[0]
	if other == holder {
		other = w.hosts[1]
	}
	n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(seed, 1000)}
	c.happens(n, holder, other)
	unheld := time.Duration(0)
	for began := time.Now(); time.Since(began) < 20*time.Second; time.Sleep(time.Millisecond) {
		switch d := w.serving(false); {
		case d == nil:
			unheld += time.Millisecond
		case d.host == other && c.moves:
			if testing.Verbose() && time.Since(began) > c.within {
				t.Log(w.timeline)
			}
			return time.Since(began)
		case d.host == other:
			t.Fatalf("the other host holds\n%s", w.timeline)
		}
	}
	if c.moves {
		t.Fatalf("the other host does not hold\n%s", w.timeline)
	}
	return unheld
}

// A store costs money for each write.
func TestNothingIsWrittenToTheStoreWhileBothHostsAnswer(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, Stored: true, Detect: storeDetect, Starvation: &starved})
		defer w.stop()
		if !w.formCluster() {
			t.Fatalf("%q\n%s", w.broken, w.timeline)
		}
		time.Sleep(30 * time.Second)
		writes := func() (n int) {
			w.mu.Lock()
			defer w.mu.Unlock()
			for _, o := range w.store.objects {
				n += o.version()
			}
			return n
		}
		before := writes()
		time.Sleep(2 * time.Minute)
		if n := writes() - before; n > 0 {
			t.Errorf("%d writes\n%s", n, w.timeline)
		}
	})
}

// dies kills a host, which stays off.
func dies(n *nemesis, h *host) {
	n.mu.Lock()
	h.down = true
	n.mu.Unlock()
	if d := n.daemonOf(h); d != nil {
		d.kill("loses its power", true)
	}
}

// returns starts a host that was killed.
func (h *host) returns() {
	h.world.mu.Lock()
	h.down = false
	h.world.mu.Unlock()
	h.boot()
}

func part(n *nemesis, a, b *host) {
	n.cut(a, b, true)
	n.cut(b, a, true)
}

// loseStore keeps hosts from reaching the store.
func loseStore(w *world, hosts ...*host) {
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	for _, h := range hosts {
		w.store.cutOffHosts[h] = true
	}
}

// A single host with a witness would need the store all the time, and gain nothing.
func TestAWitnessInAStoreHasNoVoteBesideASingleHost(t *testing.T) {
	for name, leaves := range map[string]func(ctx context.Context, n *nemesis, holder, other *vipd) error{
		"leaves": func(ctx context.Context, _ *nemesis, _, other *vipd) error { return other.leave(ctx) },
		"leaves while the store is lost": func(ctx context.Context, n *nemesis, holder, other *vipd) error {
			loseStore(n.world, holder.host, other.host)
			time.Sleep(time.Second)
			return other.leave(ctx)
		},
		"removed when it is lost": func(ctx context.Context, n *nemesis, holder, other *vipd) error {
			dies(n, other.host)
			time.Sleep(5 * time.Second)
			return holder.node.Joiner.Remove(ctx, other.host.name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			setRandom(t, 1)
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Stored: true, Detect: storeDetect})
				defer w.stop()
				if !w.formCluster() {
					t.Fatalf("%q\n%s", w.broken, w.timeline)
				}
				holder := w.serving(true)
				other := w.daemonOf(w.hosts[0])
				if other == holder {
					other = w.daemonOf(w.hosts[1])
				}
				n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(1, 1000)}
				if err := leaves(t.Context(), n, holder, other); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				if s := holder.node.Witness.Status(); s.ID == "" || s.Voter || s.Degraded {
					t.Errorf("the witness has a vote beside a single host, or is needed there: %+v", s)
				}
				loseStore(w, holder.host)
				time.Sleep(30 * time.Second)
				if w.serving(true) != holder {
					t.Errorf("the host that is left needs the store\n%s", w.timeline)
				}
				w.store.heal()
				other.host.returns()
				if err := w.joinAll(); err != nil {
					t.Fatalf("%v\n%s", err, w.timeline)
				}
				if !w.serving(true).node.Witness.Status().Voter {
					time.Sleep(5 * time.Second)
				}
				if !w.serving(true).node.Witness.Status().Voter {
					t.Error("the witness has no vote beside two hosts")
				}
			})
		})
	}
}

// What the operators of two hosts read while the store or the other host is lost.
func TestTheStatusExplainsAWitnessInAStore(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, Stored: true, Detect: storeDetect})
		defer w.stop()
		if !w.formCluster() {
			t.Fatalf("%q\n%s", w.broken, w.timeline)
		}
		time.Sleep(10 * time.Second)
		holder := w.serving(true).host
		other := w.hosts[0]
		if other == holder {
			other = w.hosts[1]
		}
		says := func(h *host, want string) {
			t.Helper()
			d := w.daemonOf(h)
			if !d.ready.Load() {
				t.Fatalf("%s takes no orders yet", h.name)
			}
			s, err := d.operators.Status(t.Context())
			if found := strings.Join(s.Complete().AllWarnings(), "\n"); err != nil || !strings.Contains(found, want) {
				t.Errorf("%s says %q, want %q: %v", h.name, found, want, err)
			}
		}
		loseStore(w, other)
		time.Sleep(65 * time.Second)
		says(other, "this host can't use the store of the witness")
		says(holder, other.name+" can't use the store of the witness")
		w.store.heal()

		n := &nemesis{world: w, healed: make(chan struct{}), rng: newRandom(1, 1000)}
		dies(n, other)
		time.Sleep(20 * time.Second)
		says(holder, "this host holds with the vote of the witness")
		dies(n, holder)
		other.returns()
		time.Sleep(3 * time.Second)
		says(other, "this host cannot reach "+holder.name+", to which the witness has promised its vote")
	})
}

func TestWitnessURLIsAWarningOnlyIfItNamesAnotherStore(t *testing.T) {
	wired(t, Profile{Nodes: 2, Stored: true}, func(r *rig) {
		for written, differs := range map[string]bool{storeURL: false, storeURL + "/": false, storeURL + "/other": true, "pair://confirm": true} {
			r.vm1.rewrites(func(c *config.Config) { c.Witness.URL = written })
			r.vm1.reloads(r.t)
			if said := r.says(r.vm1, diag.CodeWitnessIgnored); (said.Code != "") != differs {
				t.Errorf("%s: %+v", written, said)
			}
		}
	})
}

func TestWitnessURLOfAPairIsAWarningWithThreeHosts(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.vm1.rewrites(func(c *config.Config) { c.Witness.URL = "pair://available" })
		r.vm1.reloads(r.t)
		if said := r.says(r.vm1, diag.CodeWitnessIgnored); !strings.Contains(said.Text, "ended the pair") {
			t.Errorf("got %+v", said)
		}
	})
}
