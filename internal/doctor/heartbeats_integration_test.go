//go:build integration

package doctor

import (
	"context"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// An operator may end a long watch with Ctrl-C, and still wants to know what it has seen.
func TestAWatchThatIsEndedEarlyReportsWhatItHasSeen(t *testing.T) {
	h := wellHost(t)
	h.watch = time.Hour
	testkit.Eventually(t, "vm2 has answered in a watch that is ended early", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if found, err := heartbeats(ctx, h); len(found) > 0 || err != nil && len(h.watched.Trials) > 0 {
			t.Errorf("found %+v, %v", found, err)
		}
		return len(h.watched.Trials) > 0 && h.watched.Ways[0].Answered > 0
	})
}

func TestNothingIsRecommendedWhereTooFewHostsAnswer(t *testing.T) {
	h := wellHost(t)
	testkit.IP(t, "-n", neighbour(), "link", "set", "eth0", "down")
	found, err := heartbeats(t.Context(), h)
	if len(found) > 0 || err == nil || len(h.watched.Trials) > 0 || h.watched.Detect != 0 {
		t.Errorf("found %+v, %v; watched %+v", found, err, h.watched)
	}
}
