package lease

import (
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
