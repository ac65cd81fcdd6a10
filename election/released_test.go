package election

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/storetest"
	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/tier"
)

// released is a cluster on the data that a release has stored, at the time of then.
type released struct {
	compat.Fixture
	net       *network
	registers map[string]store.Register // the objects of the witness, by URL
}

func openReleased(t *testing.T, release string) *released {
	t.Helper()
	r := &released{Fixture: compat.Extract(t, release), net: newNetwork(), registers: map[string]store.Register{}}
	time.Sleep(time.Until(r.Time().Add(time.Minute)))
	if st := r.State(t); st.Witness.ID != "" && !pair.IsVoter(st.Witness.ID) {
		objects := []cluster.Witness{st.Witness}
		for _, g := range st.Groups {
			objects = append(objects, st.Witness.For(g.ID))
		}
		for _, w := range objects {
			r.registers[w.URL] = new(storetest.Memory)
			if _, err := r.registers[w.URL].Swap(t.Context(), "", r.Object(t, w)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return r
}

// host returns vm1, vm2, … with its stored data, if it has any.
func (r *released) host(t *testing.T, i int) *host {
	t.Helper()
	h := newHost(t, r.net, i, r.Statuses[0].Cluster.Detect.Duration())
	h.dir, h.cfg.Machine, h.cfg.Wire = filepath.Join(r.Dir, h.cfg.Name), compat.MachineID+"/", trust.TLS{Now: time.Now}
	h.cfg.Store = func(url string) (store.Register, error) { return r.registers[url], nil }
	for _, g := range r.Statuses[0].Groups {
		h.cfg.Groups = append(h.cfg.Groups, g.Group)
	}
	return h
}

// runGroups runs the groups of a started host until stop is called, and returns its nodes by group.
func (h *host) runGroups() (nodes map[string]*Node, stop func()) {
	h.t.Helper()
	ctx, cancel := context.WithCancel(h.t.Context())
	var running sync.WaitGroup
	nodes = map[string]*Node{"": h.node}
	for _, g := range h.node.Groups() {
		disk, err := datadir.OpenGroup(filepath.Join(h.dir, "groups", g.Name), h.node.HasBegun(g), h.cfg.Log)
		if err != nil {
			h.t.Fatal(err)
		}
		n, err := h.node.OpenGroup(g, Config{Disk: disk, Gate: &memoryGate{}, Log: h.cfg.Log})
		if err != nil {
			h.t.Fatal(err)
		}
		n.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready})
		nodes[g.Name] = n
		running.Go(func() {
			if err := errors.Join(n.Run(ctx, Handlers{}), n.Close()); err != nil {
				h.t.Error(err)
			}
		})
	}
	return nodes, func() { cancel(); running.Wait() }
}

// facts are what a host knows of a group from its disk.
type facts struct {
	ID, Cluster, Authority string
	Paused                 bool
	Frozen, Appointment    time.Time
	Members, History       []string
}

func reportedFacts(s control.Status) facts {
	f := facts{ID: s.Node.ID, Cluster: s.Cluster.ID, Authority: s.Trust.Authority, Paused: s.Node.Paused}
	if s.Cluster.Frozen != nil {
		f.Frozen = s.Cluster.Frozen.Time
	}
	if s.Cluster.Appointment != nil {
		f.Appointment = s.Cluster.Appointment.At
	}
	for _, m := range s.Cluster.Members {
		f.Members = append(f.Members, fmt.Sprint(m.Name, " ", m.ID, " ", m.Voter))
	}
	for _, c := range slices.Backward(s.History) {
		f.History = append(f.History, fmt.Sprint(c.Time.UTC(), " ", c.From, " ", c.To, " ", c.Term))
	}
	return f
}

// factsOf leaves out the changes of holder after a time.
func factsOf(n *Node, until time.Time) facts {
	s := n.Status()
	f := facts{ID: s.ID, Cluster: s.Cluster, Authority: n.PKI.Trust().Authority, Paused: n.Paused(), Appointment: s.Appointment.At}
	if s.Frozen != nil {
		f.Frozen = s.Frozen.Time
	}
	for _, m := range s.Members {
		if !pair.IsVoter(m.ID) { // the daemon's status leaves the casting vote out
			f.Members = append(f.Members, fmt.Sprint(m.Name, " ", m.ID, " ", m.Voter))
		}
	}
	for _, c := range s.History {
		if c.Time.Before(until) {
			f.History = append(f.History, fmt.Sprint(c.Time.UTC(), " ", c.From, " ", c.To, " ", c.Term))
		}
	}
	return f
}

func TestTheDataOfEachReleaseOpensWhole(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, release := range compat.Releases() {
		t.Run(release, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := openReleased(t, release)
				var hosts []*host
				defer func() { haltAll(t, hosts) }()
				var nodes []map[string]*Node
				for i := range r.Statuses {
					h := r.host(t, i+1)
					h.start()
					groups, stop := h.runGroups()
					defer stop()
					hosts, nodes = append(hosts, h), append(nodes, groups)
				}
				time.Sleep(30 * time.Second)
				for i, all := range r.Statuses {
					for _, s := range append(all.Groups, all) {
						n := nodes[i][s.Group]
						if n == nil || n.Status().Leader.ID == "" {
							t.Fatalf("%s has no leader in group %q", s.Node.Name, s.Group)
						}
						if diff := cmp.Diff(reportedFacts(s), factsOf(n, r.Time())); diff != "" {
							t.Errorf("%s, group %q (-reported by the release +now):\n%s", s.Node.Name, s.Group, diff)
						}
						periods, _ := n.Tenures.Ledger().Review(n.Holders.Outages(), time.Time{}, time.Now())
						compat.CheckDowntime(t, s, periods)
					}
					r.checkRecords(t, hosts[i].node)
				}
				fresh := r.host(t, len(hosts)+1)
				fresh.start()
				hosts = append(hosts, fresh)
				if _, err := fresh.node.Joiner.Join(t.Context(), hosts[0].cfg.Address.String(), r.Unused); err != nil {
					t.Errorf("join with a token of the release: %v", err)
				}
			})
		})
	}
}

// checkRecords compares the tokens and the drills.
func (r *released) checkRecords(t *testing.T, n *Node) {
	t.Helper()
	var tokens []control.Token
	for _, k := range n.PKI.Tokens() {
		tokens = append(tokens, control.Token{ID: k.ID, By: k.By, Created: k.Created, Expires: k.Expires, Uses: k.Uses, Left: k.Left, Revoked: k.Revoked})
	}
	if diff := cmp.Diff(r.Tokens, tokens); diff != "" {
		t.Errorf("tokens (-reported by the release +now):\n%s", diff)
	}
	if got := n.Drills(); len(got) != len(r.Drills) {
		t.Errorf("%d drills, want %d", len(got), len(r.Drills))
	}
}

func TestRestoreMarksOfEachReleaseAreReadWhole(t *testing.T) {
	for _, release := range compat.Releases()[slices.Index(compat.Releases(), compat.FourthRelease):] {
		f, restored := compat.Extract(t, release), 0
		for _, s := range f.Statuses {
			disk, err := datadir.Open(filepath.Join(f.Dir, s.Node.Name), zap.NewNop())
			if err != nil {
				t.Fatal(err)
			}
			stored, err := disk.Get([]byte(restore.KeyMarks))
			if err := errors.Join(err, disk.Close()); err != nil {
				t.Fatalf("%s, %s: %v", release, s.Node.Name, err)
			}
			m := compat.Survives[restore.StoredMarks](t, release+", "+s.Node.Name, stored)
			if len(m.Own.Runs) == 0 || len(m.Peers) == 0 {
				t.Errorf("%s, %s: the marks %s are read as %+v", release, s.Node.Name, stored, m)
			}
			if m.Own.Forgotten > 0 {
				restored++
			}
		}
		if restored != 1 {
			t.Errorf("%s: %d hosts remember a restore, want 1", release, restored)
		}
	}
}

func TestDetectThatAReleaseHasChangedPrevailsOverTheFile(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		r := openReleased(t, compat.ThirdRelease)
		h := r.host(t, 1)
		changed := h.cfg.Detect
		h.cfg.Detect = changed * 2 / 3 // as the cluster was formed
		h.start()
		defer haltAll(t, []*host{h})
		if got := h.node.Timing(); got.Number == 0 || got.Detect != changed || h.node.Detect() != changed {
			t.Errorf("detect is %s, and the last step %+v; want %s", h.node.Detect(), got, changed)
		}
	})
}

func TestTheWitnessAndTheGrantsOfAReleaseLetOneHostHoldAlone(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		r := openReleased(t, compat.SecondRelease)
		h, reported := r.host(t, 1), r.Statuses[0]
		h.start()
		defer haltAll(t, []*host{h})
		for _, s := range append(reported.Groups, reported) {
			address, _, _ := strings.Cut(s.VIP.Addresses[0], "/")
			if err := h.node.Claims.Granted(s.Group, []string{address}); err != nil {
				t.Errorf("group %q: %v", s.Group, err)
			}
		}
		nodes, stop := h.runGroups()
		defer stop()
		if len(nodes) != 3 {
			t.Fatalf("%d nodes, want that of the cluster and two groups", len(nodes))
		}
		for group, n := range nodes {
			await(t, fmt.Sprintf("vm1 holds group %q with the vote of the witness", group), func() bool { return n.Lease().Held })
		}
	})
}
