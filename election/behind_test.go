package election

import (
	"bytes"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/test/tier"
)

// entry returns an entry of a log that only has to differ from other logs.
func entry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: []byte(`{"thaw":true}`)}
}

// gets lets the follower receive one call of a leader.
func (f *follower) gets(c raft.AppendEntriesRequest) {
	f.t.Helper()
	f.hears(bytes.NewReader(appendCall(f.t, c)))
}

func TestALogThatConflictsBehindASnapshotIsRepaired(t *testing.T) {
	for name, test := range map[string]struct {
		snapshot uint64      // the last entry of the snapshot, of term 4
		before   []*raft.Log // the entries after the snapshot, from the same leader
	}{
		"right behind it":              {9, []*raft.Log{entry(10, 4), entry(11, 4), entry(12, 4)}},
		"below it as well":             {4, nil}, // the log has entries 4 and 5 of term 3
		"at the last entry of the log": {5, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollower(t)
			a, c := from("a", "10.0.0.1:7600"), from("c", "10.0.0.3:7600")
			content := []byte(`{"cluster":"c"}`)
			f.hears(bytes.NewReader(snapshotCall(t, raft.InstallSnapshotRequest{
				RPCHeader: a, SnapshotVersion: 1, Term: 4, LastLogIndex: test.snapshot, LastLogTerm: 4,
				Configuration: raft.EncodeConfiguration(trio()), ConfigurationIndex: 1, Size: int64(len(content)),
			}, content)))
			f.gets(raft.AppendEntriesRequest{RPCHeader: a, Term: 4, PrevLogEntry: test.snapshot, PrevLogTerm: 4, Entries: test.before})
			next := test.snapshot + 1
			f.gets(raft.AppendEntriesRequest{ // the next leader has others there, and has committed more than it sends
				RPCHeader: c, Term: 6, PrevLogEntry: test.snapshot, PrevLogTerm: 4, Entries: []*raft.Log{entry(next, 5)}, LeaderCommitIndex: next + 2,
			})
			var got raft.Log
			if err := f.store.GetLog(next, &got); err != nil || got.Term != 5 {
				t.Errorf("entry %d is of term %d, %v; want 5", next, got.Term, err)
			}
			if got := f.raft.CommitIndex(); got != next {
				t.Errorf("entries up to %d count as committed, want %d", got, next)
			}
			for i := uint64(1); i <= test.snapshot; i++ {
				if f.store.GetLog(i, &got) == nil && i >= 4 && got.Term != 4 {
					t.Errorf("entry %d is of term %d still", i, got.Term)
				}
			}
			if err := f.raft.Shutdown().Error(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestOnlyWhatACallBringsCountsAsCommitted(t *testing.T) {
	f := newFollower(t)
	f.gets(raft.AppendEntriesRequest{ // entry 5 may be of another leader
		RPCHeader: from("c", "10.0.0.3:7600"), Term: 4, PrevLogEntry: 3, PrevLogTerm: 2, Entries: []*raft.Log{entry(4, 3)}, LeaderCommitIndex: 5,
	})
	if got := f.raft.CommitIndex(); got != 4 {
		t.Errorf("entries up to %d count as committed, want 4", got)
	}
	f.isWell()
}

// A member that is off for long gets a snapshot as soon as the member is back, and does not delay
// the stop of the other members.
func TestWhoIsOffWhileTheLogGoesOnHoldsNobodyUp(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	bubble(t, func(t *testing.T) {
		core, lines := observer.New(zap.WarnLevel)
		_, hosts := form(t, 3, defaultDetect, func(h *host) { h.cfg.Log = zap.New(core) })
		if err := hosts[2].halt(); err != nil {
			t.Fatal(err)
		}
		for range 400 {
			if err := hosts[0].node.replicator.Commit(t.Context(), cluster.Command{Thaw: true}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Minute)
		if told := lines.FilterMessageSnippet("the same snapshot again and again").Len(); told > 0 {
			t.Errorf("a member that is off does not catch up, says the log %d times", told)
		}
		began := time.Now()
		haltAll(t, hosts[:2])
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("stopping took %s", took)
		}
	})
}

// A snapshot can arrive after later entries: its call has timed out and was repeated, or it is the leader's last attempt
// to reach a removed member whose address this one now has.
func TestSnapshotThatArrivesLateUndoesNothing(t *testing.T) {
	for name, late := range map[string]uint64{"the same again": 9, "an older one": 7, "one that the log covers": 10} {
		t.Run(name, func(t *testing.T) {
			f, a := newFollower(t), from("a", "10.0.0.1:7600")
			snapshot := func(index uint64) {
				content := []byte(`{"cluster":"c"}`)
				f.hears(bytes.NewReader(snapshotCall(t, raft.InstallSnapshotRequest{
					RPCHeader: a, SnapshotVersion: 1, Term: 4, LastLogIndex: index, LastLogTerm: 4,
					Configuration: raft.EncodeConfiguration(trio()), ConfigurationIndex: 1, Size: int64(len(content)),
				}, content)))
			}
			four := trio()
			four.Servers = append(four.Servers, raft.Server{ID: "d", Address: "10.0.0.4:7600"})
			snapshot(9)
			f.gets(raft.AppendEntriesRequest{RPCHeader: a, Term: 4, PrevLogEntry: 9, PrevLogTerm: 4, LeaderCommitIndex: 11, Entries: []*raft.Log{
				entry(10, 4), {Index: 11, Term: 4, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(four)},
			}})
			snapshot(late)
			if got := f.raft.GetConfiguration().Configuration().Servers; len(got) != 4 {
				t.Errorf("the members are %v, want the four of entry 11", got)
			}
			if got := f.raft.AppliedIndex(); got != 11 {
				t.Errorf("entries up to %d are applied, want 11", got)
			}
			if err := f.raft.Shutdown().Error(); err != nil {
				t.Error(err)
			}
		})
	}
}
