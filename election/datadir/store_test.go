package datadir

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/test/tier"
)

func mustOpen(t *testing.T, dir string) *Store {
	t.Helper()
	d, err := Open(dir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return &Store{Disk: d}
}

// votes writes a vote for the member at an address, as raft does.
func votes(s *Store, term uint64, address string) error {
	b := &lease.Ballot{StableStore: s}
	return errors.Join(b.SetUint64([]byte("LastVoteTerm"), term), b.Set([]byte("LastVoteCand"), []byte(address)))
}

func TestAFreshStoreSaysNotFoundInTheWordsThatRaftExpects(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	_, err := s.Get([]byte(lease.VoteKey))
	_, err2 := s.GetUint64([]byte("CurrentTerm"))
	for _, err := range []error{err, err2} {
		if err == nil || err.Error() != "not found" {
			t.Errorf("got %v", err)
		}
	}
}

func TestADataDirectoryInUseIsRefused(t *testing.T) {
	tier.CI(t)
	dir := t.TempDir()
	mustOpen(t, dir)
	if _, err := Open(dir, zap.NewNop()); err == nil || !strings.Contains(err.Error(), filepath.Join(dir, fileName)+" is in use") {
		t.Errorf("got %v", err)
	}
}

func TestAnIdentityIsKeptAndBelongsToOneMachine(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	first, err := s.Identify("one")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := s.Identify("one"); err != nil || !reflect.DeepEqual(again, first) {
		t.Errorf("got %+v, %v; want %+v", again, err, first)
	}
	if _, err := s.Identify("two"); err == nil || !strings.Contains(err.Error(), "another machine") {
		t.Errorf("got %v", err)
	}
}

// TestAMachineThatCouldNotBeToldFromItsClonesGetsAnIdentityLater follows the hint that vipd gives at its start.
func TestAMachineThatCouldNotBeToldFromItsClonesGetsAnIdentityLater(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	first, err := s.Identify("")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ here, known string }{
		{"", ""},
		{"one/", "one/"},
		{"one/", "one/"},
		{"", "one/"},
		{"one/4C4C4544-0000-2010-8020-80C04F202020", "one/4C4C4544-0000-2010-8020-80C04F202020"},
		{"one/", "one/4C4C4544-0000-2010-8020-80C04F202020"},
	} {
		id, err := s.Identify(step.here)
		if want := (Identity{ID: first.ID, Machine: step.known}); err != nil || !reflect.DeepEqual(id, want) {
			t.Errorf("got %+v, %v; want %+v", id, err, want)
		}
	}
	if _, err := s.Identify("one/00000000-0000-2010-8020-80c04f202020"); err == nil ||
		!strings.Contains(err.Error(), "another machine: its hardware UUID is 0000") {
		t.Errorf("on a clone: got %v", err)
	}
}

func TestAMachineIsTheSameHoweverItsUUIDIsWritten(t *testing.T) {
	const before = "0a0a/00112233-4455-6677-8899-aabbccddeeff"
	for here, same := range map[string]bool{
		before: true, "0a0a/00112233-4455-6677-8899-AABBCCDDEEFF": true, "0a0a/33221100-5544-7766-8899-aabbccddeeff": true,
		"0a0a/33221100-5544-7766-8899-AABBCCDDEEFF": true, "0a0a/": true, "/33221100-5544-7766-8899-aabbccddeeff": true, "": true,
		"0b0b/00112233-4455-6677-8899-aabbccddeeff": false, "0b0b/": false,
		"0a0a/33221100-5544-7766-8899-aabbccddeefe": false, "0a0a/00112233-4455-6677-9988-aabbccddeeff": false,
	} {
		for _, pair := range [][2]string{{here, before}, {before, here}} {
			if difference := hardwareOf(pair[0]).differs(hardwareOf(pair[1])); (difference == "") != same {
				t.Errorf("%s on %s: %q", pair[1], pair[0], difference)
			}
		}
	}
}

func TestTheMachineIDIsEmptyOnlyIfNothingTellsTheMachineApart(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	id, uuid, empty := file("id", strings.Repeat("0a", 16)+"\n"), file("uuid", "4c4c4544-0000-2010-8020-80c04f202020\n"), file("empty", "\n")
	missing := filepath.Join(dir, "missing")
	for _, c := range []struct{ id, uuid, want string }{
		{id, uuid, strings.Repeat("0a", 16) + "/4c4c4544-0000-2010-8020-80c04f202020"},
		{id, missing, strings.Repeat("0a", 16) + "/"},
		{missing, uuid, "/4c4c4544-0000-2010-8020-80c04f202020"},
		{missing, missing, ""},
		{empty, missing, ""},
	} {
		if got := machineOf(c.id, c.uuid); got != c.want {
			t.Errorf("machineID(%s, %s) = %q, want %q", c.id, c.uuid, got, c.want)
		}
	}
}

func TestASnapshotThatCannotBeRestoredIsNotKept(t *testing.T) {
	_, wire := raft.NewInmemTransport("10.11.12.4:7600")
	for content, want := range map[string]int{`{"cluster":`: 0, "": 0, `{"cluster":"c"}`: 1} {
		s := mustOpen(t, t.TempDir())
		sink, err := s.Create(raft.SnapshotVersionMax, 9, 2, raft.Configuration{}, 1, wire)
		if err == nil {
			_, err = io.WriteString(sink, content)
		}
		if err != nil {
			t.Fatal(err)
		}
		err = sink.Close()
		if kept, _ := s.List(); len(kept) != want || (err == nil) != (want > 0) {
			t.Errorf("%q: %d are kept, %v", content, len(kept), err)
		}
	}
}

// A disk that has worked for years may return other data than was written.
func TestAnEntryOfTheDiskThatIsNoneIsToldFromOne(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	if err := s.StoreLogs([]*raft.Log{{Index: 1, Type: raft.LogNoop}, {Index: 2, Type: 200, Data: bytes.Repeat([]byte{1}, 9)}}); err != nil {
		t.Fatal(err)
	}
	if err := s.GetLog(1, new(raft.Log)); err != nil {
		t.Error(err)
	}
	if err := s.GetLog(2, new(raft.Log)); err == nil || err.Error() != "entry 2 is of kind 200" {
		t.Errorf("got %v", err)
	}
}

func TestTheStampSurvivesARestartAndNoNewMembership(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	if at := s.Stamped().Time; !at.IsZero() {
		t.Errorf("a fresh directory has the stamp %s", at)
	}
	before := time.Now().Add(-time.Second) // file systems cut times
	for _, term := range []uint64{12345, 7} {
		if err := s.Stamp(term); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, dir)
	if got := s.Stamped(); got.Time.Before(before) || got.Time.After(time.Now().Add(time.Second)) || got.Term != 7 {
		t.Errorf("the stamp is %v", got)
	}
	if err := os.Truncate(filepath.Join(dir, stampName), 0); err != nil {
		t.Fatal(err)
	}
	if got := s.Stamped(); got.Time.Before(before) || got.Term != 0 {
		t.Errorf("an empty file, as of 0.9.0, is the stamp %v", got)
	}
	if err := errors.Join(s.Close(), s.Remove()); err != nil {
		t.Fatal(err)
	}
	if at := mustOpen(t, dir).Stamped().Time; !at.IsZero() {
		t.Errorf("a host that has left has the stamp %s", at)
	}
}
