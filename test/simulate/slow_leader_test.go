package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// This file tests commands that wait for a new holder whose answers take longer than the status waits for them.

// slowLinks runs a test on a network that is fast enough for the lease, but on which a call on a new connection takes
// more than a second. So does a call to a host whose CPU is starved.
func slowLinks(t *testing.T, test func(*rig)) {
	t.Helper()
	wired(t, Profile{Nodes: 3, Detect: 5 * time.Second}, func(r *rig) {
		r.delayAll(300 * time.Millisecond)
		time.Sleep(3 * r.detect)
		if s := r.vm2.session().node.Ask(r.t.Context()); !s.Unanswered() {
			r.t.Fatal("the leader answers in time, so the links are not slow enough")
		}
		test(r)
	})
}

func TestTransferToAHostThatAnswersSlowlySucceeds(t *testing.T) {
	slowLinks(t, func(r *rig) {
		moved, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{Node: "vm2"})
		if err != nil || moved.To != "vm2" {
			r.t.Errorf("the VIP has moved to %q: %v", moved.To, err)
		}
	})
}

func TestDrillWithHostsThatAnswerSlowlySucceeds(t *testing.T) {
	slowLinks(t, func(r *rig) {
		d := r.drillReport(r.t, r.vm1, "transfer", func() {})
		if d.Failure != "" || d.To == "" || d.To == d.From {
			r.t.Errorf("the drill has moved the VIP from %q to %q: %s", d.From, d.To, d.Failure)
		}
	})
}
