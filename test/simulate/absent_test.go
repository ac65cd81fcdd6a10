package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
)

// promptly fails the test if a query waits. Time is virtual here, so work costs none.
func (r *rig) promptly(what string, query func() error) {
	r.t.Helper()
	began := time.Now()
	r.must(query())
	if took := time.Since(began); took > 50*time.Millisecond {
		r.t.Errorf("%s takes %v", what, took)
	}
}

// readsPromptly sends all queries that involve other members to h, and checks that they lack only the absent hosts.
func (r *rig) readsPromptly(h *host, absent ...string) {
	r.t.Helper()
	ctx := r.t.Context()
	operators := h.session().operators
	check := func(what, name string, missing bool) {
		if missing != slices.Contains(absent, name) {
			r.t.Errorf("%s on %s: %s is missing: %v", what, h.name, name, missing)
		}
	}
	r.promptly("the status on "+h.name, func() error {
		_, err := operators.Status(ctx)
		return err
	})
	r.promptly("the evidence on "+h.name, func() error {
		evidence, err := operators.Evidence(ctx, control.Period{From: time.Now().Add(-time.Second), To: time.Now()})
		for _, m := range evidence.Members {
			check("the evidence", m.Name, m.Missing != "")
		}
		return err
	})
	r.promptly("the witness's status on "+h.name, func() error {
		views, err := operators.Witness(ctx)
		for _, v := range views {
			check("the witness's status", v.Name, v.Missing != "")
		}
		return err
	})
	r.promptly("the plan of a reload on "+h.name, func() error {
		plan, err := operators.PlanReload(ctx)
		for _, p := range plan.Hosts {
			check("the plan of a reload", p.Name, p.State == rollout.Unreachable)
		}
		return err
	})
}

func TestReadsDoNotWaitForAHostThatIsKnownToBeDown(t *testing.T) {
	for name, p := range map[string]Profile{
		"three hosts":   {Nodes: 3},
		"a long detect": {Nodes: 3, Detect: 10 * time.Second},
		"a store":       {Nodes: 2, Stored: true},
		"a pair":        {Nodes: 2, Pair: pair.Confirm},
	} {
		for victim := range 2 {
			t.Run(fmt.Sprint(name, ", vm", victim+1), func(t *testing.T) {
				wired(t, p, func(r *rig) {
					down := r.hosts[victim]
					down.cutPower("loses its power")
					time.Sleep(30 * time.Second)
					for _, h := range r.hosts {
						if h != down {
							r.readsPromptly(h, down.name)
						}
					}
				})
			})
		}
	}
}

func TestReadsIncludeAHostThatOnlyTheLeaderCannotReach(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		r.network.change(r.vm1.address, r.vm3.address, func(l *link) { l.cut = true })
		r.network.change(r.vm3.address, r.vm1.address, func(l *link) { l.cut = true })
		time.Sleep(30 * time.Second)
		r.readsPromptly(r.vm2)
	})
}

func TestReadsOnAStandbyDoNotWaitForTheNewsOfACommit(t *testing.T) {
	wired(t, Profile{Nodes: 3, Detect: 10 * time.Second}, func(r *rig) {
		r.must(r.vm1.session().operators.Freeze(r.t.Context()))
		r.readsPromptly(r.vm2)
		if r.vm2.status(r.t).Cluster.Frozen == nil {
			t.Error("the standby does not know of the freeze")
		}
		r.must(r.vm1.session().operators.Thaw(r.t.Context()))
		r.moveTo(r.vm3)
		time.Sleep(100 * time.Millisecond)
		r.readsPromptly(r.vm2)
		_, err := r.vm3.session().node.CommittedStatus(r.t.Context()) // its entry does not change the state
		r.must(err)
		r.readsPromptly(r.vm2)
	})
}
