package datadir

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheWatchdogTellsOfAHangOnceAndOfItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var told []string
		w := newWatchdog(time.Second, func(c Condition) {
			switch {
			case c.Hangs:
				told = append(told, "a write hangs")
			case c.Trouble != "":
				told = append(told, "one was late")
			default:
				told = append(told, "all is well")
			}
		})
		for range 100 { // well in time
			ended := w.watch()
			time.Sleep(999 * time.Millisecond)
			ended()
		}
		first, second := w.watch(), w.watch() // the second waits for the first
		time.Sleep(3 * time.Second)
		first()
		second()
		time.Sleep(recoveryPeriod - time.Second)
		third := w.watch()
		time.Sleep(2 * time.Second)
		third()
		time.Sleep(2 * recoveryPeriod)
		w.stop()
		synctest.Wait()
		if want := []string{"a write hangs", "one was late", "a write hangs", "one was late", "all is well"}; !slices.Equal(told, want) {
			t.Errorf("told %v, want %v", told, want)
		}
		if w.writes().Ended != 103 || w.writes().Hangs != 2 || w.writes().Took != 100*999*time.Millisecond+8*time.Second {
			t.Errorf("counted %+v", w.writes())
		}
	})
}
