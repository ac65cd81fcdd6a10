package lease

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const object raft.ServerID = StoredPrefix + "1"

const storedLease = Instant(7500 * time.Millisecond)

// newStoredBench returns the protocol of b, which leads term 7 with the vote of the object.
func newStoredBench(t *testing.T) *bench {
	b := newBench(t, "a", "b", object)
	b.term = 7
	return b
}

func TestStoredPromiseTheLeaseRestsOnAWriteForAsLongAsItVouches(t *testing.T) {
	b := newStoredBench(t)
	b.Stored.Degrade()
	b.clock = 10_500
	b.Stored.Written(object, 7, 10_100, b.Stored.Degraded())
	b.wantGate(10_500 + 750) // never longer than a lease from now
	b.clock = 10_100 + storedLease - 100
	b.Acknowledged(7, object, b.clock) // what this member answers itself
	b.wantGate(int64(10_100 + storedLease))
	b.clock = 10_100 + storedLease
	b.Acknowledged(7, object, b.clock)
	b.wantGate(int64(10_100 + storedLease))
}

func TestStoredPromiseOnlyWritesCount(t *testing.T) {
	b := newStoredBench(t)
	b.Acknowledged(7, object, 10_000)
	b.wantGate(0)
	b.Acknowledged(7, "a", 9_900)
	b.wantGate(9_900 + 750)
}

func TestStoredPromiseAWriteOfAnEarlierTermDoesNotCount(t *testing.T) {
	b := newStoredBench(t)
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	b.term = 8
	b.Acknowledged(8, object, 10_000)
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	if _, until := b.Current(); until != 0 {
		t.Error("the lease of term 8 rests on a write of term 7")
	}
}

func TestStoredPromiseOfAnEarlierWitnessDoesNotCount(t *testing.T) {
	b := newBench(t, "a", "b", StoredPrefix+"2")
	b.term = 7
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	b.wantGate(0)
	b.Stored.Written(StoredPrefix+"2", 7, 9_900, b.Stored.Degraded())
	b.wantGate(10_000 + 750)
}

func TestCutTheGateClosesWhenWhatTheOthersHaveAcknowledgedIsOver(t *testing.T) {
	for _, c := range []struct {
		name  string
		acked Instant // by the other host; 0: never
		want  int64
	}{
		{"lately", 9_800, 9_800 + 750},
		{"long ago", 9_200, 0},
		{"never", 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newStoredBench(t)
			if c.acked != 0 {
				b.Acknowledged(7, "a", c.acked)
			}
			b.Stored.Degrade()
			before := b.Stored.Degraded()
			b.Stored.Written(object, 7, 9_900, before)
			b.wantGate(10_000 + 750)
			b.Stored.Cut()
			b.wantGate(c.want)
			if b.Stored.Degraded() != 0 {
				t.Error("still degraded")
			}
			b.Stored.Degrade()
			b.Stored.Written(object, 7, 9_950, before) // an answer that comes late
			b.wantGate(c.want)
			b.Stored.Written(object, 7, 9_950, b.Stored.Degraded())
			b.wantGate(10_000 + 750)
		})
	}
}

// The reader of Changed sleeps until the deadline that it knows.
func TestCutSignalsAnEarlierDeadline(t *testing.T) {
	b := newStoredBench(t)
	b.Acknowledged(7, "a", 9_800)
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 9_900, b.Stored.Degraded())
	<-b.Changed() // the lease has begun
	b.Stored.Cut()
	b.wantGate(9_800 + 750)
	select {
	case <-b.Changed():
	default:
		t.Error("the service would outlast the lease")
	}
}

// The gate may be open by a lease of an earlier term, which this member does not extend any more.
func TestCutClosesAGateThatALeaseOfAnEarlierTermHasOpened(t *testing.T) {
	b := newStoredBench(t)
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	b.term = 8
	b.Acknowledged(8, "a", 9_000)
	b.wantGate(10_000 + 750)
	b.Stored.Cut()
	b.wantGate(0)
}

func TestALostLeaseIsExplainedByTheLastWrite(t *testing.T) {
	b := newStoredBench(t)
	b.Acknowledged(7, "a", 9_900)
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	b.clock = 10_000 + storedLease - 100
	b.Acknowledged(7, object, b.clock) // what this member answers itself
	b.clock += storedLease
	b.Stored.Cut()
	if l := b.LastLoss(); l.Ended != 10_000+storedLease || l.Acked[object] != 10_000 {
		t.Errorf("got %+v", l)
	}
}

func TestAbdicationEndsWhatTheWitnessVouchesFor(t *testing.T) {
	b := newStoredBench(t)
	b.Stored.Degrade()
	before := b.Stored.Degraded()
	b.Stored.Written(object, 7, 10_000, before)
	b.Abdicate(7)
	b.wantGate(0)
	b.term = 8
	b.Stored.Written(object, 8, 10_000, before)
	b.wantGate(0)
}

func TestALeaderIsHeardByHostsAndNotByTheWitness(t *testing.T) {
	b := newStoredBench(t)
	b.Acknowledged(7, "a", 9_100)
	b.Acknowledged(7, object, 10_000)
	b.Stored.Degrade()
	b.Stored.Written(object, 7, 10_000, b.Stored.Degraded())
	if heard := b.Stored.Heard(7); heard != 9_100 {
		t.Errorf("heard at %d, want 9100", heard)
	}
	if heard := b.Stored.Heard(8); heard != 0 {
		t.Errorf("heard in a term without acknowledgements, at %d", heard)
	}
}

func TestWithAWitnessInAStoreVotesMayTakeLonger(t *testing.T) {
	with := raft.Configuration{Servers: []raft.Server{{ID: "a"}, {ID: object}}}
	for detect, want := range map[time.Duration]time.Duration{time.Second: storedElectionTimeout, time.Minute: time.Minute} {
		if got := electionTimeout(detect, with).Truncate(time.Millisecond); got != want {
			t.Errorf("detect %s: got %s, want %s", detect, got, want)
		}
		if got := electionTimeout(detect, raft.Configuration{}).Truncate(time.Millisecond); got != detect {
			t.Errorf("detect %s without a witness: got %s", detect, got)
		}
	}
}
