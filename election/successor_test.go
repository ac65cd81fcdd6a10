package election

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// The quickest standby completes an entry's majority, so all others lag for a moment after each write.
func TestUnhealthyHolderWaitsBrieflyForTheBestMemberToCatchUp(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for name, test := range map[string]struct {
		detect, latency time.Duration // of the best member's disk
		want            string
	}{
		"slower disk":                 {defaultDetect, 50 * time.Millisecond, "vm2"},
		"very slow disk":              {defaultDetect, 400 * time.Millisecond, "vm3"},
		"very slow disk, long detect": {8 * time.Second, 2 * time.Second, "vm3"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				_, hosts := form(t, 3, test.detect)
				settle(t, hosts, 200, 150, 100)
				time.Sleep(test.detect)
				hosts[1].drive.slow(test.latency)
				write(hosts[0])
				to, err := hosts[0].node.Mover.Successor(t.Context(), "", lease.Ready)
				if err != nil {
					t.Fatal(err)
				}
				if to, err = hosts[0].node.Mover.Arrange(t.Context(), to, switchover.Move{}); err != nil || to.Name != test.want {
					t.Errorf("got %q, %v; want %s", to.Name, err, test.want)
				}
				hosts[1].drive.slow(0)
				time.Sleep(test.latency)
				haltAll(t, hosts)
			})
		})
	}
}

// A member in quarantine would refuse the take-over call after the holder has let go. Raft sends it the entries that it
// has missed only after a back-off, which grows with its absence.
func TestSuccessorWaitsForAMemberThatHasJustStarted(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, test := range []struct {
		detect, absence time.Duration
		target          string
	}{
		{defaultDetect, defaultDetect, "vm3"},
		{defaultDetect, 21 * time.Second, "vm3"},
		{defaultDetect, 21 * time.Second, ""},
		{5 * time.Second, 5 * time.Second, "vm3"},
		{5 * time.Second, 5 * time.Second, ""},
		{time.Minute, time.Second, "vm3"},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				hosts := restartThird(t, test.detect, test.absence)
				started := time.Now()
				await(t, "it follows", func() bool { return hosts[0].node.group.Reachable(hosts[2].node.group.Self) })
				to, err := hosts[0].node.Mover.Successor(t.Context(), test.target, lease.Ready)
				if err != nil {
					t.Fatal(err)
				}
				if took := time.Since(started); took < test.detect {
					t.Errorf("it was found ready %s after its start", took)
				}
				if err := hosts[0].node.Mover.HandOver(t.Context(), to, 0); err != nil {
					t.Error(err)
				}
				await(t, "it holds", func() bool { return hosts[2].node.Lease().Held })
				haltAll(t, hosts)
			})
		})
	}
}

// The agent runs one search at a time, so this wait would keep the VIP on a holder whose service has failed.
func TestSuccessorStopsWaitingWhenTheHolderBecomesUnhealthy(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const failure = 10 * time.Second
		hosts := restartThird(t, time.Minute, time.Second)
		started := time.Now()
		time.AfterFunc(failure, func() {
			hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "its check fails"})
		})
		_, err := hosts[0].node.Mover.Successor(t.Context(), "vm3", lease.Ready)
		if took := time.Since(started); err == nil || took < failure || took > failure+switchover.SuccessorTimeout {
			t.Errorf("got %v after %s, want a refusal after %s", err, took, failure)
		}
		haltAll(t, hosts)
	})
}

func TestSuccessorWaitsOutAStallOfANamedMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		const detect = 5 * time.Second
		w, hosts := form(t, 3, detect)
		time.Sleep(2 * detect)
		w.mu.Lock()
		w.stallEnds = time.Now().Add(3 * switchover.SuccessorTimeout)
		w.mu.Unlock()
		if _, err := hosts[0].node.Mover.Successor(t.Context(), "vm3", lease.Ready); err != nil {
			t.Error(err)
		}
		haltAll(t, hosts)
	})
}

func TestSuccessorDoesNotWaitForAMemberThatIsDown(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, time.Minute)
		time.Sleep(time.Minute)
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		for _, lags := range []bool{false, true} {
			if lags {
				write(hosts[0])
			}
			began := time.Now()
			_, err := hosts[0].node.Mover.Successor(t.Context(), "vm3", lease.Ready)
			if took := time.Since(began); err == nil || took > 2*switchover.SuccessorTimeout {
				t.Errorf("with a lagging log: %t: got %v after %s, want a prompt refusal", lags, err, took)
			}
		}
		haltAll(t, hosts[:2])
	})
}

// restartThird returns three hosts, of which only the third could take over. It has just started, and lacks an entry.
func restartThird(t *testing.T, detect, absence time.Duration) []*host {
	t.Helper()
	_, hosts := form(t, 3, detect)
	if err := hosts[2].halt(); err != nil {
		t.Fatal(err)
	}
	hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unable, Reason: "the gate is not armed"})
	time.Sleep(absence)
	hosts[2].start()
	return hosts
}
