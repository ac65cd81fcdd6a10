package election

import (
	"testing"
	"time"
)

func TestHowFarAClockIsAhead(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(int64(ms)) }
	for name, test := range map[string]struct {
		sent, received, answered, heard int
		ahead, within                   time.Duration
	}{
		"the same":             {0, 2, 3, 5, 0, 2 * time.Millisecond},
		"an hour ahead":        {0, 3_600_002, 3_600_003, 5, time.Hour, 2 * time.Millisecond},
		"behind, one way slow": {0, -990, -990, 10, -995 * time.Millisecond, 5 * time.Millisecond},
	} {
		ahead, within := clockOffset(at(test.sent), at(test.received), at(test.answered), at(test.heard))
		if ahead != test.ahead || within != test.within {
			t.Errorf("%s: %s ahead, within %s", name, ahead, within)
		}
	}
}
