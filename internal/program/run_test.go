package program

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRunnerRefusesOnlyTheActionThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Runner
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began, freed := time.Now(), make(chan struct{})
		err := r.Run(ctx, "start", func(context.Context) error { <-freed; return nil })
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != time.Second+KillGrace {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
		quick := func(context.Context) error { return nil }
		if start, stop := r.Run(t.Context(), "start", quick), r.Run(t.Context(), "stop", quick); !errors.Is(start, ErrHangs) || stop != nil {
			t.Errorf("start: %v; stop: %v", start, stop)
		}
		close(freed)
		synctest.Wait()
		if err := r.Run(t.Context(), "start", quick); err != nil {
			t.Errorf("after the hang: %v", err)
		}
	})
}

func FuzzTail(f *testing.F) {
	f.Add([]byte("one\n"), []byte("two"))
	f.Add(make([]byte, BriefOutput+1), []byte("\xff\n"))
	f.Fuzz(func(t *testing.T, one, two []byte) {
		out := Tail{Limit: BriefOutput}
		for _, p := range [][]byte{one, two} {
			if n, err := out.Write(p); n != len(p) || err != nil {
				t.Fatal(n, err)
			}
		}
		all := slices.Concat(one, two)
		if got, want := out.End(), strings.TrimSpace(strings.ToValidUTF8(string(all[max(0, len(all)-BriefOutput):]), "?")); got != want {
			t.Errorf("kept %q, want %q", got, want)
		}
		if out.Consume(strings.NewReader("late")); out.End() != "" {
			t.Error("output after the end is kept")
		}
	})
}
