package election

import (
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/hint"
)

// noRoom is the error of the kernel for a write without room on the disk.
var noRoom = &fs.PathError{Op: "write", Path: "raft.db", Err: syscall.ENOSPC}

// wantFailure waits until the status of a member names the error of its disk, and fails if the member ends soon after.
func wantFailure(t *testing.T, h *host, err error) {
	t.Helper()
	await(t, "the status has the error", func() bool { return strings.Contains(h.troubles(), err.Error()) })
	select {
	case err := <-h.done:
		t.Fatalf("it has ended with %v", err)
	case <-time.After(20 * time.Second):
	}
}

// awaitRecovery waits until no host reports its disk, and all have the same log.
func awaitRecovery(t *testing.T, hosts []*host) {
	t.Helper()
	await(t, "all have recovered", func() bool {
		last := hosts[0].node.group.Raft.LastIndex()
		return !slices.ContainsFunc(hosts, func(h *host) bool { return h.node.DiskFails() || h.node.group.Raft.LastIndex() != last })
	})
}

func TestAHolderWhoseWriteFailsIsReplacedAndRecovers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[0].drive.fail(syscall.EIO)
		write(hosts[0])
		awaitHolder(t, hosts, hosts[1:])
		wantFailure(t, hosts[0], syscall.EIO)
		hosts[0].drive.fail(nil)
		awaitRecovery(t, hosts)
		haltAll(t, hosts)
	})
}

// Raft itself would panic when it can't write its term.
func TestACandidateThatCannotWriteItsTermGoesOnWhenItCan(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		best := hosts[1]
		if best.node.group.Order()[0] != best.node.group.Self {
			best = hosts[2]
		}
		best.drive.fail(syscall.EIO)
		w.isolate(hosts[0].cfg.Address.String(), true)
		wantFailure(t, best, syscall.EIO)
		best.drive.fail(nil)
		awaitHolder(t, hosts, hosts[1:])
		w.isolate(hosts[0].cfg.Address.String(), false)
		haltAll(t, hosts)
	})
}

func TestAMemberIsStoppedAtOnceWhileItsWritesFail(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		for _, h := range hosts {
			h.drive.fail(syscall.EROFS)
		}
		write(hosts[0])
		w.isolate(hosts[0].cfg.Address.String(), true) // a candidate then writes its term
		time.Sleep(10 * time.Second)
		for _, h := range hosts {
			began := time.Now()
			if err := h.halt(); err != nil || time.Since(began) > 2*time.Second {
				t.Errorf("%s has stopped after %s: %v", h.cfg.Name, time.Since(began), err)
			}
		}
	})
}

func TestAFollowerWhoseDiskIsFullStaysAndSaysSo(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[1].drive.fail(noRoom)
		write(hosts[0])
		time.Sleep(time.Minute)
		if !hosts[0].node.Lease().Held {
			t.Error("the holder lost its lease")
		}
		if trouble := strings.Join(hosts[1].node.Status().Trouble, " "); !strings.Contains(trouble, "no space left") {
			t.Errorf("its status says %q", trouble)
		}
		hosts[1].drive.fail(nil)
		await(t, "it has caught up", func() bool { return len(hosts[1].node.Status().Trouble) == 0 })
		haltAll(t, hosts)
	})
}

func TestTheHolderStaysAndRefusesCommandsWhileNobodyCanWrite(t *testing.T) {
	for _, n := range []int{1, 3} {
		bubble(t, func(t *testing.T) {
			_, hosts := form(t, n, defaultDetect)
			for _, h := range hosts {
				h.drive.fail(noRoom)
			}
			term := hosts[0].node.Lease().Term
			for range 2 { // the first command finds the failure, and the second knows of it
				began := time.Now()
				err := hosts[0].node.Orders.Freeze(t.Context())
				if text := hint.Text(err); !strings.Contains(text, noRoom.Error()) || !strings.Contains(text, "free some space") || time.Since(began) > time.Second {
					t.Errorf("%d hosts: after %s, a freeze returns %v", n, time.Since(began), text)
				}
			}
			wantFailure(t, hosts[0], noRoom)
			if l := hosts[0].node.Lease(); !l.Held || l.Term != term {
				t.Errorf("%d hosts: the lease of term %d is now %+v", n, term, l)
			}
			for _, h := range hosts {
				h.drive.fail(nil)
			}
			awaitRecovery(t, hosts)
			haltAll(t, hosts)
		})
	}
}

func TestAMemberThatStartsOnAFailingDiskSupportsTheLease(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		term := hosts[0].node.Lease().Term
		haltAll(t, hosts[1:2])
		hosts[1].drive.fail(syscall.EROFS)
		hosts[1].start()
		wantFailure(t, hosts[1], syscall.EROFS)
		haltAll(t, hosts[2:])
		time.Sleep(time.Minute)
		if l := hosts[0].node.Lease(); !l.Held || l.Term != term {
			t.Errorf("the lease of term %d is now %+v", term, l)
		}
		hosts[1].drive.fail(nil)
		awaitRecovery(t, hosts[:2])
		haltAll(t, hosts[:2])
	})
}

// After a failed sync, the next process reads an entry that the disk may lack.
func TestAMemberThatStartsOnAFailingDiskAcknowledgesNoEntryThatItFinds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		leader := hosts[0].node.group
		haltAll(t, hosts[1:2])
		time.Sleep(time.Second)
		hosts[2].drive.hang("log")
		write(hosts[0])
		disk := hosts[1].disk()
		stored, err := disk.LastIndex()
		for index := stored + 1; index <= leader.Raft.LastIndex(); index++ {
			var entry raft.Log
			err = errors.Join(err, leader.Data.GetLog(index, &entry), disk.StoreLog(&entry))
		}
		if err := errors.Join(err, disk.Close()); err != nil {
			t.Fatal(err)
		}
		committed := leader.Raft.CommitIndex()
		hosts[1].drive.fail(syscall.EIO)
		hosts[1].start()
		time.Sleep(time.Minute)
		if now := leader.Raft.CommitIndex(); now != committed {
			t.Errorf("the entries %d to %d are committed", committed+1, now)
		}
		hosts[1].drive.fail(nil)
		await(t, "they are committed", func() bool { return leader.Raft.CommitIndex() > committed })
		hosts[2].drive.repair()
		haltAll(t, hosts)
	})
}

// Raft removes entries to write other entries in their place. If that write returned an error, raft would still
// believe that the removed entries are there.
func TestAFollowerWithoutRoomForWhatReplacesItsEntriesCatchesUpLater(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		old := hosts[0]
		w.isolate(old.cfg.Address.String(), true)
		old.node.group.Raft.Apply([]byte(`{"intent":{"term":1,"reason":"nobody else has this"}}`), 0)
		awaitHolder(t, hosts, hosts[1:])
		time.Sleep(4 * defaultDetect)
		old.drive.logFull.Store(true)
		w.isolate(old.cfg.Address.String(), false)
		wantFailure(t, old, noRoom)
		old.drive.logFull.Store(false)
		awaitRecovery(t, hosts)
		haltAll(t, hosts)
	})
}

// At its shutdown raft forgets entries that are committed and not yet applied. FuzzMembersAPI found
// a daemon that waited for the answer until the daemon reported a disk that hangs.
func TestEntriesThatAreUnderWayDoNotDelayTheEnd(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		h := hosts[0]
		h.stop()
		<-h.done
		applying := private[sync.Mutex](&h.node.applied, "mu")
		applying.Lock() // nothing is applied
		for last := h.node.group.Raft.AppliedIndex() + 8; h.node.group.Raft.AppliedIndex() < last; {
			before := h.node.group.Raft.AppliedIndex()
			go write(h)
			for h.node.group.Raft.AppliedIndex() == before {
				runtime.Gosched()
			}
		}
		closed := make(chan error)
		go func() { closed <- h.node.Close() }()
		for range 1000 { // long enough for Close to end raft, if Close does not wait
			runtime.Gosched()
		}
		applying.Unlock()
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}
