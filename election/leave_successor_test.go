package election

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/hint"
)

// A holder that leaves hands over, and at once asks its successor to remove it.
func TestAHolderLeavesBeforeItsSuccessorHasHeardFromTheThirdMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		time.Sleep(10 * defaultDetect)
		leaver := hosts[0].node
		successor, third := hosts[1].cfg.Address.String(), hosts[2].cfg.Address.String()
		err := leaver.Joiner.Leave(t.Context(), func(ctx context.Context) error {
			if !leaver.group.Leading() {
				return nil
			}
			to, err := leaver.Mover.Successor(ctx, "vm2", lease.Ready)
			if err != nil {
				return err
			}
			w.part(successor, third, true)
			time.AfterFunc(defaultDetect/50, func() { w.part(successor, third, false) })
			return leaver.Mover.HandOver(ctx, to, 0)
		})
		if err != nil {
			t.Errorf("leave: %v", hint.Text(err))
		}
		if err := hosts[0].halt(); err != nil && !errors.Is(err, ErrLeft) {
			t.Error(err)
		}
		haltAll(t, hosts[1:])
	})
}
