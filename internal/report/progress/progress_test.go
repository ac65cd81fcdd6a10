package progress

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitIsToldOnceItLastsAndWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		listening := WithListener(t.Context(), func(what string) { told = append(told, what) })
		_, end := Begin(listening, "a quick step")
		time.Sleep(Delay - time.Millisecond)
		end()
		ctx, end := Begin(listening, "a step that is over in time")
		Set(ctx, "a slow step")
		time.Sleep(time.Minute + time.Millisecond)
		Set(ctx, "the next")
		time.Sleep(interval)
		Set(ctx, "the last, which is quick")
		end()
		time.Sleep(time.Minute)
		if want := []string{"a slow step", "the next"}; !slices.Equal(told, want) {
			t.Errorf("the listener is told %q, want %q", told, want)
		}
	})
}
