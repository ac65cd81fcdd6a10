package control

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitIsToldOnceItLastsAndWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		listening := WithProgress(t.Context(), func(what string) { told = append(told, what) })
		_, end := BeginProgress(listening, "a quick step")
		time.Sleep(ProgressDelay - time.Millisecond)
		end()
		ctx, end := BeginProgress(listening, "a step that is over in time")
		SetProgress(ctx, "a slow step")
		time.Sleep(time.Minute + time.Millisecond)
		SetProgress(ctx, "the next")
		time.Sleep(interval)
		SetProgress(ctx, "the last, which is quick")
		end()
		time.Sleep(time.Minute)
		if want := []string{"a slow step", "the next"}; !slices.Equal(told, want) {
			t.Errorf("the listener is told %q, want %q", told, want)
		}
	})
}
