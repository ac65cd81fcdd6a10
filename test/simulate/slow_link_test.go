package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// The holder first asks its successor, which takes three round trips. vipd accepts a round trip of a fifth of detect.
func TestSwitchoverWorksOnTheSlowestLinkThatDetectAllows(t *testing.T) {
	monitored(t, Profile{Nodes: 3}, defaults, func(t *testing.T, w *world, holder *host) {
		w.delayAll(w.detect / 10)
		for _, target := range []string{"", holder.name} {
			time.Sleep(time.Minute)
			if _, err := w.serving(true).node.Mover.Move(t.Context(), switchover.Move{Target: target, Cause: cluster.ByOperator}); err != nil {
				t.Fatalf("transfer to %q: %v", target, err)
			}
		}
		time.Sleep(time.Minute)
		holder.breakService(true)
		holder.killService()
		if time.Sleep(time.Minute); w.answering() == nil || w.answering() == holder {
			t.Error("a holder whose service is dead has not handed over")
		}
	})
}
