package election

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

// drive is the hardware below a disk. It can hang and be slow.
type drive struct {
	mu      sync.Mutex
	latency time.Duration
	hangAt  string        // hangs from the first write of this key on; "any" is any write
	hung    chan struct{} // not nil while the drive hangs
	logFull atomic.Bool   // entries do not fit, but terms and votes do
	err     error         // how writes of values and entries end

	ledgerFull atomic.Bool  // the ledger of a pair does not fit
	refused    atomic.Int64 // attempts to write it
}

// hang makes all writes wait from the first write of key on.
func (d *drive) hang(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hangAt = key
}

func (d *drive) repair() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hangAt = ""
	if d.hung != nil {
		close(d.hung)
		d.hung = nil
	}
}

func (d *drive) slow(latency time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latency = latency
}

func (d *drive) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = err
}

func (d *drive) failure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

func (d *drive) hangs() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hung != nil
}

// wait blocks for as long as the write of key takes.
func (d *drive) wait(key string) {
	d.mu.Lock()
	if d.hung == nil && d.hangAt != "" && (d.hangAt == "any" || d.hangAt == key) {
		d.hung = make(chan struct{})
	}
	hung, latency := d.hung, d.latency
	d.mu.Unlock()
	time.Sleep(latency)
	if hung != nil {
		<-hung
	}
}

type drivenDisk struct {
	datadir.Disk
	drive *drive
}

func (d *drivenDisk) StoreLogs(logs []*raft.Log) error {
	d.drive.wait("log")
	if d.drive.logFull.Load() {
		return noRoom
	}
	if err := d.drive.failure(); err != nil {
		return err
	}
	return d.Disk.StoreLogs(logs)
}

func (d *drivenDisk) Set(key, value []byte) error {
	d.drive.wait(string(key))
	if string(key) == castingvote.KeyPair && d.drive.ledgerFull.Load() {
		d.drive.refused.Add(1)
		return noRoom
	}
	if err := d.drive.failure(); err != nil {
		return err
	}
	return d.Disk.Set(key, value)
}

func (d *drivenDisk) SetUint64(key []byte, value uint64) error {
	d.drive.wait(string(key))
	if err := d.drive.failure(); err != nil {
		return err
	}
	return d.Disk.SetUint64(key, value)
}

func (d *drivenDisk) Confirm() error { return d.drive.failure() }

func (d *drivenDisk) DeleteRange(first, last uint64) error {
	d.drive.wait("delete")
	return d.Disk.DeleteRange(first, last)
}

// awaitHolder waits for a holder among some hosts, and returns that holder. Meanwhile no two of all
// hosts may hold.
func awaitHolder(t *testing.T, all, among []*host) *host {
	t.Helper()
	await(t, "a holder", func() bool {
		atMostOneOpenGate(t, all)
		return holder(among) != nil
	})
	return holder(among)
}

func atMostOneOpenGate(t *testing.T, hosts []*host) {
	t.Helper()
	open := 0
	for _, h := range hosts {
		if h.gate.open(testNow()) {
			open++
		}
	}
	if open > 1 {
		t.Fatal("two gates are open")
	}
}

// write has an entry written on all members.
func write(h *host) { _ = h.node.Mover.Intend("a test", cluster.ByItself) }

func TestAHolderWhoseDiskHangsIsReplaced(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, detect := range []time.Duration{100 * time.Millisecond, defaultDetect, 2 * time.Second} {
		t.Run(detect.String(), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, detect)
				old := hosts[0]
				old.drive.hang("any")
				began := time.Now()
				go write(old)
				now := awaitHolder(t, hosts, hosts[1:])
				took := time.Since(began)
				if bound := hangTime(detect) + 2*detect; took > bound {
					t.Errorf("another holds after %s, want %s at most", took, bound)
				}
				t.Logf("replaced after %s by %s", took, now.cfg.Name)
				if old.node.Leading() {
					t.Error("it still says that it leads")
				}
				if s := old.node.Status(); s.Leader.Name == old.cfg.Name || s.Members[0].Healthy {
					t.Errorf("its status has the leader %q and calls it well: %v", s.Leader.Name, s.Members[0].Healthy)
				}
				await(t, "the heartbeats tell it the new leader", func() bool { return old.node.Status().Leader.Name == now.cfg.Name })
				if trouble := strings.Join(old.node.Status().Trouble, " "); !strings.Contains(trouble, "a write hangs since") {
					t.Errorf("its status says %q", trouble)
				}

				old.drive.repair()
				await(t, "it follows", func() bool { return old.node.Status().Term == now.node.Status().Term })
				time.Sleep(calmTime / 2)
				if m := old.node.Reporter.Reported(); m.Healthy || !m.Able {
					t.Errorf("soon after, it says of itself %+v", m)
				}
				time.Sleep(calmTime)
				if _, err := now.node.Mover.Successor(t.Context(), "vm1", lease.Ready); err != nil {
					t.Errorf("it can't take over when its disk is well again: %v", err)
				}
				haltAll(t, hosts)
			})
		})
	}
}

func TestAFollowerWhoseDiskHangsDoesNotDisturbAndIsNotChosen(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[1].drive.hang("any")
		write(hosts[0])
		for range 10_000 {
			time.Sleep(time.Millisecond)
			if !hosts[0].node.Lease().Held {
				t.Fatal("the lease was lost")
			}
		}
		if _, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready); err == nil {
			t.Error("it may be chosen as the successor")
		}
		if to, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready); err != nil || to.Name != "vm3" {
			t.Errorf("the successor is %q, %v", to.Name, err)
		}
		await(t, "the cluster knows", func() bool {
			m, _ := hosts[0].node.group.Machine.State().Member(string(hosts[1].node.group.Self))
			return !m.Healthy && !m.Able && strings.Contains(m.Reason, "a write hangs since")
		})
		hosts[1].drive.repair()
		haltAll(t, hosts)
	})
}

// After a disk begins to hang and before the member notices, the member may be told to take over.
// That must cost the cluster no more than one more election.
func TestASuccessorWhoseDiskHangsDelaysTheHandOverOnly(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, key := range []string{"CurrentTerm", lease.VoteKey, "log"} {
		t.Run(strings.ReplaceAll(key, "/", "-"), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, defaultDetect)
				to, err := hosts[0].node.Mover.Successor(t.Context(), "vm2", lease.Ready)
				if err != nil {
					t.Fatal(err)
				}
				hosts[1].drive.hang(key)
				began := time.Now()
				if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err != nil {
					t.Logf("the hand-over: %v", err)
				}
				await(t, "the disk hangs", hosts[1].drive.hangs)
				awaitHolder(t, hosts, []*host{hosts[0], hosts[2]})
				took := time.Since(began)
				if bound := hangTime(defaultDetect) + 4*defaultDetect; took > bound {
					t.Errorf("another holds after %s, want %s at most", took, bound)
				}
				t.Logf("another holds after %s", took)
				hosts[1].drive.repair()
				time.Sleep(time.Second)
				awaitHolder(t, hosts, hosts)
				haltAll(t, hosts)
			})
		})
	}
}

// The best candidate gets its pre-votes. Then its disk hangs: at the write of the term, of the
// vote, or of the first entry as the leader.
func TestACandidateWhoseDiskHangsDelaysTheElectionOnly(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, key := range []string{"CurrentTerm", lease.VoteKey, "log"} {
		t.Run(strings.ReplaceAll(key, "/", "-"), func(t *testing.T) {
			for _, first := range []int{1, 2, 3, 4} { // any of these hosts may stand first
				bubble(t, func(t *testing.T) {
					_, hosts := form(t, 5, defaultDetect)
					hosts[first].drive.hang(key)
					began := time.Now()
					if err := hosts[0].halt(); err != nil {
						t.Fatal(err)
					}
					var rest []*host
					for i, h := range hosts[1:] {
						if i+1 != first {
							rest = append(rest, h)
						}
					}
					awaitHolder(t, hosts[1:], rest)
					took := time.Since(began)
					if bound := hangTime(defaultDetect) + 5*defaultDetect; took > bound {
						t.Errorf("another holds after %s, want %s at most", took, bound)
					}
					t.Logf("vm%d hangs: %v; another holds after %s", first+1, hosts[first].drive.hangs(), took)
					hosts[first].drive.repair()
					haltAll(t, hosts[1:])
				})
			}
		})
	}
}

func TestASoleMemberGoesOnWhileItsDiskHangs(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, defaultDetect)
		hosts[0].drive.hang("any")
		go write(hosts[0])
		for range 10_000 {
			time.Sleep(time.Millisecond)
			if !hosts[0].node.Lease().Held {
				t.Fatal("it gave the lease up, to nobody")
			}
		}
		hosts[0].drive.repair()
		haltAll(t, hosts)
	})
}

// The agent stops in these steps: look for a successor, write down the reason, hand over, close. No
// step may wait for the disk for ever, or systemd could not start the daemon again.
func TestAMemberIsStoppedWhileItsDiskHangs(t *testing.T) {
	t.Parallel()
	for _, after := range []time.Duration{100 * time.Millisecond, 6 * time.Second} { // before and after the hang is noticed
		bubble(t, func(t *testing.T) {
			_, hosts := form(t, 3, defaultDetect)
			old := hosts[0]
			old.drive.hang("any")
			go write(old)
			time.Sleep(after)
			began := time.Now()
			err := old.halt()
			if err == nil || !strings.Contains(err.Error(), "stopped without closing the files: data directory: ") {
				t.Errorf("halt: %v", err)
			}
			if old.gate.open(testNow()) {
				t.Error("the gate is open")
			}
			if took, bound := time.Since(began), closeTimeout+time.Second; took > bound {
				t.Errorf("it took %s, want %s at most", took, bound)
			}
			old.drive.repair()
			awaitHolder(t, hosts, hosts[1:])
			haltAll(t, hosts[1:])
		})
	}
}

// Raft waits for its calls to the other members, and a call may take 2 T.
func TestAMemberIsStoppedAtOnceWhileTheOthersAreSilent(t *testing.T) {
	t.Parallel()
	for _, silence := range []time.Duration{time.Second, 20 * time.Second, 3 * time.Minute} {
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 2, time.Minute)
			w.isolate(hosts[1].cfg.Address.String(), true)
			go write(hosts[0])
			time.Sleep(silence)
			began := time.Now()
			if err := hosts[0].halt(); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("after a silence of %s it took %s", silence, took)
			}
			w.isolate(hosts[1].cfg.Address.String(), false)
			haltAll(t, hosts[1:])
		})
	}
}

func TestAHandOverDoesNotWaitForADiskThatHangs(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		old := hosts[0]
		old.drive.hang("any")
		go write(old)
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		to, err := old.node.Mover.Successor(t.Context(), "", lease.Ready)
		if err != nil {
			t.Fatal(err)
		}
		write(old)
		if err := old.node.Mover.HandOver(t.Context(), to, 0); err == nil && old.node.Status().Leader.Name == "vm1" {
			t.Error("handed over to nobody")
		}
		if took, bound := time.Since(began), hangTime(defaultDetect)+2*defaultDetect+time.Second; took > bound {
			t.Errorf("it took %s, want %s at most", took, bound)
		}
		awaitHolder(t, hosts, hosts[1:])
		old.drive.repair()
		time.Sleep(time.Second)
		haltAll(t, hosts)
	})
}

func (d *drivenDisk) RemoveSnapshots() error {
	return d.Disk.(interface{ RemoveSnapshots() error }).RemoveSnapshots()
}
