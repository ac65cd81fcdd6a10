package control

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestAWindowSurvivesTheQuery(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		window := time.Duration(rapid.Int64Range(0, 9_000_000_000_000).Draw(t, "ms")) * time.Millisecond
		query := windowQuery(window)
		if got, err := readWindow(query); got != window || err != nil {
			t.Errorf("%s became %s, %v", window, got, err)
		}
	})
	for _, query := range []string{"since_ms=", "since_ms=0", "since_ms=-5", "since_ms=1h", "since_ms=9300000000000", "%"} {
		if got, err := readWindow(query); err == nil || ErrorOf(err).Code != CodeUsage {
			t.Errorf("%s is %s, %v", query, got, err)
		}
	}
}

// 99.99996 % must not look like 100 %.
func TestPercentAreNeverRoundedUp(t *testing.T) {
	for unheld, want := range map[time.Duration]string{
		0: "100", time.Millisecond: "99.9999", 40 * time.Millisecond: "99.9988", time.Minute: "98.3333", time.Hour: "0", 2 * time.Hour: "0",
	} {
		if got := percent(Available(time.Unix(0, 0), time.Unix(3600, 0), Sum{Unheld: Millis(unheld)}).Ratio); got != want {
			t.Errorf("%s of an hour: %s %%, want %s %%", unheld, got, want)
		}
	}
	if got := percent(Available(time.Unix(5, 0), time.Unix(5, 0), Sum{}).Ratio); got != "100" {
		t.Errorf("no time at all: %s %%", got)
	}
}
