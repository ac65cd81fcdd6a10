package lease

import (
	"io"
	"strconv"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// leadAlone returns a raft that leads a cluster of its own, and its view.
func leadAlone(t *testing.T) (*raft.Raft, *View) {
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = "a", io.Discard
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 20*time.Millisecond, 20*time.Millisecond, 20*time.Millisecond
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	address, wire := raft.NewInmemTransport("")
	err := raft.BootstrapCluster(c, store, store, snapshots, wire, raft.Configuration{Servers: []raft.Server{{ID: "a", Address: address}}})
	if err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(c, nil, store, store, snapshots, wire)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Shutdown().Error() })
	<-r.LeaderCh()
	v := NewView(store)
	v.Attach(r)
	return r, v
}

func TestALeaderNeverSeesAnEarlierConfigurationThanItsRaft(t *testing.T) {
	r, v := leadAlone(t)
	const changes = 300
	changed := make(chan error, 1)
	go func() {
		for i := range changes {
			id := raft.ServerID(strconv.Itoa(i))
			if err := r.AddNonvoter(id, raft.ServerAddress(id), 0, 0).Error(); err != nil {
				changed <- err
				return
			}
		}
		changed <- nil
	}()
	for seen := 0; seen <= changes; {
		least := len(r.GetConfiguration().Configuration().Servers)
		if seen = len(v.Configuration().Servers); seen < least {
			t.Fatalf("sees %d members, and raft has %d", seen, least)
		}
	}
	if err := <-changed; err != nil {
		t.Fatal(err)
	}
}

func TestALeaderLooksAtItsConfigurationWithoutAllocations(t *testing.T) {
	r, v := leadAlone(t)
	if err := r.Barrier(0).Error(); err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(100, func() { v.Configuration() }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestThereAreNoMembersWhileRaftIsBeingBuilt(t *testing.T) {
	if members := NewView(raft.NewInmemStore()).Configuration().Servers; len(members) != 0 {
		t.Errorf("members %v", members)
	}
}
