package datadir

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

func TestDiscardLogKeepsOnlyTheValues(t *testing.T) {
	dir := t.TempDir()
	disk, err := Open(dir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	_, wire := raft.NewInmemTransport("")
	sink, err := disk.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, wire)
	if err != nil {
		t.Fatal(err)
	}
	s := &Store{Disk: disk}
	if err := errors.Join(sink.Close(), s.StoreLog(&raft.Log{Index: 2, Term: 1}), s.SetIdentity(Identity{ID: "a"}), s.DiscardLog(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if disk, err = Open(dir, zap.NewNop()); err != nil {
		t.Fatal(err)
	}
	s = &Store{Disk: disk}
	defer s.Close()
	last, _ := s.LastIndex()
	snapshots, _ := s.List()
	if id, err := s.Identify(""); err != nil || id.ID != "a" || last != 0 || len(snapshots) != 0 {
		t.Errorf("identity %q (%v), last entry %d, %d snapshots", id.ID, err, last, len(snapshots))
	}
}
