package election

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/fitness"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/test/tier"
)

// setBack restarts a host with one step in its identity and none in its log, as in a snapshot without steps.
func (h *host) setBack(step cluster.Timing) {
	h.t.Helper()
	st := h.node.group.Machine.State()
	st.Timing = cluster.Timing{}
	body, err := json.Marshal(st)
	if err == nil {
		err = h.node.group.Machine.Restore(io.NopCloser(bytes.NewReader(body)))
	}
	if err == nil {
		err = h.node.group.Raft.Snapshot().Error()
	}
	if err == nil {
		err = h.halt()
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.rewrite(func(id *datadir.Identity) {
		if id.Timing, id.Detect = step, step.Detect; step.Number == 0 {
			id.Timing = cluster.Timing{}
		}
	})
	h.cfg.Detect = step.Detect
	h.start()
}

func setDetect(t *testing.T, h *host, detect time.Duration, all []*host) {
	t.Helper()
	if err := h.node.SetDetect(t.Context(), detect); err != nil {
		t.Fatal(err)
	}
	for _, h := range all {
		awaitDetect(t, detect, h.node)
	}
	time.Sleep(3 * detect)
}

func moveLease(t *testing.T, hosts []*host, to *host) {
	t.Helper()
	await(t, to.cfg.Name+" holds", func() bool {
		_, _ = hosts[0].node.Mover.Move(t.Context(), switchover.Move{Target: to.cfg.Name, Cause: cluster.ByOperator})
		time.Sleep(time.Second)
		return to.node.Lease().Held
	})
}

func TestDetectChangesOnAllHostsAfterOneHasLostSteps(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for name, step := range map[string]cluster.Timing{
		"all steps":            {Detect: time.Second},
		"the last step":        {Number: 1, Detect: defaultDetect, Next: time.Second},
		"agreement on a value": {Number: 1 << 20, Detect: 2 * time.Second},
	} {
		for _, leads := range []bool{true, false} {
			for _, to := range []time.Duration{4 * time.Second, time.Second, defaultDetect} {
				bubble(t, func(t *testing.T) {
					t.Logf("vm3 has lost %s, and leads: %t; to %s", name, leads, to)
					_, hosts := form(t, 3, defaultDetect)
					defer haltAll(t, hosts)
					setDetect(t, hosts[0], time.Second, hosts)
					if hosts[2].setBack(step); leads {
						moveLease(t, hosts, hosts[2])
					}
					time.Sleep(3 * time.Second)
					setDetect(t, hosts[2], to, hosts)
				})
			}
		}
	}
}

func TestAHostWithAnOldDetectCannotJoinThroughALeaderThatHasLostSteps(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		early := newHost(t, w, 4, defaultDetect)
		early.start()
		defer haltAll(t, append(hosts, early))
		if err := early.enrolOnly(hosts[0]); err != nil {
			t.Fatal(err)
		}
		setDetect(t, hosts[0], time.Second, hosts)
		hosts[2].setBack(cluster.Timing{Detect: time.Second})
		moveLease(t, hosts, hosts[2])
		if _, err := early.node.Joiner.Join(t.Context(), hosts[2].cfg.Address.String(), ""); err == nil {
			t.Error("a host with the old detect has joined")
		}
	})
}

func TestAHostWithAnOutdatedDetectKeepsTheLeadersPromises(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, after := range []time.Duration{0, 8 * time.Second} { // the quarantine, then the promises
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 3, defaultDetect)
			defer haltAll(t, hosts)
			setDetect(t, hosts[0], 5*time.Second, hosts)
			leader := hosts[0].cfg.Address.String()
			w.part(leader, hosts[1].cfg.Address.String(), true)
			time.Sleep(6 * time.Second)
			if hosts[2].setBack(cluster.Timing{Detect: defaultDetect}); after > 0 {
				time.Sleep(after)
			}
			w.isolate(leader, true)
			await(t, "another host holds", func() bool { return holder(hosts[1:]) != nil })
			if hosts[0].gate.open(testNow()) {
				t.Errorf("%s after the restart: two gates are open", after)
			}
		})
	}
}

// The holder's lease rests on vm3 alone. vm3 is restored, hears nobody, and is the only candidate.
func TestCandidateWithAnOutdatedDetectWaitsOutItsForgottenPromise(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		defer haltAll(t, hosts)
		setDetect(t, hosts[0], 5*time.Second, hosts)
		leader, voter := hosts[0].cfg.Address.String(), hosts[1].cfg.Address.String()
		w.part(leader, voter, true)
		time.Sleep(6 * time.Second)
		hosts[0].node.Reporter.SetCondition(fitness.Condition{Fitness: lease.Ready, Reason: "an entry that vm2 lacks, so that it cannot win"})
		time.Sleep(time.Second)
		w.isolate(leader, true)
		hosts[2].setBack(cluster.Timing{Detect: defaultDetect})
		await(t, "vm3 holds", func() bool { return hosts[2].node.Lease().Held })
		if hosts[0].gate.open(testNow()) {
			t.Error("two gates are open")
		}
	})
}

func TestCandidateWithAnOutdatedDetectLearnsTheBoundFromTheWitness(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		s := new(shared)
		prepare := func(h *host) { h.cfg.Store = s.open }
		w, hosts := form(t, 1, defaultDetect, prepare)
		second := newHost(t, w, 2, defaultDetect)
		prepare(second)
		second.start()
		hosts = append(hosts, second)
		defer haltAll(t, hosts)
		if _, err := second.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		if err := hosts[0].node.Membership.AddWitness(t.Context(), "memory://store"); err != nil {
			t.Fatal(err)
		}
		setDetect(t, hosts[0], 20*time.Second, hosts)
		w.isolate(hosts[0].cfg.Address.String(), true)
		second.setBack(cluster.Timing{Detect: defaultDetect})
		for range 1200 {
			if time.Sleep(100 * time.Millisecond); second.gate.open(testNow()) && hosts[0].gate.open(testNow()) {
				t.Fatal("two gates are open")
			}
		}
		if holder(hosts) == nil {
			t.Error("nobody holds")
		}
	})
}
