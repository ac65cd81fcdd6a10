package health

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestAnOutageLastsUntilTheNextGoodAnswer(t *testing.T) {
	for answers, want := range map[string]Watched{
		"":             {},
		"++++":         {Asked: 4},
		"++-+":         {Asked: 4, Lost: 1, Outage: 10 * time.Millisecond},
		"+--+-+":       {Asked: 6, Lost: 3, Outage: 20 * time.Millisecond},
		"+-+---":       {Asked: 6, Lost: 4, Outage: 20 * time.Millisecond}, // it may last on
		"----":         {Asked: 4, Lost: 4, Outage: 30 * time.Millisecond},
		"-+++++------": {Asked: 12, Lost: 7, Outage: 50 * time.Millisecond},
	} {
		var list []*probeResult
		for i, c := range answers {
			a := &probeResult{at: time.Duration(i) * watchInterval}
			if c == '-' {
				a.err = errNoAnswer
			}
			list = append(list, a)
		}
		got := summary(list)
		if (got.Last != nil) != (want.Lost > 0) {
			t.Errorf("%s: the last error is %v", answers, got.Last)
		}
		got.Last = nil
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", answers, d)
		}
	}
}

func TestAWatchAsksEvery10MillisecondsAndWaitsForTheLastAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		away := func() bool { at := time.Since(began); return at >= 205*time.Millisecond && at < 505*time.Millisecond }
		service := Own{What: "a service", Try: func(ctx context.Context) error {
			if !away() {
				return nil
			}
			<-ctx.Done() // as a host that is gone
			return errors.New("gone")
		}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second-time.Millisecond)
		defer cancel()
		w := Watch(ctx, service)
		if w.Asked != 100 || w.Lost != 30 || w.Outage != 300*time.Millisecond || !errors.Is(w.Last, errNoAnswer) {
			t.Errorf("%+v", w)
		}
	})
}
