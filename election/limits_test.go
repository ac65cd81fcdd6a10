package election

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/claims"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
)

func TestWhatAMemberSaysReachesTheNextLeaderWhenTheOneThatWasToldIsLost(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		hosts[0].drive.hang("any")
		// The report of vm2 waits for the disk of the leader.
		hosts[1].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Unwell, Reason: "A"})
		time.Sleep(100 * time.Millisecond)
		w.isolate(hosts[0].cfg.Address.String(), true)
		// vm2 may win, since vm3 has not heard its report. It would hold nothing until an agent hands over.
		await(t, "another host leads", func() bool {
			atMostOneOpenGate(t, hosts)
			return hosts[1].node.Leading() || hosts[2].node.Leading()
		})
		began := time.Now()
		await(t, "the next leader has heard of it", func() bool {
			_, m, _ := hosts[2].node.group.Find("vm2")
			return m.Reason == "A"
		})
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it took %s", took)
		}
		hosts[0].drive.repair()
		w.isolate(hosts[0].cfg.Address.String(), false)
		haltAll(t, hosts)
	})
}

// A call that its caller repeats ends soon, unless the leader is in contact and so is only slow.
func TestACallToAMemberEndsWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		leader := hosts[0].cfg.Address.String()
		for _, retry := range []time.Duration{group.CommitTimeout, 2 * time.Second} {
			for r, want := range map[rpc.Route]time.Duration{
				rpc.Route(fitness.ReportCall): retry,
				rpc.Route(claims.ClaimCall):   retry,
				rpc.Route(rpc.LeadCall):       rpc.CallTimeout,
			} {
				ctx, cancel := hosts[1].node.peers.AsMember().CallContext(t.Context(), leader, r)
				began := time.Now()
				<-ctx.Done()
				if took := time.Since(began); took != want {
					t.Errorf("%s ends after %s, want %s", r.Path, took, want)
				}
				cancel()
			}
			w.isolate(leader, true)
		}
		haltAll(t, hosts)
	})
}
