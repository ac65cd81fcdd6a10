package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/datadir"
)

// slowDisk takes a second to return the last index of the log. Raft asks for that index at its
// start.
type slowDisk struct{ datadir.Disk }

func (d slowDisk) LastIndex() (uint64, error) {
	time.Sleep(time.Second)
	return d.Disk.LastIndex()
}

// The simulator found a daemon that crashed when a member called during the start of raft.
func TestAMemberThatCallsDuringTheStartIsAnswered(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		if err := hosts[1].halt(); err != nil {
			t.Fatal(err)
		}
		h := hosts[1]
		h.cfg.Listener, h.cfg.Disk = h.net.listen(h.cfg.Address.String()), slowDisk{h.disk()}
		node, err := Open(h.cfg) // the holder calls meanwhile
		if err != nil {
			t.Fatal(err)
		}
		if err := node.Close(); err != nil {
			t.Error(err)
		}
		haltAll(t, []*host{hosts[0], hosts[2]})
	})
}
