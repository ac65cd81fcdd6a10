package lease

import (
	"testing"
	"time"
)

func TestAMinuteForgetsWhatWasBefore(t *testing.T) {
	var m windowMax
	start := Instant(17 * time.Hour)
	at := func(seconds int) Instant { return start.Add(time.Duration(seconds) * time.Second) }
	if got := m.maximum(start); got >= 0 {
		t.Errorf("nothing was noted, and the greatest is %v", got)
	}
	m.note(at(3), 5)
	m.note(at(4), 2)
	m.note(at(30), 3)
	for _, test := range []struct {
		after int
		want  time.Duration
	}{{30, 5}, {63, 5}, {75, 3}, {90, 3}, {101, -1}} {
		if got := m.maximum(at(test.after)); got != test.want {
			t.Errorf("after %d s: %d, want %d", test.after, got, test.want)
		}
	}
	m.note(at(73), 1) // in the place of the first
	if got := m.maximum(at(95)); got != 1 {
		t.Errorf("an old duration came back: %d", got)
	}
}
