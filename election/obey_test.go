package election

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/tier"
)

// The tests of this file do what hints say. test/rules has the list of all hints, with the test
// that obeys each hint.

// wants fails unless err and its hint have all of these texts.
func wants(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(hint.Text(err), text) {
			t.Errorf("got %s, want %q", hint.Text(err), text)
		}
	}
}

// leaves makes a host forget its cluster, as `vipd leave` does, and start again.
func (h *host) leaves() {
	h.t.Helper()
	if err := h.node.Joiner.Leave(h.t.Context(), holdsNothing); err != nil {
		h.t.Fatal(err)
	}
	<-h.done
	if err := h.node.Close(); err != nil {
		h.t.Fatal(err)
	}
	h.start()
}

// one expects that all hosts are in one cluster, with one holder and without a warning.
func one(t *testing.T, hosts []*host) {
	t.Helper()
	formed(t, hosts)
	await(t, "one holds, and nobody warns", func() bool {
		open, warnings := 0, ""
		for _, h := range hosts {
			warnings += h.troubles()
			if h.gate.open(testNow()) {
				open++
			}
		}
		return open == 1 && warnings == ""
	})
}

func TestTwoClustersBecomeOne(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		other := newHost(t, w, 3, defaultDetect)
		other.start()
		if _, err := other.node.Joiner.Init(t.Context()); err != nil {
			t.Fatal(err)
		}
		_, err := other.join(hosts[0])
		wants(t, err, "this host belongs to cluster", "stop vipd, empty the data directory, start vipd and join")
		other.wipe()
		other.start()
		if _, err := other.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		one(t, append(hosts, other))
		haltAll(t, append(hosts, other))
	})
}

// A clock that is wrong is no reason to destroy anything.
func TestTransientErrorsAdviseNoWipe(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		w.isolate(hosts[1].cfg.Address.String(), true)
		_, err := hosts[0].node.Joiner.Join(t.Context(), "10.11.12.5", "")
		if err == nil || strings.Contains(hint.Text(err), "data directory") {
			t.Errorf("got %s", hint.Text(err))
		}
		w.isolate(hosts[1].cfg.Address.String(), false)
		one(t, hosts)
		haltAll(t, hosts)
	})
}

func TestAMajorityThatHasLostItsDataIsReplaced(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		left, history := hosts[0], hosts[0].node.Status().History
		for _, h := range hosts[1:] {
			h.wipe()
			h.start()
		}
		await(t, "the one that is left says what to do", func() bool {
			return strings.Count(left.troubles(), "if a majority has lost its data, see `vipd recover --help`") == 2
		})
		if err := left.halt(); err != nil {
			t.Fatal(err)
		}
		_, err := left.recover("vm2")
		wants(t, err, "vm3 is a member too", "name it as well")
		_, err = left.recover("vm2", "vm3")
		wants(t, err, "vm2 answers", "stop vipd there, empty its data directory, and let it join after the recovery")
		for _, h := range hosts[1:] {
			h.wipe()
		}
		if _, err := left.recover("vm2", "vm3"); err != nil {
			t.Fatal(err)
		}
		left.start()
		await(t, "it holds", func() bool { return left.node.Lease().Held })
		for _, h := range hosts[1:] {
			h.start()
			if _, err := h.join(left); err != nil {
				t.Fatal(err)
			}
		}
		one(t, hosts)
		if now := left.node.Status().History; len(now) <= len(history) || now[0] != history[0] {
			t.Errorf("the history was %v and is %v", history, now)
		}
		haltAll(t, hosts)
	})
}

// The member reads that a removed member may leave. This member was not removed.
func TestAMemberThatCannotLeaveForgetsNothing(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		last, id := hosts[2], hosts[2].node.identity.Get().Cluster
		haltAll(t, hosts[:2])
		time.Sleep(time.Minute)
		wants(t, last.node.Joiner.Leave(t.Context(), holdsNothing), "cannot reach")
		for _, h := range hosts[:2] {
			h.start()
		}
		if now := formed(t, hosts); now != id {
			t.Errorf("the cluster was %s and is %s", id, now)
		}
		one(t, hosts)
		haltAll(t, hosts)
	})
}

func TestAFounderWhoseSecondHostWaitsIsNotTheLastMember(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 2, defaultDetect, func(h *host) { h.cfg.Pair = false })
		if err := hosts[0].node.Joiner.Leave(t.Context(), holdsNothing); err == nil || strings.Contains(hint.Text(err), "data directory") {
			t.Errorf("got %s", hint.Text(err))
		}
		if err := hosts[1].node.Joiner.Leave(t.Context(), holdsNothing); err != nil {
			t.Fatal(err)
		}
		<-hosts[1].done
		wants(t, hosts[0].node.Joiner.Leave(t.Context(), holdsNothing), "this host is the last member", "stop vipd and empty the data directory")
		if err := hosts[1].node.Close(); err != nil {
			t.Error(err)
		}
		hosts[0].wipe()
		hosts[0].start()
		time.Sleep(time.Minute)
		if hosts[0].gate.open(testNow()) {
			t.Error("it holds though it gave its cluster up")
		}
		haltAll(t, hosts[:1])
	})
}

// refuses starts a host that is expected to refuse.
func (h *host) refuses() error {
	h.t.Helper()
	h.cfg.Listener, h.cfg.Disk = h.net.listen(h.cfg.Address.String()), h.disk()
	node, err := Open(h.cfg)
	if err == nil {
		h.t.Error("it starts")
		err = node.Close()
	}
	return err
}

func TestCloneJoinsAsANewMemberBesideItsOriginal(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 3, defaultDetect)
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		clone := newHost(t, w, 4, defaultDetect)
		clone.cfg.Machine = "another"
		if err := os.CopyFS(clone.dir, os.DirFS(hosts[2].dir)); err != nil {
			t.Fatal(err)
		}
		hosts[2].start()
		wants(t, clone.refuses(), "this host is a clone",
			"stop vipd, empty the data directory, start vipd, and run the join command that `vipd token create` prints on a member")
		clone.dir = t.TempDir()
		clone.start()
		if _, err := clone.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		one(t, append(hosts, clone))
		haltAll(t, append(hosts, clone))
	})
}

func TestHostsThatAreAllOnOtherMachinesFormANewCluster(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		haltAll(t, hosts)
		for _, h := range hosts {
			h.cfg.Machine = "another"
			wants(t, h.refuses(), "if all hosts say this, start with `vipd init` on one of them")
		}
		for i, h := range hosts {
			h.dir = t.TempDir()
			h.start()
			if i == 0 {
				if _, err := h.node.Joiner.Init(t.Context()); err != nil {
					t.Fatal(err)
				}
			} else if _, err := h.join(hosts[0]); err != nil {
				t.Fatal(err)
			}
		}
		one(t, hosts)
		haltAll(t, hosts)
	})
}

func TestAMemberMovesToAnotherAddress(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		moved, before := hosts[3], hosts[3].cfg
		if err := moved.halt(); err != nil {
			t.Fatal(err)
		}
		at := newHost(t, moved.net, 9, defaultDetect).cfg
		moved.cfg.Address, moved.cfg.Dial = at.Address, at.Dial
		wants(t, moved.refuses(), "restore the old value, run `vipd leave`, and then change it and join again")
		moved.cfg = before
		moved.start()
		await(t, "it knows the leader", func() bool { return moved.node.Status().Leader.ID != "" })
		moved.leaves()
		if err := moved.halt(); err != nil {
			t.Fatal(err)
		}
		moved.cfg.Address, moved.cfg.Dial = at.Address, at.Dial
		moved.start()
		if _, err := moved.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		one(t, hosts)
		haltAll(t, hosts)
	})
}

func TestAMemberWhoseAddressIsGoneJoinsAgain(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		moved := hosts[3]
		if err := moved.halt(); err != nil {
			t.Fatal(err)
		}
		at := newHost(t, moved.net, 9, defaultDetect).cfg
		moved.cfg.Address, moved.cfg.Dial = at.Address, at.Dial
		wants(t, moved.refuses(), "run `vipd remove vm4` on another member, empty the data directory here")
		if err := hosts[0].node.Joiner.Remove(t.Context(), "vm4"); err != nil {
			t.Fatal(err)
		}
		moved.dir = t.TempDir()
		moved.start()
		if _, err := moved.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		one(t, hosts)
		haltAll(t, hosts)
	})
}

func TestACopyOfAFreshHostGetsAnIDOfItsOwn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		original, twin := newHost(t, w, 3, defaultDetect), newHost(t, w, 4, defaultDetect)
		original.start()
		if err := original.halt(); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(twin.dir, os.DirFS(original.dir)); err != nil {
			t.Fatal(err)
		}
		original.start()
		if _, err := original.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		twin.start()
		_, err := twin.join(hosts[0])
		wants(t, err, "a member has the id of the host that wants to join", "on that one, empty its data directory, start vipd and join with a token")
		twin.wipe()
		twin.start()
		if _, err := twin.join(hosts[0]); err != nil {
			t.Fatal(err)
		}
		all := append(hosts, original, twin)
		one(t, all)
		haltAll(t, all)
	})
}

func TestAHostThatGivesAJoinUpMayJoinLater(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		w, hosts := form(t, 2, defaultDetect)
		late := newHost(t, w, 3, defaultDetect)
		late.start()
		late.enrol(t, hosts[0])
		if got := late.node.PKI.Trust(); !got.Ends.IsZero() {
			t.Errorf("the certificate for joining counts as that of a member: %+v", got)
		}
		if got := late.node.Status().Diagnostics; !diag.Has(got, diag.CodeNotMember) {
			t.Errorf("its status has only %v", got)
		}
		_, err := late.node.Joiner.Init(t.Context())
		wants(t, err, "this host has begun to join cluster", "`vipd leave` to abandon the join")
		late.leaves()
		if _, err := late.join(hosts[1]); err != nil {
			t.Fatal(err)
		}
		one(t, append(hosts, late))
		haltAll(t, append(hosts, late))
	})
}

func TestARotationThatWaitsForALostMemberEndsWithItsRemovalAndAnotherFollows(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 4, defaultDetect)
		lost, rest := hosts[3], hosts[:3]
		if err := lost.halt(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * defaultDetect)
		for range 2 { // the same command again has the same result
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			wants(t, rest[1].node.PKI.Rotate(ctx), "waits for vm4", "`vipd remove` those that are lost")
		}
		stuck := rest[0].node.PKI.Trust().Authority
		again := make(chan error, 1)
		go func() { again <- rest[1].node.PKI.Rotate(t.Context()) }()
		time.Sleep(time.Second)
		if err := rest[0].node.Joiner.Remove(t.Context(), "vm4"); err != nil {
			t.Fatal(err)
		}
		if err := <-again; err != nil {
			t.Fatal(err)
		}
		await(t, "the CA is one that was made after the last order", func() bool {
			now := rest[0].node.PKI.Trust()
			return !now.Rotating && now.Authority != stuck
		})
		one(t, rest)

		lost.start() // the lost member comes back after all
		await(t, "it says what to do", func() bool {
			return diag.Has(lost.node.Status().Diagnostics, diag.CodeRefused) && strings.Contains(lost.troubles(), "`vipd leave` resets it")
		})
		lost.leaves()
		if _, err := lost.join(rest[2]); err != nil {
			t.Fatal(err)
		}
		one(t, hosts)
		haltAll(t, hosts)
	})
}
