package election

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/switchover"
)

// The call carries the credentials from before the rotation, and so trusts no member, like a removed host.
func TestLeaveThatOverlapsARotationIsNotTakenForARemoval(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		type ofLeave struct{}
		var calls atomic.Int32
		connected := make(chan struct{})
		w, hosts := form(t, 2, defaultDetect, func(h *host) {
			dial := h.cfg.Dial
			h.cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
				if ctx.Value(ofLeave{}) != nil {
					if calls.Add(1) == 1 { // to the leader; the next is to any member
						return nil, errors.New("connection refused")
					}
					<-connected
				}
				return dial(ctx, to)
			}
		})
		awaitNoConnections()
		leaver, left := hosts[1], make(chan error)
		go func() {
			left <- leaver.node.Joiner.Leave(context.WithValue(t.Context(), ofLeave{}, true), holdsNothing)
		}()
		await(t, "the call is under way", func() bool { return calls.Load() == 2 })
		if err := hosts[0].node.PKI.Rotate(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.isolate(leaver.cfg.Address.String(), true)
		time.Sleep(defaultDetect * 3 / 2)
		w.isolate(leaver.cfg.Address.String(), false)
		close(connected)
		if <-left != nil { // it was elected meanwhile
			time.Sleep(4 * defaultDetect)
			if err := leaver.node.Joiner.Leave(t.Context(), func(ctx context.Context) error {
				_, err := leaver.node.Mover.Move(ctx, switchover.Move{})
				return err
			}); err != nil {
				t.Error(err)
			}
		}
		if hosts[0].node.group.InConfiguration(leaver.node.group.Self) {
			t.Error("the host has erased its data, and is still a voter")
		}
		if err := leaver.halt(); err != nil && !errors.Is(err, ErrLeft) {
			t.Error(err)
		}
		haltAll(t, hosts[:1])
	})
}

// After a restart, a leader knows of the groups only once it has committed an entry.
func TestRemovalByALeaderThatHasNotAppliedItsLogReachesTheGroups(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 2, "web")
		for _, h := range hosts {
			h.stopAll()
		}
		for i, h := range hosts {
			h.drive.logFull.Store(true)
			h.start()
			hosts[i] = takePart(h.host)
		}
		leader, leaver := hosts[0], hosts[1]
		await(t, "a leader", func() bool { return leader.node.group.Leading() || leaver.node.group.Leading() })
		if leaver.node.group.Leading() {
			leader, leaver = leaver, leader
		}
		if groups := leader.node.group.Machine.State().Groups; len(groups) > 0 {
			t.Fatalf("the leader knows of %v", groups)
		}
		leader.drive.logFull.Store(false)
		time.AfterFunc(defaultDetect/2, func() { leaver.drive.logFull.Store(false) })
		await(t, "the member is removed", func() bool {
			if leaver.holds("web") {
				moveGroup(t, leaver, leader)
			}
			return leader.node.Joiner.Remove(t.Context(), string(leaver.node.group.Self)) == nil
		})
		leaver.stopAll()
		if time.Sleep(20 * defaultDetect); !leader.holds("web") {
			t.Errorf("the group has no holder, and %d voters", leader.voters("web"))
		}
		leader.stopAll()
	})
}
