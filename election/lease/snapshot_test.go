package lease

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestASnapshotThatDoesNotHelpIsSentLessAndLessOften(t *testing.T) {
	g := newGuarded(t, nil)
	core, logs := observer.New(zap.InfoLevel)
	g.Guard.log = zap.New(core)
	var waits []time.Duration
	for _, index := range []uint64{9, 9, 9, 9, 12} {
		waits = append(waits, g.resendDelay("a", index))
		g.recordSnapshot("a", index)
	}
	for i, want := range []time.Duration{0, snapshotBackoff, 2 * snapshotBackoff, 4 * snapshotBackoff, 0} {
		if waits[i] != want {
			t.Errorf("before snapshot %d it waits %s, want %s", i+1, waits[i], want)
		}
	}
	if logs.Len() != 1 {
		t.Errorf("the log says so in %d lines, want 1", logs.Len())
	}
	g.progress.Store(raft.ServerID("a"), uint64(12))
	if wait := g.resendDelay("a", 12); wait != 0 {
		t.Errorf("it waits %s though the member has caught up since", wait)
	}
}

func TestAppendThatCannotBeStoredIsAnErrorAndNoMismatch(t *testing.T) {
	for _, mismatch := range []bool{false, true} {
		g := newGuarded(t, func(any) any { return &raft.AppendEntriesResponse{Term: 7, NoRetryBackoff: mismatch} })
		_, err := g.ask(&raft.AppendEntriesRequest{
			RPCHeader: from("a", "10.0.0.1:7600"), Term: 7, PrevLogEntry: 4, PrevLogTerm: 7, Entries: []*raft.Log{{Index: 5, Term: 7, Type: raft.LogNoop}},
		})
		if errors.Is(err, errNotStored) == mismatch {
			t.Errorf("the logs differ: %t; error: %v", mismatch, err)
		}
	}
}
