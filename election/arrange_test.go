package election

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/switchover"
)

// slowWrite is a write with two flushes of 600 ms.
const slowWrite = 1200 * time.Millisecond

// formVoters returns n hosts that all vote, and have no more to write.
func formVoters(t *testing.T, n int) []*host {
	t.Helper()
	_, hosts := form(t, n, defaultDetect)
	await(t, "all hosts vote", func() bool {
		return !slices.ContainsFunc(hosts, func(h *host) bool { return !hosts[0].node.group.IsVoter(h.node.group.Self) })
	})
	time.Sleep(3 * time.Second)
	return hosts
}

// unheldDuring returns for how long no gate was open while run ran. It fails if two were.
func unheldDuring(t *testing.T, hosts []*host, run func()) (unheld time.Duration) {
	t.Helper()
	const step = 5 * time.Millisecond
	done := make(chan struct{})
	go func() {
		defer close(done)
		run()
	}()
	for {
		select {
		case <-done:
			return unheld
		case <-time.After(step):
		}
		atMostOneOpenGate(t, hosts)
		if !slices.ContainsFunc(hosts, func(h *host) bool { return h.gate.open(testNow()) }) {
			unheld += step
		}
	}
}

// transfer asks for a switchover, and then gives the members the time for the writes that follow it.
func transfer(t *testing.T, from *host, target string) {
	t.Helper()
	if _, err := from.node.Mover.Move(t.Context(), switchover.Move{Target: target}); err != nil {
		t.Error(err)
	}
	time.Sleep(6 * slowWrite)
}

func mustBeBrief(t *testing.T, unheld time.Duration) {
	t.Helper()
	if unheld > 20*time.Millisecond {
		t.Errorf("no gate was open for %s", unheld)
	}
}

func TestSwitchoverWaitsForNoWrite(t *testing.T) {
	t.Parallel()
	tests := []struct {
		hosts int
		slow  []int
	}{{2, []int{0, 1}}, {2, []int{1}}, {3, []int{0}}, {3, []int{1}}, {3, []int{0, 1, 2}}, {5, []int{0, 1, 2, 3, 4}}}
	for _, c := range tests {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				hosts := formVoters(t, c.hosts)
				for _, i := range c.slow {
					hosts[i].drive.slow(slowWrite)
				}
				mustBeBrief(t, unheldDuring(t, hosts, func() {
					write(hosts[0]) // a slow successor lacks this entry at first
					transfer(t, hosts[0], "vm2")
					transfer(t, hosts[1], "vm1")
				}))
				haltAll(t, hosts)
			})
		})
	}
}

func TestReportsWaitForTheEndOfASwitchover(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		for _, h := range hosts {
			h.drive.slow(slowWrite)
		}
		mover := hosts[0].node.Mover
		to := mustArrange(t, hosts[0], "vm2")
		hosts[2].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		time.Sleep(slowWrite / 2) // the service stops
		mustBeBrief(t, unheldDuring(t, hosts, func() {
			if err := mover.HandOver(t.Context(), to, 0); err != nil {
				t.Error(err)
			}
			time.Sleep(slowWrite)
		}))
		await(t, "the next leader has the report", func() bool {
			m, _ := hosts[1].node.group.Machine.State().Member(string(hosts[2].node.group.Self))
			return m.Reason == "its check fails"
		})
		haltAll(t, hosts)
	})
}

// arrange prepares a switchover to vm2, which target may name.
func arrange(ctx context.Context, from *host, target string, meanwhile func()) (cluster.Member, error) {
	to, err := from.node.Mover.Successor(ctx, "vm2", lease.Ready)
	if err != nil {
		return to, err
	}
	meanwhile()
	return from.node.Mover.Arrange(ctx, to, switchover.Move{Target: target})
}

func mustArrange(t *testing.T, from *host, target string) cluster.Member {
	t.Helper()
	to, err := arrange(t.Context(), from, target, func() {})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestSuccessorThatCannotWriteIsPassedOver(t *testing.T) {
	t.Parallel()
	faults := map[string]func(*drive){
		"a stall":            func(d *drive) { d.hang("any") },
		"a stall of the log": func(d *drive) { d.hang("log") },
		"a full disk":        func(d *drive) { d.fail(noRoom) },
	}
	for name, fault := range faults {
		for _, target := range []string{"", "vm2"} {
			t.Run(name+" "+target, func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					hosts := formVoters(t, 3)
					mustBeBrief(t, unheldDuring(t, hosts, func() {
						to, err := arrange(t.Context(), hosts[0], target, func() { fault(hosts[1].drive) })
						if isRight := (target == "" && err == nil && to.Name == "vm3") || (target != "" && err != nil); !isRight {
							t.Errorf("the successor is %s: %v", to.Name, err)
						}
					}))
					hosts[1].drive.fail(nil)
					hosts[1].drive.repair()
					haltAll(t, hosts)
				})
			})
		}
	}
}

func TestUnhealthyHolderWaitsBrieflyForAStalledSuccessor(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		began := time.Now()
		to, err := arrange(t.Context(), hosts[0], "", func() { hosts[1].drive.hang("any") })
		if took := time.Since(began); err != nil || to.Name != "vm3" || took > 200*time.Millisecond {
			t.Errorf("the successor is %s after %s: %v", to.Name, took, err)
		}
		hosts[1].drive.repair()
		haltAll(t, hosts)
	})
}

func TestSuccessorWhoseDiskStallsWhileTheServiceStopsTakesOver(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		to := mustArrange(t, hosts[0], "vm2")
		hosts[1].drive.hang("any")
		mustBeBrief(t, unheldDuring(t, hosts, func() {
			if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
		}))
		hosts[1].drive.repair()
		haltAll(t, hosts)
	})
}

func TestStandbyThatCannotWriteSupportsALaterHolder(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		hosts[2].drive.hang("any")
		transfer(t, hosts[0], "vm2")
		haltAll(t, hosts[:1])
		mustKeepLease(t, hosts[1], 30*time.Second)
		if s := hosts[2].node.Ask(t.Context()); s.Leader.Name != "vm2" || s.Holding == nil || !s.Holding.Held {
			t.Errorf("its status has the leader %q, and %+v", s.Leader.Name, s.Holding)
		}
		hosts[2].drive.repair()
		haltAll(t, hosts[1:])
	})
}

func TestReservationEndsWithItsMemberOrAfterAWhile(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		term := hosts[0].node.Lease().Term
		mustArrange(t, hosts[0], "vm2")
		time.Sleep(time.Second)
		haltAll(t, hosts[2:])
		hosts[2].start()
		mustKeepLease(t, hosts[0], 40*time.Second)
		for _, h := range hosts {
			if stored, err := h.node.store.GetUint64([]byte(group.KeyTerm)); stored != term {
				t.Errorf("%s has stored term %d in term %d: %v", h.cfg.Name, stored, term, err)
			}
		}
		haltAll(t, hosts)
	})
}

func TestMemberThatCrashedDuringAReservationCostsNoLease(t *testing.T) {
	t.Parallel()
	for _, latency := range []time.Duration{0, slowWrite} {
		t.Run(fmt.Sprint(latency), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				hosts := formVoters(t, 3)
				term := hosts[0].node.Lease().Term
				haltAll(t, hosts[2:])
				disk := hosts[2].disk()
				if err := errors.Join(disk.SetUint64([]byte(group.KeyTerm), term+2), disk.Close()); err != nil {
					t.Fatal(err)
				}
				for _, h := range hosts {
					h.drive.slow(latency)
				}
				hosts[2].start()
				if unheld := unheldDuring(t, hosts, func() { time.Sleep(30 * time.Second) }); unheld > 0 {
					t.Errorf("no gate was open for %s", unheld)
				}
				if l := hosts[0].node.Lease(); l.RaisedFrom != term || hosts[2].node.group.Leader() != hosts[0].node.group.Self {
					t.Errorf("the lease is %+v, and the member follows %q", l, hosts[2].node.group.Leader())
				}
				haltAll(t, hosts)
			})
		})
	}
}

func TestRestartIsRefusedIfNoElectionCouldFinish(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		hosts[2].drive.hang("any")
		if err := hosts[0].node.PrepareRestart(t.Context(), true); err != nil {
			t.Errorf("two members can write: %v", err)
		}
		time.Sleep(time.Minute)
		hosts[1].drive.hang("any")
		if err := hosts[0].node.PrepareRestart(t.Context(), true); !errors.Is(err, switchover.ErrNoElection) {
			t.Errorf("only the holder can write: %v", err)
		}
		hosts[1].drive.repair()
		hosts[2].drive.repair()
		haltAll(t, hosts)
	})
}

func TestRestartIntoAnEarlierReleaseLeavesNoReservation(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		n := hosts[0].node
		err := n.PrepareRestart(t.Context(), false)
		if stored, _ := n.store.GetUint64([]byte(group.KeyTerm)); err != nil || stored != n.Lease().Term {
			t.Errorf("term %d is stored in term %d: %v", stored, n.Lease().Term, err)
		}
		haltAll(t, hosts)
	})
}

func TestDefaultPairKeepsItsHolderIfOnlyAnOperatorCouldReplaceIt(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, holder, standby := formPair(t, pair.Confirm)
		hosts := []*host{holder, standby}
		_, err := arrange(t.Context(), hosts[0], "vm2", func() { hosts[0].drive.hang("any") })
		if !errors.Is(err, switchover.ErrNoElection) {
			t.Errorf("the holder would give the VIP up: %v", err)
		}
		hosts[0].drive.repair()
		haltAll(t, hosts)
	})
}

func TestHolderThatCannotWriteHandsOverWithoutItsDisk(t *testing.T) {
	t.Parallel()
	faults := map[string]func(*drive){
		"a stall":    func(d *drive) { d.hang("any") },
		"a full log": func(d *drive) { d.logFull.Store(true) },
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				hosts := formVoters(t, 3)
				fault(hosts[0].drive)
				mustBeBrief(t, unheldDuring(t, hosts, func() { transfer(t, hosts[0], "vm3") }))
				if !hosts[2].node.Lease().Held {
					t.Error("vm3 does not hold")
				}
				hosts[0].drive.repair()
				hosts[0].drive.logFull.Store(false)
				haltAll(t, hosts)
			})
		})
	}
}

func TestHolderThatCannotWriteStaysIfAStandbyCannotEither(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		hosts := formVoters(t, 3)
		_, err := arrange(t.Context(), hosts[0], "", func() {
			hosts[0].drive.logFull.Store(true)
			hosts[2].drive.fail(noRoom)
		})
		if !errors.Is(err, switchover.ErrNoElection) {
			t.Errorf("the holder would give the VIP up: %v", err)
		}
		hosts[0].drive.logFull.Store(false)
		hosts[2].drive.fail(nil)
		haltAll(t, hosts)
	})
}

func TestPairsHolderIsElectedWithoutItsPeerOnlyIfItKeepsTheVote(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, holder, standby := formPair(t, pair.Confirm)
		hosts := []*host{holder, standby}
		hosts[1].drive.fail(noRoom)
		n := hosts[0].node
		for _, keepsVote := range []bool{true, false} {
			if err := n.Mover.ArrangeOwn(t.Context(), n.Lease().Term+1, keepsVote); (err == nil) != keepsVote {
				t.Errorf("it keeps the vote: %v; the result is %v", keepsVote, err)
			}
		}
		hosts[1].drive.fail(nil)
		haltAll(t, hosts)
	})
}
