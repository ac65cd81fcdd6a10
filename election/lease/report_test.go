package lease

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
)

func TestTheLossOfALeaseIsRemembered(t *testing.T) {
	acked := map[raft.ServerID]Instant{"a": 10_000}
	tests := map[string]struct {
		happens func(b *bench)
		want    Loss
	}{
		"it runs out": {func(b *bench) { b.clock = 10_750 }, Loss{Ended: 10_750, Looked: 10_200, Noticed: 10_750, Acked: acked}},
		"noticed by a call that comes late": {func(b *bench) {
			b.clock = 12_000
			b.Acknowledged(7, "c", 11_900)
		}, Loss{Ended: 10_750, Looked: 10_200, Noticed: 11_900, Acked: acked}},
		"noticed by a query": {func(b *bench) {
			b.clock = 10_800
			b.Current()
			b.clock = 12_000
		}, Loss{Ended: 10_750, Looked: 10_200, Noticed: 10_800, Acked: acked}},
		"unable": {func(b *bench) {
			b.SetFitness(Unable)
			b.clock = 10_800
		}, Loss{Ended: 10_750, Looked: 10_200, Noticed: 10_800, Acked: acked, Unable: true}},
		"a peer is in a later term": {func(b *bench) {
			b.noteLaterTerm(7)
			b.clock = 10_800
		}, Loss{Ended: 10_750, Looked: 10_200, Noticed: 10_800, Acked: acked, Late: true}},
		"a later leader calls": {func(b *bench) { _ = b.promise(8, "c") }, Loss{Ended: 10_200, Late: true}},
		"a later leader calls in time": {func(b *bench) {
			b.clock = 10_900
			_ = b.promise(8, "c")
		}, Loss{Ended: 10_750, Looked: 10_200, Noticed: 10_900, Acked: acked}},
		"given up": {func(b *bench) { b.Abdicate(7) }, Loss{}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.Acknowledged(7, "a", 10_000)
			b.clock = 10_200
			b.Current()
			test.happens(b)
			if d := cmp.Diff(test.want, b.LastLoss()); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestTheLowestLeaseOfTheLastMinuteIsKnown(t *testing.T) {
	tests := map[string]struct {
		happens  func(b *bench)
		lowest   time.Duration
		renewals uint64
	}{
		"never a lease":    {func(*bench) {}, -1, 0},
		"just begun":       {func(b *bench) { b.acknowledged("a", 10_000, 10_000) }, 750, 0},
		"renewed late":     {func(b *bench) { b.acknowledged("a", 10_000, 10_000, 10_600, 10_650) }, 150, 2},
		"not renewed yet":  {func(b *bench) { b.acknowledged("a", 10_000); b.clock = 10_700 }, 50, 0},
		"it has run out":   {func(b *bench) { b.acknowledged("a", 10_000); b.clock = 10_800 }, 0, 0},
		"it has come back": {func(b *bench) { b.acknowledged("a", 10_000); b.clock = 10_800; b.Acknowledged(7, "a", 10_700) }, 0, 0},
		"more than a minute": {func(b *bench) {
			b.acknowledged("a", 10_000, 10_700)
			b.Abdicate(7)
			b.clock += Instant(2 * time.Minute)
		}, -1, 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			test.happens(b)
			if f := b.Figures(); f.Lowest != test.lowest || f.Renewals != test.renewals {
				t.Errorf("lowest %d after %d renewals, want %d after %d", f.Lowest, f.Renewals, test.lowest, test.renewals)
			}
		})
	}
}

// acknowledged is a call of term 7 at each of the instants, which peer acknowledges at once.
func (b *bench) acknowledged(peer raft.ServerID, at ...Instant) {
	for _, b.clock = range at {
		b.Acknowledged(7, peer, b.clock)
	}
}

func TestTheRoundTripsOfPeersAreKnown(t *testing.T) {
	b := newBench(t)
	b.clock = 10_200
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, "c", 10_150)
	if d := cmp.Diff(map[raft.ServerID]time.Duration{"a": 200, "c": 50}, b.Figures().RoundTrips); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestAliveInIgnoresOneBurstAfterALongSilence(t *testing.T) {
	for name, c := range map[string]struct {
		heartbeats []Instant // of term 9, after one of term 8 at 10,000
		want       Instant
	}{
		"a burst after a partition":        {[]Instant{20_000, 20_001}, 0},
		"a contact that lasts":             {[]Instant{20_000, 20_300, 20_600}, 20_600},
		"a short contact after a failover": {[]Instant{11_000}, 11_000},
	} {
		b := newBench(t)
		b.noteHeard(8, 10_000)
		for _, at := range c.heartbeats {
			b.noteHeard(9, at)
		}
		b.clock = 30_000
		if got := b.AliveIn(9); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestAliveInIgnoresARecentBurstOnceALaterTermHasBegun(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*bench)
		want Instant
	}{
		"the contact may last": {func(*bench) {}, 20_000},
		"a vote":               {func(b *bench) { b.voted = 10 }, 0},
		"another leader":       {func(b *bench) { b.promised.term = 10 }, 0},
	} {
		b := newBench(t)
		b.noteHeard(8, 10_000)
		b.noteHeard(9, 20_000)
		b.clock = 20_100
		c.then(b)
		if got := b.AliveIn(9); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
