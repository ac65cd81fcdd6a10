package election

import (
	"sync"
	"testing"

	"github.com/vipd/vipd/election/pair"
)

// A host that stops gives the vote of an ended group away with the position of its log, which must not be an old one.
func TestReopenedGroupForgetsWhereItsLogEnded(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 1, "web")
		first := hosts[0]
		id := first.in("web").group.Info.ID
		first.end()
		first.ended.Wait()
		ended := private[sync.Map](first.node.host.pairing, "ended")
		ended.Store(id, pair.Log{Term: 1})

		second := takePart(first.host)
		defer second.stopAll()
		await(t, "the group is open again", func() bool { return second.in("web") != nil })
		if log, kept := ended.Load(id); kept {
			t.Errorf("its log still ends at %+v", log)
		}
	})
}
