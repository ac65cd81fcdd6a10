package feature

import (
	"testing"
	"time"
)

func TestWhatWasBeforeTheClockWasSetIsToldByTheNewOne(t *testing.T) {
	now := time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC)
	booted := time.Unix(20, 0)
	for _, c := range []struct {
		at   time.Time
		ago  time.Duration
		want time.Time
	}{
		{time.Time{}, 0, time.Time{}},
		{now.Add(-time.Hour), time.Hour + 9*time.Millisecond, now.Add(-time.Hour)}, // clocks are adjusted a bit all the time
		{booted, time.Minute, now.Add(-time.Minute)},
		{now.Add(time.Hour), time.Minute, now.Add(-time.Minute)},
	} {
		if got := correctedTime(c.at, now, c.ago); !got.Equal(c.want) {
			t.Errorf("%s, %s ago: got %s, want %s", c.at, c.ago, got, c.want)
		}
	}
}
