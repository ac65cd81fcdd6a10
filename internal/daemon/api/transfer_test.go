package api

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
)

// vm1 held in term 7 and has handed over to vm2. The later reports of other members decide what the
// operator is told, and when.
func TestATransferIsAnsweredWithWhatBecameOfIt(t *testing.T) {
	const failure = "the MASTER hook failed: exit status 1"
	at := func(name string, term uint64, h cluster.Holding, history ...cluster.Change) cluster.Status {
		m := cluster.Member{ID: "id-" + name, Name: name}
		return cluster.Status{
			Leader: m, Term: term, Holding: &h, History: history, Members: []cluster.MemberStatus{{Member: m, Why: "leads, and does not hold yet"}},
		}
	}
	asked := cluster.Change{From: "vm1", To: "vm2", Term: 8, Reason: "asked for by an operator", Planned: true, Asked: true}
	back := cluster.Change{From: "vm2", To: "vm1", Term: 9, Reason: failure, Planned: true}
	old := at("vm1", 7, cluster.Holding{Held: true})
	up := at("vm2", 8, cluster.Holding{Held: true})
	starting := at("vm2", 8, cluster.Holding{Held: true, Starting: time.Second})
	returned := at("vm1", 9, cluster.Holding{Held: true}, asked, back)
	unanswered := at("vm2", 8, cluster.Holding{})
	unanswered.Holding = nil
	tests := map[string]struct {
		seen []cluster.Status // the reports in order; the last report repeats for ever
		want string
		took time.Duration // at most
	}{
		"the service is up":     {[]cluster.Status{old, {}, at("vm2", 8, cluster.Holding{}), starting, up}, "vm2", time.Second},
		"the answer takes long": {append(slices.Repeat([]cluster.Status{unanswered}, 300), up), "vm2", answerTimeout},
		"its script takes long": {[]cluster.Status{starting}, "vm2, starting", settleTimeout},
		"its script fails": {
			[]cluster.Status{
				starting, at("vm2", 8, cluster.Holding{Held: true, Failure: failure}),
				at("vm1", 9, cluster.Holding{Held: true}, asked), returned,
			},
			"vm1 holds now, and not vm2: vm2 handed over: " + failure,
			time.Second,
		},
		"it had failed when we asked": {[]cluster.Status{returned}, "vm1 holds now, and not vm2: vm2 handed over: " + failure, time.Second},
		"its script fails, and the next one's too": {
			[]cluster.Status{at("vm1", 10, cluster.Holding{Held: true}, asked,
				cluster.Change{From: "vm2", To: "vm3", Term: 9, Reason: failure, Planned: true},
				cluster.Change{From: "vm3", To: "vm1", Term: 10, Reason: "another failure", Planned: true})},
			"vm1 holds now, and not vm2: vm2 handed over: " + failure, time.Second,
		},
		"it fails, and nobody else can": {
			[]cluster.Status{at("vm2", 8, cluster.Holding{Held: true, Failure: failure})}, "vm2 holds now, but " + failure, settleTimeout,
		},
		"another one was quicker": {
			[]cluster.Status{at("vm3", 9, cluster.Holding{Held: true}, cluster.Change{From: "vm1", To: "vm3", Term: 9})},
			"vm3 holds now, and not vm2, which did not take over in time", time.Second,
		},
		"nobody leads": {[]cluster.Status{{}}, "vm1 has handed over, and it is not known here who holds now", answerTimeout},
		"nobody holds": {
			[]cluster.Status{at("vm2", 8, cluster.Holding{})},
			"vm1 has handed over, and nobody holds yet: vm2 leads, and does not hold yet",
			settleTimeout,
		},
		"the new holder stops answering": {
			[]cluster.Status{starting, unanswered}, "vm1 has handed over, and it is not known here who holds now", answerTimeout,
		},
		"it never moved": {[]cluster.Status{old}, "vm1 has handed over, and it is not known here who holds now", answerTimeout},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, i := time.Now(), -1
				h := handOver{from: "vm1", to: "vm2", term: 7, began: began}
				moved, err := h.awaitOutcome(t.Context(), func(context.Context) cluster.Status {
					i = min(i+1, len(test.seen)-1)
					return test.seen[i]
				})
				got := moved.To
				if moved.Starting {
					got += ", starting"
				}
				if err != nil {
					got = control.ErrorOf(err).Message
				}
				if diff := cmp.Diff(test.want, got); diff != "" {
					t.Errorf("(-want +got)\n%s", diff)
				}
				if took := time.Since(began); took > test.took {
					t.Errorf("answered after %s, want %s at most", took, test.took)
				}
			})
		})
	}
}

func TestATransferToALeaderThatDoesNotHoldIsNoSuccess(t *testing.T) {
	m := cluster.Member{ID: "id-vm1", Name: "vm1"}
	s := cluster.Status{
		Leader: m, Term: 7,
		Members: []cluster.MemberStatus{{Member: m, Why: "leads, and does not hold: paused by an operator"}},
		Holding: &cluster.Holding{},
	}
	if _, err := alreadyLeader(s); err == nil || err.Error() != "vm1 leads, and does not hold: paused by an operator" {
		t.Errorf("got %v", err)
	}
	s.Holding.Held = true
	if moved, err := alreadyLeader(s); err != nil || moved.From != "vm1" || moved.To != "vm1" {
		t.Errorf("got %+v, %v", moved, err)
	}
}
