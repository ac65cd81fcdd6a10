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

	"github.com/vipd/vipd/hint"
)

// Speed is a store's latency as seen from this host.
type Speed struct {
	Read, Write  time.Duration // medians
	SlowestWrite time.Duration // of 5 to 20 writes
}

const (
	rounds     = 20 // maximum races within raceFor, and measured writes within measureFor
	attempts   = 3
	fewest     = 5 // minimum number of measured writes
	writers    = 8 // concurrent writers
	raceFor    = 10 * time.Second
	measureFor = 3 * time.Second
	bulk       = 400_000          // bytes; more than the buffers along the path hold
	answerIn   = 10 * time.Second // per request
	standstill = 2 * time.Second  // for a write while another is stalled, and for cleanup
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
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), standstill)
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
	object object
	is     Version // the current version
	speed  Speed
}

// swap writes random content.
func (t *trial) swap(ctx context.Context, is Version) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	return t.object.Swap(ctx, is, []byte(rand.Text()))
}

// next replaces the current version, without competing writers.
func (t *trial) next(ctx context.Context) error {
	next, err := t.swap(ctx, t.is)
	if errors.Is(err, ErrConflict) {
		return unsafe("it refuses a write to the newest version")
	}
	if err == nil {
		t.is = next
	}
	return err
}

// refuses verifies that a write conditional on a wrong version has no effect.
// Some servers close the connection when they reject it, which the following
// read discovers.
func (t *trial) refuses(ctx context.Context, is Version, otherwise string) error {
	_, err := t.swap(ctx, is)
	if err == nil {
		return unsafe(otherwise)
	}
	if !errors.Is(err, ErrConflict) {
		return err
	}
	now, err := t.version(ctx)
	if err == nil && now != t.is {
		return unsafe("it has made a write that it had refused")
	}
	return err
}

// version reads the current version.
func (t *trial) version(ctx context.Context) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	_, now, err := t.object.Read(ctx, "")
	return now, err
}

func unsafe(why string) error {
	return hint.New("this store can't keep two hosts apart: "+why, "take another store: docs/witness.md lists some")
}

func (t *trial) create(ctx context.Context) error {
	if err := t.next(ctx); err != nil {
		return err
	}
	return t.refuses(ctx, "", "it creates an object that is there already")
}

func (t *trial) replace(ctx context.Context) error {
	old := t.is
	if err := t.next(ctx); err != nil {
		return err
	}
	return t.refuses(ctx, old, "it replaces another version than the one that was named")
}

func (t *trial) measure(ctx context.Context) error {
	var reads, writes []time.Duration
	for began := time.Now(); len(writes) < fewest || len(writes) < rounds && time.Since(began) < measureFor; {
		start := time.Now()
		if err := t.next(ctx); err != nil {
			return err
		}
		writes = append(writes, time.Since(start))
		start = time.Now()
		if _, _, err := t.object.Read(ctx, t.is); err != nil && !errors.Is(err, ErrUnchanged) {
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
	for start, round := time.Now(), 0; round < rounds && time.Since(start) < raceFor; round++ {
		won, err := t.together(ctx)
		if len(won) > 1 {
			return unsafe(fmt.Sprintf("%d of %d writers have replaced the same version", len(won), writers))
		}
		now, wrong := t.version(ctx)
		switch {
		case wrong != nil:
			return wrong
		case err == nil && now != append(won, t.is)[0]:
			return unsafe("it has lost a write, or made one that it had refused")
		}
		t.is, failed = now, err
		wins += len(won)
	}
	if wins == 0 {
		return fmt.Errorf("of %d that write at once, nobody ever succeeds: %w", writers, cmp.Or(failed, ErrConflict))
	}
	return nil
}

// together runs one round. It returns the winners' versions and one of the
// errors other than ErrConflict.
func (t *trial) together(ctx context.Context) (won []Version, failed error) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for range writers {
		all.Go(func() {
			v, err := t.swap(ctx, t.is)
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
	content := []byte(strings.Repeat(rand.Text(), bulk/26))
	pause := &halt{reached: make(chan struct{}), on: make(chan struct{})}
	slow := uploadOf(content)
	slow.body = io.MultiReader(bytes.NewReader(content[:bulk/2]), pause, bytes.NewReader(content[bulk/2:]))
	var late error
	ended := make(chan struct{})
	long, cancel := context.WithTimeout(ctx, 3*answerIn)
	defer cancel()
	go func() {
		defer close(ended)
		_, late = t.object.put(long, t.is, slow)
	}()
	select {
	case <-pause.reached:
	case <-ended:
		close(pause.on)
		return fmt.Errorf("an upload of %d bytes: %w", bulk, cmp.Or(late, errors.New("the store accepts it before it has arrived")))
	}
	next, err := t.pass(long)
	close(pause.on)
	if err != nil {
		cancel()
		<-ended
		return err
	}
	<-ended
	t.is = next
	now, failed := t.version(ctx)
	if late == nil || failed == nil && now != next {
		return unsafe("an upload that comes late replaces what was written meanwhile")
	}
	return failed
}

// pass writes while an upload is stalled.
func (t *trial) pass(ctx context.Context) (Version, error) {
	time.Sleep(t.speed.SlowestWrite + 100*time.Millisecond) // let the first half arrive
	ctx, cancel := context.WithTimeout(ctx, standstill)
	defer cancel()
	next, err := t.swap(ctx, t.is)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrConflict) {
		return "", hint.Explain(err, fmt.Sprintf("this store lets nobody write while an upload stands still: a host that dies in a write would hold up the others (%v)", err),
			"take another store: docs/witness.md lists some")
	}
	if err != nil {
		return "", fmt.Errorf("a write while an upload stands still: %w", err)
	}
	return next, nil
}

// halt is an empty reader that blocks until [halt.on] is closed.
type halt struct{ reached, on chan struct{} }

func (h *halt) Read([]byte) (int, error) {
	close(h.reached)
	<-h.on
	return 0, io.EOF
}

// delete deletes the object, as an operator might, and verifies that a late
// write does not recreate it.
func (t *trial) delete(ctx context.Context) error {
	if err := t.object.remove(ctx); err != nil {
		return fmt.Errorf("delete a scratch object: %w", err)
	}
	_, err := t.swap(ctx, t.is)
	if err == nil {
		return unsafe("a late write brings a deleted object back")
	}
	if _, err := t.version(ctx); !errors.Is(err, ErrNone) {
		return fmt.Errorf("read an object that was deleted: got %w, want %w", err, ErrNone)
	}
	return nil
}
