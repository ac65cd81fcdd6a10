package election

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

// mustKeepLease fails if a host is without its present lease at any moment of the next d.
func mustKeepLease(t *testing.T, h *host, d time.Duration) {
	t.Helper()
	term := h.node.Lease().Term
	for began := time.Now(); time.Since(began) < d; time.Sleep(10 * time.Millisecond) {
		if l := h.node.Lease(); !l.Held || l.Term != term {
			t.Errorf("%s has lost its lease after %s", h.cfg.Name, time.Since(began))
			return
		}
	}
}

func TestHolderKeepsItsLeaseWhileDisksStall(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]int{"of all hosts": 0, "of the standbys": 1} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, defaultDetect)
				for _, h := range hosts[first:] {
					h.drive.hang("any")
				}
				refused := make(chan error, 1)
				go func() { refused <- hosts[0].node.Mover.Intend("a test", cluster.ByOperator) }()
				mustKeepLease(t, hosts[0], 70*time.Second)
				if <-refused == nil {
					t.Error("a switchover may begin, although nobody could be elected")
				}
				// The holder's disk recovers last.
				hosts[1].drive.repair()
				hosts[2].drive.repair()
				mustKeepLease(t, hosts[0], 900*time.Millisecond)
				hosts[0].drive.repair()
				mustKeepLease(t, hosts[0], 15*time.Second)
				if err := hosts[0].node.Mover.Intend("a test", cluster.ByOperator); err != nil {
					t.Errorf("the log does not advance again: %v", err)
				}
				haltAll(t, hosts)
			})
		})
	}
}

func TestHolderIsReplacedWhenOnlyItsOwnDiskGoesOnStalling(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		for _, h := range hosts {
			h.drive.hang("any")
		}
		go write(hosts[0])
		mustKeepLease(t, hosts[0], 10*time.Second)
		hosts[1].drive.repair()
		hosts[2].drive.repair()
		awaitHolder(t, hosts, hosts[1:])
		hosts[0].drive.repair()
		haltAll(t, hosts)
	})
}

func TestHolderWhoseServiceHasFailedWaitsASecondForItsDisk(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		hosts[0].drive.hang("any")
		began := time.Now()
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "a check fails", Checks: []cluster.Check{{Name: "web"}}})
		awaitHolder(t, hosts, hosts[1:])
		if took, bound := time.Since(began), time.Second+2*defaultDetect; took > bound {
			t.Errorf("another host holds after %s, want %s at most", took, bound)
		}
		hosts[0].drive.repair()
		haltAll(t, hosts)
	})
}

func TestHolderKeepsItsLeaseOnSlowDisks(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, slow := range [][]int{{0}, {1, 2}, {0, 1, 2}} {
		for _, latency := range []time.Duration{450 * time.Millisecond, 3 * time.Second} {
			t.Run(fmt.Sprint(slow, latency), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					_, hosts := form(t, 3, defaultDetect)
					for _, i := range slow {
						hosts[i].drive.slow(latency)
					}
					go func() {
						for range 5 {
							write(hosts[0])
						}
					}()
					mustKeepLease(t, hosts[0], 30*time.Second)
					haltAll(t, hosts)
				})
			})
		}
	}
}

func TestFailoverOnSlowDisksTakesTwelveFlushesAtMost(t *testing.T) {
	t.Parallel()
	for _, flush := range []time.Duration{75 * time.Millisecond, 150 * time.Millisecond, 600 * time.Millisecond} {
		t.Run(flush.String(), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, defaultDetect)
				time.Sleep(3 * time.Second)
				hosts[1].drive.slow(2 * flush)
				hosts[2].drive.slow(2 * flush)
				began := time.Now()
				if err := hosts[0].halt(); err != nil {
					t.Fatal(err)
				}
				next := awaitHolder(t, hosts[1:], hosts[1:])
				if took, bound := time.Since(began), defaultDetect+12*flush; took > bound {
					t.Errorf("the failover took %s, want %s at most", took, bound)
				}
				mustKeepLease(t, next, 15*time.Second)
				haltAll(t, hosts[1:])
			})
		})
	}
}

// With a long detect, a write may take longer than closeTimeout and not count as hung.
func TestStopWaitsForAWriteThatIsNotYetHung(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const detect = 20 * time.Second
		_, hosts := form(t, 3, detect)
		hosts[0].drive.hang("any")
		go write(hosts[0])
		time.AfterFunc(detect-time.Second, hosts[0].drive.repair)
		time.Sleep(time.Second)
		if err := hosts[0].halt(); err != nil {
			t.Error(err)
		}
		haltAll(t, hosts[1:])
	})
}

// Raft chooses at random between an expired timeout and the vote that is waiting, so each round could be lost.
func TestTheOnlyVoterRepeatsItsElectionAtMostOnceOnASlowDisk(t *testing.T) {
	t.Parallel()
	for range 25 {
		bubble(t, func(t *testing.T) {
			h := newHost(t, newNetwork(), 1, defaultDetect)
			h.start()
			h.drive.slow(3 * defaultDetect)
			if _, err := h.node.Joiner.Init(t.Context()); err != nil {
				t.Error(err)
			}
			const first = 2 // term 1 is that of the bootstrap
			if term := h.node.group.Raft.CurrentTerm(); term > first+1 {
				t.Errorf("it has needed %d elections", term-first+1)
			}
			h.drive.slow(0)
			haltAll(t, []*host{h})
		})
	}
}
