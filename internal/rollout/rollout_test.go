package rollout

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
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
		r.Apply(ctx, send, func(Host) {})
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

func TestForecastFollowsTheOutlooks(t *testing.T) {
	const fails = "check web fails"
	for name, c := range map[string]struct {
		holder, standby Outlook
		want            Verdict
	}{
		"no change":                {Outlook{}, Outlook{}, Stays},
		"the holder fails":         {Outlook{Obstacle: fails}, Outlook{}, Moves},
		"in a frozen group":        {Outlook{Obstacle: fails, Frozen: true}, Outlook{}, Stays},
		"a frozen group leaves":    {Outlook{Obstacle: "gone", Leaves: true, Frozen: true}, Outlook{}, Moves},
		"all fail":                 {Outlook{Obstacle: fails}, Outlook{Obstacle: fails}, Stays},
		"all fail, and release":    {Outlook{Obstacle: fails, Releases: true}, Outlook{Obstacle: fails}, Released},
		"only another group's can": {Outlook{Obstacle: fails}, Outlook{Group: "web"}, Stays},
		"a script on the holder":   {Outlook{Doubt: "not tried"}, Outlook{}, MayMove},
		"a script on a standby":    {Outlook{}, Outlook{Doubt: "not tried"}, Stays},
		"preemption":               {Outlook{Priority: 1}, Outlook{Priority: 2, Preempts: true}, Moves},
		"both rise": {
			Outlook{Priority: 3}, Outlook{Priority: 2, Preempts: true, PreemptDelay: time.Minute}, Stays,
		},
		"both rise, with no delay": {Outlook{Priority: 3}, Outlook{Priority: 2, Preempts: true}, MayMove},
	} {
		c.holder.Holds = true
		got := forecasts([]Host{
			{Name: "vm2", Answer: Answer{Groups: []Outlook{c.standby}}},
			{Name: "vm1", Answer: Answer{Groups: []Outlook{c.holder}}},
		})
		if len(got) != 1 || got[0].Holder != "vm1" || got[0].Verdict != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}
