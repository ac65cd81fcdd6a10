package datadir

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

func TestOpeningWritesNothing(t *testing.T) {
	dir := t.TempDir()
	var files [2][]byte
	for i := range files {
		disk, err := Open(dir, zap.NewNop())
		if err != nil {
			t.Fatal(err)
		}
		if files[i], err = os.ReadFile(filepath.Join(dir, fileName)); err != nil {
			t.Fatal(err)
		}
		if err := disk.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(files[0], files[1]) {
		t.Error("the file has changed, and a restart would wait for that flush")
	}
}

// slowDisk takes a time for each value.
type slowDisk struct {
	Disk
	takes time.Duration
}

func (d slowDisk) Set([]byte, []byte) error {
	time.Sleep(d.takes)
	return nil
}

func TestSuspensionWaitsForWritesAndHoldsOthersBack(t *testing.T) {
	for takes, isSynced := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			s := NewStore(slowDisk{takes: takes}, time.Second, zap.NewNop(), func(bool) {})
			written := make(chan error, 2)
			write := func() { written <- s.Set([]byte("key"), nil) }
			go write()
			synctest.Wait()
			resume := s.Suspend(t.Context())
			if s.IsSynced() != isSynced {
				t.Errorf("with writes of %s, the store is synced: %v", takes, !isSynced)
			}
			go write()
			time.Sleep(time.Hour)
			if len(written) != 1 {
				t.Errorf("%d writes have ended", len(written))
			}
			resume()
			time.Sleep(time.Hour)
			if len(written) != 2 || s.IsSynced() {
				t.Errorf("%d writes have ended after the suspension", len(written))
			}
		})
	}
}
