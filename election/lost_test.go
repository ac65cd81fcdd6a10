package election

import (
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/test/tier"
)

// noRoom is the error of the kernel for a write without room on the disk.
var noRoom = &fs.PathError{Op: "write", Path: "raft.db", Err: syscall.ENOSPC}

// wantEnd waits until a member ends by itself because of its disk, and closes the member.
func wantEnd(t *testing.T, h *host) {
	t.Helper()
	select {
	case err := <-h.done:
		if err == nil || !strings.Contains(err.Error(), "data directory: a write failed: ") {
			t.Errorf("it ended with %v", err)
		}
	case <-time.After(time.Minute):
		t.Fatal("it goes on")
	}
	began := time.Now()
	if err := h.node.Close(); err != nil {
		t.Error(err)
	}
	if took := time.Since(began); took > time.Second {
		t.Errorf("it took %s to close", took)
	}
}

func TestAHolderWhoseWriteFailsEndsAndIsReplaced(t *testing.T) {
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[0].drive.fail(syscall.EIO)
		write(hosts[0])
		wantEnd(t, hosts[0])
		awaitHolder(t, hosts, hosts[1:])
		haltAll(t, hosts[1:])
	})
}

// Raft itself would panic when it can't write its term.
func TestACandidateThatCannotWriteItsTermEndsAndAnotherIsElected(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		best := hosts[1]
		if best.node.group.Order()[0] != best.node.group.Self {
			best = hosts[2]
		}
		best.drive.fail(syscall.EIO)
		w.isolate(hosts[0].cfg.Address.String(), true)
		wantEnd(t, best)
		best.drive.fail(nil)
		best.start()
		w.isolate(hosts[0].cfg.Address.String(), false)
		awaitHolder(t, hosts, hosts)
		haltAll(t, hosts)
	})
}

// A full disk may have room again, and its content is intact.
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

// Raft deposes a leader that cannot append. A lease for each such leader would start and stop the service without end.
func TestNobodyHoldsWhileAllLogsAreFull(t *testing.T) {
	tier.CI(t)
	for _, n := range []int{1, 3} {
		bubble(t, func(t *testing.T) {
			_, hosts := form(t, n, defaultDetect)
			for _, h := range hosts {
				h.drive.logFull.Store(true)
			}
			write(hosts[0])
			time.Sleep(20 * time.Second) // each member has tried to append by then
			terms := map[uint64]bool{}
			for range 3000 {
				time.Sleep(10 * time.Millisecond)
				for _, h := range hosts {
					if l := h.node.Lease(); l.Held {
						terms[l.Term] = true
					}
				}
			}
			if len(terms) > 0 {
				t.Errorf("%d hosts: %d leases in 30 s", n, len(terms))
			}
			for _, h := range hosts {
				h.drive.logFull.Store(false)
			}
			awaitHolder(t, hosts, hosts)
			await(t, "no member reports trouble", func() bool {
				return !slices.ContainsFunc(hosts, func(h *host) bool { return h.node.DiskFails() })
			})
			haltAll(t, hosts)
		})
	}
}

func TestAStartWhoseTermCannotBeWrittenSaysSo(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{syscall.EIO, "data directory: a write failed: input/output error"},
		{noRoom, "failed to save current term: write raft.db: no space left on device"},
	} {
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 1, defaultDetect)
			haltAll(t, hosts)
			h := hosts[0]
			h.drive.fail(c.err)
			h.cfg.Listener = w.listen(h.cfg.Address.String())
			h.cfg.Disk = &drivenDisk{h.disk(), h.drive}
			if _, err := Open(h.cfg); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

// Raft removes entries to write other entries in their place. If that write fails, raft still
// believes that the removed entries are there.
func TestAFollowerWithoutRoomForWhatReplacesItsEntriesEndsAndCatchesUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		old := hosts[0]
		w.isolate(old.cfg.Address.String(), true)
		old.node.group.Raft.Apply([]byte(`{"intent":{"term":1,"reason":"nobody else has this"}}`), 0)
		now := awaitHolder(t, hosts, hosts[1:])
		time.Sleep(4 * defaultDetect)
		old.drive.fail(noRoom)
		w.isolate(old.cfg.Address.String(), false)
		wantEnd(t, old)
		old.drive.fail(nil)
		old.start()
		await(t, "it has caught up", func() bool { return old.node.group.Raft.LastIndex() == now.node.group.Raft.LastIndex() })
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
