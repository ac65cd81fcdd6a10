package wait

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsOfASecondOrMoreEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ends := make(map[time.Duration]bool)
		for _, d := range []time.Duration{time.Second, 3 * time.Second, 1700 * time.Millisecond} {
			for range 10 {
				time.Sleep(123456 * time.Microsecond)
				wait := Coalesced(d)
				if (wait - d).Abs() > time.Second/2 {
					t.Errorf("%s instead of %s", wait, d)
				}
				ends[time.Duration(time.Now().Add(wait).Nanosecond())] = true
			}
		}
		if len(ends) != 1 {
			t.Errorf("the waits end at %d moments of a second: %v", len(ends), ends)
		}
	})
}

func TestAShortWaitInALoopKeepsItsLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const d = 400 * time.Millisecond
		time.Sleep(123456 * time.Microsecond)
		if first := Coalesced(d); (first - d).Abs() > d/2 {
			t.Errorf("%s instead of %s", first, d)
		} else {
			time.Sleep(first)
		}
		for range 10 {
			if wait := Coalesced(d); wait != d {
				t.Errorf("%s instead of %s", wait, d)
			}
			time.Sleep(d)
		}
	})
}
