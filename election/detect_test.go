package election

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pki"
	"github.com/vipd/vipd/election/timing"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/test/tier"
)

// watchHolder fails the test if the group's holder has no lease at any millisecond until the returned function is called.
func watchHolder(t *testing.T, n *Node) (end func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done, term := make(chan struct{}), n.Lease().Term
	go func() {
		defer close(done)
		for wait.Sleep(ctx, time.Millisecond) {
			if l := n.Lease(); !l.Held || l.Term != term {
				t.Errorf("the lease of group %q has ended at detect %s", n.group.Info.Name, n.Detect())
				return
			}
		}
	}()
	return func() { cancel(); <-done }
}

func awaitDetect(t *testing.T, want time.Duration, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		await(t, fmt.Sprintf("%s uses %s in %q", n.group.Name, want, n.group.Info.Name), func() bool {
			return n.Detect() == want && n.group.Protocol.Bound() == want && n.group.Raft.ReloadableConfig().HeartbeatTimeout == want*95/100
		})
	}
}

func TestDetectChangesInAllGroupsWithoutEndingALease(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := formGroups(t, 3, "web")
		for _, h := range hosts {
			defer h.stopAll()
		}
		defer watchHolder(t, hosts[0].node)()
		defer watchHolder(t, awaitHolderOf(t, "web", hosts).in("web"))()
		for _, detect := range []time.Duration{3 * time.Second, 50 * time.Millisecond, defaultDetect} {
			if err := hosts[2].node.SetDetect(t.Context(), detect); err != nil {
				t.Fatal(err)
			}
			for _, h := range hosts {
				awaitDetect(t, detect, h.node, h.in("web"))
			}
			time.Sleep(4 * detect)
		}
	})
}

func TestDetectChangesWithAWitness(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, _, hosts := formWitnessed(t)
		defer hosts[1].stopAll()
		end := watchHolder(t, hosts[0].node)
		began := time.Now()
		if err := hosts[1].node.SetDetect(t.Context(), 6*time.Second); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < 12*time.Second {
			t.Errorf("the change took %s, less than a promise of the witness", took)
		}
		end()
		hosts[0].crash()
		await(t, "the other host takes over", func() bool { return hosts[1].node.Lease().Held })
	})
}

func TestAFailoverTakesTheNewDetect(t *testing.T) {
	t.Parallel()
	for _, detect := range []time.Duration{100 * time.Millisecond, 2 * time.Second} {
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 3, defaultDetect)
			defer haltAll(t, hosts)
			if err := hosts[0].node.SetDetect(t.Context(), detect); err != nil {
				t.Fatal(err)
			}
			awaitDetect(t, detect, hosts[1].node, hosts[2].node)
			time.Sleep(2 * time.Second)
			cut := time.Now()
			w.isolate(hosts[0].cfg.Address.String(), true)
			await(t, "another host holds", func() bool { return holder(hosts[1:]) != nil })
			if took := time.Since(cut); took < detect*8/10 || took > detect*13/10 || hosts[0].gate.open(testNow()) {
				t.Errorf("detect %s: the failover took %s of virtual time; old gate open: %t", detect, took, hosts[0].gate.open(testNow()))
			}
		})
	}
}

// stall begins a change that cannot complete, because the third host is cut off once the change is in the log.
func stall(t *testing.T, w *network, hosts []*host, to time.Duration) {
	t.Helper()
	if err := timing.SetDetectCall.CallLeader(t.Context(), hosts[0].node.peers, to); err != nil {
		t.Fatal(err)
	}
	w.isolate(hosts[2].cfg.Address.String(), true)
	time.Sleep(30 * time.Second)
}

func TestARestartDuringAChangeKeepsTheLongerBound(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	for _, to := range []time.Duration{100 * time.Millisecond, 2 * time.Second} {
		bubble(t, func(t *testing.T) {
			w, hosts := form(t, 3, defaultDetect)
			defer haltAll(t, hosts)
			stall(t, w, hosts, to)
			for _, h := range hosts[:2] {
				if err := h.halt(); err != nil {
					t.Fatal(err)
				}
				h.start()
				if n := h.node; n.Detect() != min(defaultDetect, to) || n.group.Protocol.Bound() != max(defaultDetect, to) || n.identity.Get().Detect != 0 {
					t.Errorf("to %s: %s starts with detect %s and bound %s; its identity has %s", to,
						n.group.Name, n.Detect(), n.group.Protocol.Bound(), n.identity.Get().Detect)
				}
				if warnings := strings.Join(h.node.Status().Trouble, "\n"); !strings.Contains(warnings, "detect is being changed") {
					t.Errorf("warnings: %q", warnings)
				}
			}
			w.isolate(hosts[2].cfg.Address.String(), false)
			awaitDetect(t, to, hosts[0].node, hosts[1].node, hosts[2].node)

			if err := hosts[2].halt(); err != nil {
				t.Fatal(err)
			}
			hosts[2].start() // the file has the old value
			if got := hosts[2].node.Detect(); got != to {
				t.Errorf("detect after a restart: %s, want %s", got, to)
			}
		})
	}
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", what, err, want)
	}
}

func TestAStalledChangeCanOnlyBeCancelled(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		defer haltAll(t, hosts)
		stall(t, w, hosts, 100*time.Millisecond)
		n := hosts[1].node
		wantError(t, "a third value", n.SetDetect(t.Context(), time.Second), "being changed to 100ms")
		if err := n.SetDetect(t.Context(), defaultDetect); err != nil {
			t.Fatal(err)
		}
		awaitDetect(t, defaultDetect, hosts[0].node, n)
		wantError(t, "a change without the third host", n.SetDetect(t.Context(), time.Second), "vm3 does not answer")
		wantError(t, "too short", n.SetDetect(t.Context(), time.Millisecond), "cannot be 1ms")
	})
}

func TestAChangeOfDetectCompletesWhenALostHostIsRemoved(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		defer haltAll(t, hosts)
		stall(t, w, hosts, time.Second)
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm3"); err != nil {
			t.Fatal(err)
		}
		awaitDetect(t, time.Second, hosts[0].node, hosts[1].node)
	})
}

func TestOnlyAHostWithThePresentDetectJoins(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		early, late := newHost(t, w, 4, defaultDetect), newHost(t, w, 5, time.Second)
		early.start()
		late.start()
		defer haltAll(t, append(hosts, early, late))
		leader := hosts[0].cfg.Address.String()
		if err := early.enrolOnly(hosts[0]); err != nil {
			t.Fatal(err)
		}
		for _, detect := range []time.Duration{4 * time.Second, time.Second} {
			if err := hosts[0].node.SetDetect(t.Context(), detect); err != nil {
				t.Fatal(err)
			}
		}
		_, err := early.node.Joiner.Join(t.Context(), leader, "")
		wantError(t, "a host with a certificate from before", err, "detect has changed")
		if err := early.node.Joiner.Leave(t.Context(), func(context.Context) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if err := early.halt(); !errors.Is(err, ErrLeft) {
			t.Fatal(err)
		}
		early.cfg.Detect = time.Second
		early.start()
		if _, err := early.join(hosts[0]); err != nil {
			t.Errorf("after following the hint: %v", err)
		}
		if _, err := late.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		await(t, "the new host has the last step", func() bool {
			if got := late.node.Detect(); got != time.Second {
				t.Fatalf("the new host has applied an outdated step: detect %s", got)
			}
			return private[atomic.Pointer[cluster.Timing]](late.node.host.timing, "applied").Load().Number == hosts[0].node.Timing().Number
		})
	})
}

// enrolOnly gets h a certificate, without joining.
func (h *host) enrolOnly(peer *host) error {
	token, err := trust.ParseToken(peer.token())
	if err != nil {
		return err
	}
	as := h.node.peers.As(trust.Join, trust.Keys{Root: token.Authority})
	return h.node.host.joiner.Enrol(h.t.Context(), as, peer.cfg.Address.String(), pki.EnrolRequest{TokenID: token.ID, Secret: []byte(token.Secret)})
}

func TestARecoveryKeepsTheChangedDetect(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect)
		h := hosts[0]
		if err := h.node.SetDetect(t.Context(), time.Second); err != nil {
			t.Fatal(err)
		}
		before := h.node.Timing()
		haltAll(t, hosts)
		if _, err := h.recover("vm2"); err != nil {
			t.Fatal(err)
		}
		h.start()
		defer haltAll(t, hosts[:1])
		await(t, "it holds", func() bool { return h.node.Lease().Held })
		if got := h.node.Timing(); got != (cluster.Timing{Number: before.Number + 1, Detect: time.Second}) || h.node.Detect() != time.Second {
			t.Errorf("timing %+v, detect %s", got, h.node.Detect())
		}
	})
}
