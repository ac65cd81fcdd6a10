package lease

import (
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

// restart replaces the protocol as `vipd restart` does, which takes 100.
func (b *bench) restart() {
	r, _ := b.Suspend()
	b.clock += 100
	b.gate.until = -1 // the new process must write the deadline, in case its gate is new
	b.Protocol = ResumeProtocol(r, testDetect, func() Instant { return b.clock }, b, b.gate)
	b.SetFitness(Ready)
}

func TestRestartKeepsPromiseWithoutQuarantine(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	b.restart()
	b.wantGate(0)
	b.want(b.mayVote(8, "c", false), errPromised)
	b.want(b.mayVote(8, "a", false), nil)
	if at, leader := b.LastHeard(); at != 10_000 || leader != "a" {
		t.Errorf("last heard %s at %d", leader, at)
	}
	b.clock = 10_950
	b.want(b.mayVote(8, "c", false), nil)
}

func TestRestartPassesOnEveryField(t *testing.T) {
	want := Record{
		Self: "b", Started: 1, Quarantine: 2, Forgotten: 3, Voted: 4, Abdicated: 5, Obeyed: 6,
		PromisedTerm: 7, PromisedTo: "a", PromisedUntil: 8, Heard: 9, Term: 10, Until: 10_001, Degraded: true,
	}
	b := newBench(t)
	b.Protocol = ResumeProtocol(want, testDetect, func() Instant { return b.clock }, b, b.gate)
	got, abandon := b.Suspend()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	abandon()
	b.clock = 10_001
	if got, _ := b.Suspend(); got.Until != 0 {
		t.Errorf("a lease that has ended is passed on: %d", got.Until)
	}
}

func TestRestartKeepsGateOpenIntoNextTerm(t *testing.T) {
	b := newBench(t, "a", "b", "c", "d", "e")
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_000)
	b.term = 8 // Raft campaigns
	b.restart()
	b.wantGate(10_750)
	b.want(b.mayVote(8, "a", false), errPromised)
	b.want(b.recordCandidacy(8, false), nil)
	b.SetFitness(Unwell) // may extend a lease, and not begin one
	b.Acknowledged(8, "a", 10_100)
	if term, until := b.Current(); term != 8 || until != 10_750 {
		t.Errorf("before the majority: term %d until %d", term, until)
	}
	b.Acknowledged(8, "c", 10_100)
	b.wantGate(10_850)

	b.term = 9 // only an inherited lease is carried
	b.Acknowledged(9, "a", 10_100)
	if _, until := b.Current(); until != 0 {
		t.Errorf("the lease of term 8 continues in term 9 until %d", until)
	}
}

func TestRestartDoesNotExtendInheritedLease(t *testing.T) {
	b := newBench(t, "b")
	b.Acknowledged(7, "b", 10_000)
	b.restart()
	b.Acknowledged(7, "b", 10_100)
	b.wantGate(10_750)
	b.clock = 10_750
	if b.resumesLease() {
		t.Error("a lease that has ended is carried")
	}
}

func TestRestartNewProcessClosesInheritedGate(t *testing.T) {
	for name, end := range map[string]func(*bench){
		"abdication":     func(b *bench) { b.Abdicate(8) },
		"another leader": func(b *bench) { b.want(b.promise(8, "a"), nil) },
		"cut":            func(b *bench) { b.Stored.Cut() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.Acknowledged(7, "a", 10_000)
			b.restart()
			end(b)
			b.wantGate(0)
		})
	}
}

func TestRestartSuspendedProtocolPromisesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, promised := newBench(t), make(chan error, 1)
		_, abandon := b.Suspend()
		go func() { promised <- b.promise(7, "a") }()
		if synctest.Wait(); len(promised) > 0 {
			t.Error("a promise is made that the record lacks")
		}
		abandon()
		b.want(<-promised, nil)
	})
}

func TestRestartFollowerAwaitsOnlyItsLeaderAndNotForLong(t *testing.T) {
	b := newBench(t)
	b.want(b.promise(7, "a"), nil)
	if b.AwaitRestart("c", 3000); b.awaitsRestart("b") {
		t.Error("it waits for a member that does not lead")
	}
	if b.AwaitRestart("a", 3000); !b.awaitsRestart("b") || b.awaitsRestart("a") {
		t.Error("it does not prefer its leader")
	}
	if b.clock = 13_000; b.awaitsRestart("b") {
		t.Error("it waits for ever")
	}
	b.AwaitRestart("a", 3000)
	if b.want(b.promise(8, "a"), nil); b.awaitsRestart("b") {
		t.Error("it waits although the leader is back")
	}
}
