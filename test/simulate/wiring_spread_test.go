package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/config"
)

// sharing runs test in a pair with two groups, in which vm2 has taken its share after its join, and has given it back.
func sharing(t *testing.T, preempt bool, test func(r *rig, hasShare func() bool)) {
	t.Helper()
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		share := r.vm2.in("db")
		r.within(4*r.detect, "vm2 takes db", share.isServing)
		time.Sleep(time.Second) // until it has seen that the groups are even
		r.moveTo(r.vm1.in("db"))
		test(r, share.isServing)
	}, laidOut(layout{"db": {another}, "web": {inside}}), writing(func(c *config.Config) {
		for _, part := range c.All() {
			part.Spread, part.Node.Priority, part.Preempt, part.PreemptDelay = true, 100, preempt, 3*time.Second
		}
	}))
}

func TestSpreadGivesNothingToAHostThatRestarts(t *testing.T) {
	sharing(t, false, func(r *rig, hasShare func() bool) {
		r.restart(r.vm2)
		r.throughout(3*time.Second, "vm1 keeps both groups", func() bool { return !hasShare() })
	})
}

func TestSpreadWaitsForThePreemptDelay(t *testing.T) {
	sharing(t, true, func(r *rig, hasShare func() bool) {
		r.throughout(2500*time.Millisecond, "vm1 keeps both groups", func() bool { return !hasShare() })
		r.within(3*time.Second, "vm2 takes db", hasShare)
	})
}
