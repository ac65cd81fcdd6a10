package datadir

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
)

// failingDisk fails the kinds of operations whose flags are set.
type failingDisk struct {
	Disk
	entries, values, reads atomic.Bool
}

func (d *failingDisk) StoreLogs(logs []*raft.Log) error {
	if d.entries.Load() {
		return syscall.ENOSPC
	}
	return d.Disk.StoreLogs(logs)
}

func (d *failingDisk) Set(key, value []byte) error {
	if d.values.Load() {
		return syscall.EROFS
	}
	return d.Disk.Set(key, value)
}

func (d *failingDisk) Get(key []byte) ([]byte, error) {
	if d.reads.Load() {
		return nil, errUnreadable
	}
	return d.Disk.Get(key)
}

// onFailingDisk runs a test on virtual time, with a store on which Raft has started.
func onFailingDisk(t *testing.T, test func(t *testing.T, disk *failingDisk, s *Store)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		disk := &failingDisk{Disk: mustOpen(t, testkit.MemoryDir(t)).Disk}
		s := NewStore(disk, time.Second, zap.NewNop(), func(bool) {})
		s.Started()
		test(t, disk, s)
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestAWriteThatFailsHangsUntilItSucceeds(t *testing.T) {
	onFailingDisk(t, func(t *testing.T, disk *failingDisk, s *Store) {
		disk.entries.Store(true)
		began := time.Now()
		stored := make(chan error, 1)
		go func() { stored <- s.StoreLog(&raft.Log{Index: 1, Term: 1}) }()
		for range 60 {
			synctest.Wait()
			if c := s.Condition(); !c.Hangs || !errors.Is(c.Failure, syscall.ENOSPC) || len(stored) > 0 || !s.Speed().Stalled.Equal(began) {
				t.Fatalf("after %s: %+v, %+v, and %d results", time.Since(began), c, s.Speed(), len(stored))
			}
			time.Sleep(time.Second)
			if err := s.Set([]byte("small"), nil); err != nil { // it still fits, and does not end the stall
				t.Fatal(err)
			}
		}
		disk.entries.Store(false)
		if err := <-stored; err != nil || s.Condition().Hangs || s.Writes().Hangs != 1 {
			t.Errorf("%v, %+v, %+v", err, s.Condition(), s.Writes())
		}
	})
}

func TestAWriteThatIsGivenUpDoesNotCountAsARecovery(t *testing.T) {
	onFailingDisk(t, func(t *testing.T, disk *failingDisk, s *Store) {
		disk.entries.Store(true)
		time.AfterFunc(time.Minute, s.GiveUp)
		if err := s.StoreLog(&raft.Log{Index: 1, Term: 1}); err == nil || s.Condition().Failure == nil {
			t.Errorf("%v, %+v", err, s.Condition())
		}
	})
}

func TestAnIdleStoreNoticesThatItsDiskWorksAgain(t *testing.T) {
	onFailingDisk(t, func(t *testing.T, disk *failingDisk, s *Store) {
		disk.values.Store(true)
		if err := s.TrySet([]byte("note"), nil); !strings.Contains(hint.Of(err), "read-only") {
			t.Errorf("got %v", err)
		}
		time.Sleep(time.Minute)
		if c := s.Condition(); !errors.Is(c.Failure, syscall.EROFS) {
			t.Errorf("while it fails: %+v", c)
		}
		disk.values.Store(false)
		time.Sleep(recoveryPeriod + time.Second)
		if trouble := s.Trouble(); len(trouble) > 0 {
			t.Errorf("afterwards: %q", trouble)
		}
	})
}

func TestAReadThatFailsIsNotTakenForAMissingKey(t *testing.T) {
	onFailingDisk(t, func(t *testing.T, disk *failingDisk, s *Store) {
		if err := s.Set([]byte("a"), []byte("b")); err != nil {
			t.Fatal(err)
		}
		disk.reads.Store(true)
		time.AfterFunc(time.Minute, func() { disk.reads.Store(false) })
		if value, err := s.Get([]byte("a")); err != nil || string(value) != "b" || s.Writes().Hangs != 1 {
			t.Errorf("got %q, %v, %+v", value, err, s.Writes())
		}
	})
}

// takeSnapshot stores a snapshot that ends at an index.
func takeSnapshot(s *Store, index uint64) error {
	_, wire := raft.NewInmemTransport("10.11.12.4:7600")
	sink, err := s.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, wire)
	if err != nil {
		return err
	}
	_, err = io.WriteString(sink, `{"cluster":"c"}`)
	return errors.Join(err, sink.Close())
}

func TestOnlyTheFailureOfTheLeadersSnapshotIsTrouble(t *testing.T) {
	onFailingDisk(t, func(t *testing.T, disk *failingDisk, s *Store) {
		path := disk.Disk.(*dataDir).snapshots.path("")
		if err := errors.Join(s.StoreLog(&raft.Log{Index: 1, Term: 1}), os.Remove(path), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := takeSnapshot(s, 1); err == nil || len(s.Trouble()) > 0 {
			t.Errorf("its own: %v, %q", err, s.Trouble())
		}
		if err := takeSnapshot(s, 9); err == nil || len(s.Trouble()) != 1 || s.Condition().Hangs {
			t.Errorf("the leader's: %v, %q", err, s.Trouble())
		}
		if err := errors.Join(os.Remove(path), takeSnapshot(s, 9)); err != nil || len(s.Trouble()) > 0 {
			t.Errorf("after the repair: %v, %q", err, s.Trouble())
		}
	})
}

// The sync of a meta page fails, so the disk keeps the old one. The power then fails during the next commit.
func TestALossOfPowerAfterAFailedSyncForgetsNothingThatWasAcknowledged(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	l := &life{t: t, r: r, dir: testkit.MemoryDir(t), term: 1}
	l.open()
	path := filepath.Join(l.dir, fileName)
	scratch := testkit.MemoryDir(t)
	for range 10 {
		if err := l.act(); err != nil {
			t.Fatal(err)
		}
		d := l.store.Disk.(*dataDir).database
		known := recall(l.store)
		oldMetas := mustRead(t, path)[:metaPages*pageSize]
		setTerm := func() error { return d.bolt.SetUint64([]byte("CurrentTerm"), known.Term+1) }
		if err := d.update(func() error { return errors.Join(setTerm(), syscall.EIO) }); !strings.Contains(err.Error(), path) {
			t.Fatalf("the error does not name the file: %v", err)
		}
		doubted := recall(l.store)
		if _, err := d.file.WriteAt(oldMetas, 0); err != nil { // from here on, the file is what the disk has
			t.Fatal(err)
		}
		var next change
		err := d.update(func() error {
			next.before = mustRead(t, path)
			return setTerm()
		})
		if err != nil {
			t.Fatal(err)
		}
		next.after = mustRead(t, path)
		for _, image := range slices.Concat(next.beforeMeta(r), next.inMeta(r)) {
			got, err := crashed(t, scratch, image)
			if err != nil || (!cmp.Equal(got, known) && !cmp.Equal(got, doubted)) {
				t.Fatalf("got %+v, %v; want %+v", got, err, known)
			}
		}
	}
	if err := l.store.Close(); err != nil {
		t.Error(err)
	}
}

// Linux answers a read beyond the end of a mapped file as it does one that the disk fails: with SIGBUS.
func TestAPageThatTheDiskDoesNotReturnIsAnErrorUntilItDoes(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	path := filepath.Join(dir, fileName)
	if err := s.Set([]byte("a"), []byte("b")); err != nil {
		t.Fatal(err)
	}
	whole := mustRead(t, path)
	if err := os.Truncate(path, int64(metasSize())); err != nil {
		t.Fatal(err)
	}
	_, err := s.Get([]byte("a"))
	for _, err := range []error{err, s.Set([]byte("c"), nil)} {
		if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v", err)
		}
	}
	if err := errors.Join(os.WriteFile(path, whole, 0o600), s.Set([]byte("c"), nil), s.Close()); err != nil {
		t.Fatal(err)
	}
	if value, err := mustOpen(t, dir).Get([]byte("a")); string(value) != "b" {
		t.Errorf("got %q, %v", value, err)
	}
}

func TestNothingIsWrittenToADatabaseThatIsFoundDamaged(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	first := s.Disk.(*dataDir).update(func() error { panic("page 7 is freed twice") })
	for _, err := range []error{first, s.Set([]byte("a"), nil)} {
		if err == nil || !strings.Contains(err.Error(), "raft.db is damaged: page 7") {
			t.Errorf("got %v", err)
		}
	}
}
