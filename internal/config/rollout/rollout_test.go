package rollout

import (
	"context"
	"errors"
	"slices"
	"testing"
)

func TestApplyFindsOutWhatAHostDidWhoseAnswerIsLost(t *testing.T) {
	pending := Answer{Changes: []Change{{Key: "grace", To: "1s"}}, Plan: "1"}
	for want, afterwards := range map[State]Answer{
		Applied: {},
		Valid:   pending,
		Unknown: {Changes: pending.Changes, Plan: "2"},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		answer := pending
		var ordered []string
		send := func(ctx context.Context, o Order) (Answer, error) {
			if o.DryRun {
				return answer, ctx.Err()
			}
			ordered = append(ordered, o.Node)
			answer = afterwards
			interrupt()
			return Answer{}, errors.New("interrupted")
		}
		r := Validate(ctx, []string{"vm1", "vm2"}, send)
		r.Apply(ctx, send, func(Participant) {})
		if r.Hosts[0].State != want || r.Hosts[1].State != Valid || len(ordered) != 1 {
			t.Errorf("want %s and valid, got %+v after orders to %q", want, r.Hosts, ordered)
		}
		interrupt()
	}
}

func TestValidateOrdersTheHoldersLast(t *testing.T) {
	groups := map[string][]Outlook{
		"gains": {{Holds: true, Gains: true}}, "holds": {{Holds: true}}, "standby": {{Gains: true}},
	}
	r := Validate(t.Context(), []string{"gains", "holds", "standby"}, func(_ context.Context, o Order) (Answer, error) {
		return Answer{Groups: groups[o.Node]}, nil
	})
	if got := r.Named(Valid); !slices.Equal(got, []string{"standby", "holds", "gains"}) {
		t.Errorf("got %q", got)
	}
}
