package server

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// This file stores the registers of one cluster, each in a file, and makes their conditional writes atomic and durable.
//
// A write is first received into a temporary file, without the lock, so that a slow client blocks nobody. Under the
// lock, its condition is checked, the file is renamed into place, and the directory is synced. Reads take the same
// lock, so no client sees a version that a crash could undo.

// Per-cluster quotas. A witness needs one register for the cluster and one for
// each group, 33 at most, and a removed witness leaves its registers behind.
// While the hosts are partitioned, they make 5.3 requests per second per
// register, and rejecting some could cost the holder its lease. A store test
// makes a burst of about 300 requests.
const (
	maxRegisters = 1000
	maxRate      = 250.0  // requests per second
	maxBurst     = 3000.0 // requests
)

// tenant is a cluster's state in a running server.
type tenant struct {
	folder string
	lock   chan struct{} // lock for reading or changing registers

	mu     sync.Mutex
	tokens float64 // token bucket, as of [tenant.filled]
	filled time.Time
}

func newTenant(folder string) *tenant {
	return &tenant{folder: folder, lock: make(chan struct{}, 1), tokens: maxBurst, filled: time.Now()}
}

// allow takes a token from the bucket, and reports whether the request is
// within the rate limit.
func (t *tenant) allow(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tokens = min(maxBurst, t.tokens+maxRate*now.Sub(t.filled).Seconds())
	t.filled = now
	if t.tokens < 1 {
		return false
	}
	t.tokens--
	return true
}

// acquire acquires the lock. The caller releases it by receiving from
// [tenant.lock].
func (t *tenant) acquire(ctx context.Context) error {
	select {
	case t.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (t *tenant) file(register string) string {
	return filepath.Join(t.folder, register+registerSuffix)
}

// A register's file has the version in its first line, followed by the content.

// open returns the version and the content of a register. The caller closes the content. If the
// register has no content, the version is "" and the reader nil.
func (t *tenant) open(register string) (version string, content io.ReadCloser, err error) {
	file, err := os.Open(t.file(register)) //nolint:gosec // isName has seen the name
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, nil
	}
	if err != nil {
		return "", nil, err
	}
	r := bufio.NewReaderSize(file, 512)
	version, err = r.ReadString('\n')
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("%s has no version: %w", file.Name(), err), file.Close())
	}
	return version[:len(version)-1], struct {
		io.Reader
		io.Closer
	}{r, file}, nil
}

// receive writes a request body to a temporary file with a new version. The version is random, so none is ever used
// again, not even for equal content or after a deletion.
func (t *tenant) receive(content io.Reader) (upload, version string, err error) {
	file, err := os.CreateTemp(t.folder, "*"+uploadSuffix)
	if err != nil {
		return "", "", err
	}
	version = `"` + rand.Text() + `"`
	_, err = fmt.Fprintln(file, version)
	if err == nil {
		_, err = io.Copy(file, content)
	}
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		err = errors.Join(err, os.Remove(file.Name())) //nolint:gosec // isName has seen the name
	}
	return file.Name(), version, err
}

// swap replaces a register if the precondition holds for its version, and
// returns the new version. The precondition is checked once the whole body has
// arrived.
func (t *tenant) swap(ctx context.Context, register string, content io.Reader, holds func(version string) error) (string, error) {
	upload, version, err := t.receive(content)
	if err != nil {
		return "", err
	}
	defer os.Remove(upload) // fails harmlessly after the rename
	if err := t.acquire(ctx); err != nil {
		return "", err
	}
	now, old, err := t.open(register)
	if old != nil {
		old.Close()
	}
	if err == nil {
		err = holds(now)
	}
	if err == nil && now == "" {
		err = t.hasRoom()
	}
	if err == nil {
		err = os.Rename(upload, t.file(register)) //nolint:gosec // isName has seen the name
	}
	if err != nil {
		<-t.lock
		return "", err
	}
	return version, t.syncAndRelease()
}

// remove deletes a register.
func (t *tenant) remove(ctx context.Context, register string) error {
	if err := t.acquire(ctx); err != nil {
		return err
	}
	if err := os.Remove(t.file(register)); err != nil { //nolint:gosec // isName has seen the name
		<-t.lock
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	return t.syncAndRelease()
}

// syncAndRelease makes a change durable and releases the lock. If the sync fails, the
// state after a crash is unknown, so it keeps the lock to stop anyone from
// reading data that may not last.
func (t *tenant) syncAndRelease() error {
	if err := syncDir(t.folder); err != nil {
		return syncError{err}
	}
	<-t.lock
	return nil
}

// syncError is a failed sync, after which the server must restart.
type syncError struct{ error }

// hasRoom returns an error if the cluster may not create another register.
func (t *tenant) hasRoom() error {
	files, err := os.ReadDir(t.folder)
	n := 0
	for _, file := range files {
		if isRegister(file.Name()) {
			n++
		}
	}
	if n >= maxRegisters {
		return failure{http.StatusInsufficientStorage, "TooManyRegisters"}
	}
	return err
}
