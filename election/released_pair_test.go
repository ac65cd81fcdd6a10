package election

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/compat"
)

// eachReleasedPair runs a test in a bubble for each [compat.PairFixture].
func eachReleasedPair(t *testing.T, test func(*testing.T, *released, pair.Mode)) {
	t.Helper()
	for _, release := range compat.PairReleases() {
		for _, mode := range pair.Modes() {
			name := compat.PairFixture(release, mode)
			t.Run(name, func(t *testing.T) {
				bubble(t, func(t *testing.T) { test(t, openReleased(t, name), mode) })
			})
		}
	}
}

func (r *released) storedLedger(t *testing.T, host string) pair.Ledger {
	t.Helper()
	disk, err := datadir.Open(filepath.Join(r.Dir, host), zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	stored, err := disk.Get([]byte(castingvote.KeyPair))
	if err := errors.Join(err, disk.Close()); err != nil {
		t.Fatalf("%s: %v", host, err)
	}
	return compat.Survives[castingvote.Stored](t, host, stored).Ledger
}

func TestPairLedgerOfEachReleaseIsReadWhole(t *testing.T) {
	t.Parallel()
	eachReleasedPair(t, func(t *testing.T, r *released, mode pair.Mode) {
		winner := r.storedLedger(t, "vm1")
		if pair.ModeOf(winner.Voter) != mode || winner.Takeover.By != r.Statuses[0].Node.ID || len(winner.Forks) == 0 {
			t.Errorf("the ledger of vm1 lacks its takeover: %+v", winner)
		}
		loser := r.storedLedger(t, "vm2")
		vote := loser.Vote("")
		if !loser.LosesTo(winner) || vote.Keeper != r.Statuses[1].Node.ID || vote.Moves < 2 {
			t.Errorf("the ledger of vm2 lacks the moves of the vote: %+v", loser)
		}
	})
}

func TestDowntimeOfEachReleaseIsReadWhole(t *testing.T) {
	t.Parallel()
	eachReleasedPair(t, func(t *testing.T, r *released, _ pair.Mode) {
		stored, _ := r.State(t).ClaimOf(downtime.LedgerID)
		ledger := compat.Survives[downtime.Ledger](t, downtime.LedgerID, []byte(cluster.RecordText(stored)))
		periods, _ := ledger.Review(nil, time.Time{}, r.Time())
		reported := r.Statuses[0].Downtime
		if len(reported) == 0 || len(periods) != len(reported) {
			t.Errorf("the downtime is read as %+v, and was reported as %+v", periods, reported)
		}
	})
}

func TestPairOfEachReleaseMeetsWithTheWinnersHistory(t *testing.T) {
	t.Parallel()
	eachReleasedPair(t, func(t *testing.T, r *released, mode pair.Mode) {
		winner := r.host(t, 1)
		loser := r.host(t, 2)
		hosts := []*host{winner, loser}
		defer haltAll(t, hosts)
		loser.start()
		stays(t, "vm2 does not use its outdated vote", func() bool { return !loser.holds() })
		winner.start()
		awaitMeeting(t, winner, loser)
		awaitSameLog(t, winner, loser)
		for i, h := range hosts {
			want := reportedFacts(r.Statuses[0])
			want.ID = r.Statuses[i].Node.ID
			if diff := cmp.Diff(want, factsOf(h.node, r.Time())); diff != "" {
				t.Errorf("%s (-reported by the release +now):\n%s", h.cfg.Name, diff)
			}
			if got := h.node.Pair().Status().Mode; got != mode {
				t.Errorf("%s has the mode %q", h.cfg.Name, got)
			}
		}
	})
}
