package election

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// This file tests changes of the voters while a member cannot store them.

func TestRemovalIsRefusedIfTheRemainingVotersCannotWrite(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		defer haltAll(t, hosts[:2])
		time.Sleep(3 * time.Second)
		joiner := hosts[0].node.Joiner
		hosts[2].drive.hang("any")
		for _, err := range []error{joiner.Removable(t.Context(), "vm2"), joiner.Remove(t.Context(), "vm2")} {
			if err == nil || !strings.Contains(err.Error(), "vm3") || hint.Of(err) == "" {
				t.Errorf("got %v, want a refusal that names vm3", err)
			}
		}
		if err := joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Errorf("the member with the broken disk cannot be removed: %v", err)
		}
		hosts[2].drive.repair()
		_ = hosts[2].halt() // it may have learned of its removal
		mustKeepLease(t, hosts[0], 5*time.Second)
	})
}

// The log cannot advance here, and the removal is the only way to free it.
func TestOneOfTwoVotersCanBeRemovedWhileItsDiskStalls(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		defer haltAll(t, hosts[:1])
		time.Sleep(3 * time.Second)
		hosts[1].drive.hang("any")
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm2"); err != nil {
			t.Error(err)
		}
		hosts[1].drive.repair()
		_ = hosts[1].halt() // it may have learned of its removal
		mustKeepLease(t, hosts[0], 5*time.Second)
	})
}
