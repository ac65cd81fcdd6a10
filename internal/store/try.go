package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// This file tests a store before a cluster relies on it. Some servers that call themselves compatible with S3 ignore
// the condition of a write, or check it only when the upload begins. Two hosts could then both get the witness's vote.
// So the test makes writers race for one version, and lets a quick write overtake a slow one. It can show that a store
// is faulty, but cannot prove that it is correct.

// Speed is a store's latency as seen from this host.
type Speed struct {
	Read, Write  time.Duration // medians
	SlowestWrite time.Duration // of 5 to 20 writes
}

const (
	rounds         = 20 // maximum races within raceFor, and measured writes within measureFor
	attempts       = 3
	minWrites      = 5 // minimum number of measured writes
	writers        = 8 // concurrent writers
	raceFor        = 10 * time.Second
	measureFor     = 3 * time.Second
	slowUploadSize = 400_000          // bytes; more than the buffers along the path hold
	trialTimeout   = 10 * time.Second // per request
	stallTimeout   = 2 * time.Second  // for a write while another is stalled, and for cleanup
)

// Try tests from this host whether the store supports conditional writes as
// [Register] requires, using a scratch object. If it does not, or is unusable,
// the error says why and what to do. Try takes a few seconds, and retries up to
// twice after a transient error.
func (s *Store) Try(ctx context.Context) (Speed, error) {
	for attempt := 1; ; attempt++ {
		speed, err := s.tryOnce(ctx)
		if !errors.Is(err, errTransient) || attempt == attempts {
			return speed, err
		}
		select {
		case <-time.After(time.Duration(attempt) * 250 * time.Millisecond):
		case <-ctx.Done():
			return speed, err
		}
	}
}

func (s *Store) tryOnce(ctx context.Context) (Speed, error) {
	t := &trial{object: object{s, s.transport, s.base + "try-" + strings.ToLower(rand.Text())}}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stallTimeout)
		defer cancel()
		_ = t.object.remove(ctx) // if this fails, [trial.delete] has failed too, or nothing works
	}()
	for _, step := range []func(context.Context) error{t.create, t.replace, t.measure, t.race, t.overtake, t.delete} {
		if err := step(ctx); err != nil {
			return Speed{}, err
		}
	}
	return t.speed, nil
}

// trial is one test run against a store.
type trial struct {
	object  object
	current Version // the current version
	speed   Speed
}

// swap writes random content.
func (t *trial) swap(ctx context.Context, is Version) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	return t.object.Swap(ctx, is, []byte(rand.Text()))
}

// next replaces the current version, without competing writers.
func (t *trial) next(ctx context.Context) error {
	next, err := t.swap(ctx, t.current)
	if errors.Is(err, ErrConflict) {
		return unsafeStoreError("it refuses a write to the newest version")
	}
	if err == nil {
		t.current = next
	}
	return err
}

// expectConflict verifies that a write conditional on a wrong version has no effect.
// Some servers close the connection when they reject it, which the following
// read discovers.
func (t *trial) expectConflict(ctx context.Context, is Version, otherwise string) error {
	_, err := t.swap(ctx, is)
	if err == nil {
		return unsafeStoreError(otherwise)
	}
	if !errors.Is(err, ErrConflict) {
		return err
	}
	now, err := t.version(ctx)
	if err == nil && now != t.current {
		return unsafeStoreError("it has made a write that it had refused")
	}
	return err
}

// version reads the current version.
func (t *trial) version(ctx context.Context) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	_, now, err := t.object.Read(ctx, "")
	return now, err
}

func unsafeStoreError(why string) error {
	return hint.New("this store cannot prevent split brain: "+why, "take another store: /usr/share/doc/vipd/docs/witness.md lists some")
}

func (t *trial) create(ctx context.Context) error {
	if err := t.next(ctx); err != nil {
		return err
	}
	return t.expectConflict(ctx, "", "it creates an object that is there already")
}

func (t *trial) replace(ctx context.Context) error {
	old := t.current
	if err := t.next(ctx); err != nil {
		return err
	}
	return t.expectConflict(ctx, old, "it replaces another version than the one that was named")
}

func (t *trial) measure(ctx context.Context) error {
	var reads, writes []time.Duration
	began := time.Now()
	for len(writes) < minWrites || (len(writes) < rounds && time.Since(began) < measureFor) {
		start := time.Now()
		if err := t.next(ctx); err != nil {
			return err
		}
		writes = append(writes, time.Since(start))
		start = time.Now()
		if _, _, err := t.object.Read(ctx, t.current); err != nil && !errors.Is(err, ErrUnchanged) {
			return err
		}
		reads = append(reads, time.Since(start))
	}
	slices.Sort(reads)
	slices.Sort(writes)
	t.speed = Speed{Read: reads[len(reads)/2], Write: writes[len(writes)/2], SlowestWrite: writes[len(writes)-1]}
	return nil
}

// race makes many writers replace the same version concurrently. A round may
// have no winner, since a busy server may reject all of them.
func (t *trial) race(ctx context.Context) error {
	wins := 0
	var failed error
	start := time.Now()
	for round := 0; round < rounds && time.Since(start) < raceFor; round++ {
		won, err := t.raceOnce(ctx)
		if len(won) > 1 {
			return unsafeStoreError(fmt.Sprintf("%d of %d writers have replaced the same version", len(won), writers))
		}
		now, wrong := t.version(ctx)
		switch {
		case wrong != nil:
			return wrong
		case err == nil && now != append(won, t.current)[0]:
			return unsafeStoreError("it has lost a write, or made one that it had refused")
		}
		t.current = now
		failed = err
		wins += len(won)
	}
	if wins == 0 {
		return fmt.Errorf("of %d that write at once, nobody ever succeeds: %w", writers, cmp.Or(failed, ErrConflict))
	}
	return nil
}

// raceOnce runs one round. It returns the winners' versions and one of the
// errors other than ErrConflict.
func (t *trial) raceOnce(ctx context.Context) (won []Version, failed error) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for range writers {
		all.Go(func() {
			v, err := t.swap(ctx, t.current)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				won = append(won, v)
			} else if !errors.Is(err, ErrConflict) {
				failed = err
			}
		})
	}
	all.Wait()
	return won, failed
}

// overtake stalls an upload halfway and makes another write before it
// continues, as happens when a host is partitioned or paused in the middle of a
// write. A store that checks the condition before it has the whole body lets
// the late upload win.
func (t *trial) overtake(ctx context.Context) error {
	content := []byte(strings.Repeat(rand.Text(), slowUploadSize/26))
	pause := &stallReader{reached: make(chan struct{}), resume: make(chan struct{})}
	slow := uploadOf(content)
	slow.body = io.MultiReader(bytes.NewReader(content[:slowUploadSize/2]), pause, bytes.NewReader(content[slowUploadSize/2:]))
	var late error
	ended := make(chan struct{})
	long, cancel := context.WithTimeout(ctx, 3*trialTimeout)
	defer cancel()
	go func() {
		defer close(ended)
		_, late = t.object.put(long, t.current, slow)
	}()
	select {
	case <-pause.reached:
	case <-ended:
		close(pause.resume)
		return fmt.Errorf("an upload of %d bytes: %w", slowUploadSize, cmp.Or(late, errors.New("the store accepts it before it has arrived")))
	}
	next, err := t.writeDuringStall(long)
	close(pause.resume)
	if err != nil {
		cancel()
		<-ended
		return err
	}
	<-ended
	t.current = next
	now, failed := t.version(ctx)
	if late == nil || (failed == nil && now != next) {
		return unsafeStoreError("an upload that comes late replaces what was written meanwhile")
	}
	return failed
}

// writeDuringStall writes while an upload is stalled.
func (t *trial) writeDuringStall(ctx context.Context) (Version, error) {
	time.Sleep(t.speed.SlowestWrite + 100*time.Millisecond) // let the first half arrive
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	next, err := t.swap(ctx, t.current)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrConflict) {
		return "", hint.Explain(err,
			fmt.Sprintf("this store lets nobody write while an upload is stalled: a host that dies in a write would hold up the others (%v)", err),
			"take another store: /usr/share/doc/vipd/docs/witness.md lists some")
	}
	if err != nil {
		return "", fmt.Errorf("a write while an upload is stalled: %w", err)
	}
	return next, nil
}

// stallReader is an empty reader that blocks until [stallReader.resume] is closed.
type stallReader struct{ reached, resume chan struct{} }

func (h *stallReader) Read([]byte) (int, error) {
	close(h.reached)
	<-h.resume
	return 0, io.EOF
}

// delete deletes the object, as an operator might, and verifies that a late
// write does not recreate it.
func (t *trial) delete(ctx context.Context) error {
	if err := t.object.remove(ctx); err != nil {
		return fmt.Errorf("delete a scratch object: %w", err)
	}
	_, err := t.swap(ctx, t.current)
	if err == nil {
		return unsafeStoreError("a late write brings a deleted object back")
	}
	if _, err := t.version(ctx); !errors.Is(err, ErrNone) {
		return fmt.Errorf("read an object that was deleted: got %w, want %w", err, ErrNone)
	}
	return nil
}
