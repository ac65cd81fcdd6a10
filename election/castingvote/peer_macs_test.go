package castingvote

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
)

const (
	firstMAC  = "02:00:00:00:00:01"
	secondMAC = "02:00:00:00:00:02"
	thirdMAC  = "02:00:00:00:00:03"
)

// macReport is the command with which a member reports a MAC address.
func macReport(id, mac string) cluster.Command {
	return cluster.Command{Member: &cluster.Member{ID: id, Name: "vm" + id, Reach: cluster.Reach{MACs: []string{mac}}}}
}

// startAlone restarts the host, which then has no leader and has applied none of its log.
func startAlone(t *testing.T, l grouptest.Leader) *Casting {
	t.Helper()
	l.Restart(t)
	c := &Casting{group: l.Group}
	c.loadMACs()
	return c
}

func takeSnapshot(t *testing.T, l grouptest.Leader) {
	t.Helper()
	if err := l.Group.Raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
}

// expectPeerMAC checks the MAC address of the member 2.
func expectPeerMAC(t *testing.T, c *Casting, want string) {
	t.Helper()
	if macs := c.macsOf("2"); !slices.Equal(macs, []string{want}) {
		t.Errorf("the peer's MAC addresses are %q, want %s from its last report", macs, want)
	}
}

func TestPeerMACsFromTheLogAreNotThoseOfARemovedMember(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		l.Commit(t, macReport("2", firstMAC), macReport("2", secondMAC))
		l.Commit(t, macReport("3", thirdMAC), cluster.Command{Forget: "3"})

		c := startAlone(t, l)

		expectPeerMAC(t, c, secondMAC)
		if macs := c.macsOf("4"); len(macs) > 0 {
			t.Errorf("a peer that has reported none has the MAC addresses %q", macs)
		}
	})
}

func TestPeerMACsFromTheLogReplaceOlderOnesInTheSnapshot(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		l.Commit(t, macReport("2", firstMAC))
		takeSnapshot(t, l)
		l.Commit(t, macReport("2", secondMAC))

		expectPeerMAC(t, startAlone(t, l), secondMAC)
	})
}

// A follower that is sent a snapshot keeps its old entries, and lacks those between them and the snapshot.
func TestPeerMACsFromTheSnapshotReplaceOlderOnesInTheLog(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		l.Commit(t, macReport("2", firstMAC), macReport("2", secondMAC))
		missing := l.Group.Raft.LastIndex()
		takeSnapshot(t, l)
		l.Commit(t, macReport("3", thirdMAC))
		if err := l.Group.Data.DeleteRange(missing, missing); err != nil {
			t.Fatal(err)
		}

		expectPeerMAC(t, startAlone(t, l), secondMAC)
	})
}

func TestPeerMACsThatAreReportedAfterTheStartReplaceThoseInTheLog(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		l.Commit(t, macReport("2", firstMAC))
		c := startAlone(t, l)

		<-l.Group.Raft.LeaderCh()
		l.Commit(t, macReport("2", secondMAC))
		synctest.Wait() // Raft advances its applied index concurrently with its answer to the commit

		expectPeerMAC(t, c, secondMAC)
	})
}
