package datadir

import (
	"errors"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file turns a write that fails into one that hangs: it is repeated, and returns only when it has succeeded. So the
// member acknowledges no entry and casts no vote that the disk may lack, Raft never sees an error that it would pass
// over, and the member goes on by itself once the disk works. Heartbeats need no disk, and go on meanwhile.

// The pause between two attempts grows from the first to the second. It stays short, so that hosts which share their
// storage recover together.
const (
	firstPause = 20 * time.Millisecond
	maxPause   = 400 * time.Millisecond
)

// keyProbe is the key that is written only to see whether the disk works again. Nothing reads it.
const keyProbe = "vipd/test"

// Started tells the store that Raft is running on its own goroutines. From then on, failed writes are repeated.
func (s *Store) Started() {
	s.started.Store(true)
	if s.unwritten != nil {
		s.startProbe(s.unwritten)
	}
}

// GiveUp ends the repetitions, so that Raft can shut down on a disk that fails. Those writes, and later ones that
// fail, return their errors.
func (s *Store) GiveUp() {
	if h := s.health; h != nil {
		h.probeMu.Lock()
		defer h.probeMu.Unlock()
		h.giveUp()
	}
}

// repeats reports whether failures are repeated, or were until [Store.GiveUp].
func (s *Store) repeats() bool { return s.health != nil && s.started.Load() }

// once runs a write under the watchdog, and returns its error.
func (s *Store) once(write func() error) error {
	if s.health != nil {
		defer s.health.watchdog.watch()()
	}
	return write()
}

// persist runs a write under the watchdog until it succeeds. The write must be idempotent, since a failed one may have
// taken effect.
func (s *Store) persist(write func() error) error {
	err := s.once(func() error {
		err := write()
		if err == nil || !s.repeats() {
			return err
		}
		return s.repeat(err, write)
	})
	if err == nil { // so that no vote waits in [Store.Admit] behind another write
		s.confirmed.Store(true)
	}
	return err
}

// repeat repeats an operation that has failed with err. The caller must run it under the watchdog.
func (s *Store) repeat(err error, operation func() error) error {
	h := s.health
	defer h.watchdog.fail(err)()
	for attempt := 0; err != nil; attempt++ {
		h.failed.Send()
		if !wait.Sleep(h.patience, wait.Backoff(attempt, firstPause, maxPause)) {
			return err
		}
		err = operation()
	}
	return nil
}

// attempt runs a write whose caller can do without it. After a failure, a probe takes its place among the repeated
// writes, so that even an idle member reports the disk, and notices when it works again.
func (s *Store) attempt(write func() error) error {
	err := s.once(write)
	if err != nil && s.repeats() {
		s.startProbe(err)
	}
	return err
}

// startProbe starts the probe after a write has failed with cause, unless it is running.
func (s *Store) startProbe(cause error) {
	h := s.health
	h.probeMu.Lock()
	defer h.probeMu.Unlock()
	if h.probing || h.patience.Err() != nil {
		return
	}
	h.probing = true
	h.probes.Go(func() {
		probe := func() error { return s.Disk.Set([]byte(keyProbe), []byte{1}) }
		_ = s.once(func() error { return s.repeat(cause, probe) }) // it fails only when the store closes
		h.probeMu.Lock()
		defer h.probeMu.Unlock()
		h.probing = false
	})
}

// read runs a read, and repeats it like a write while the disk does not return the data. Raft would panic at that error,
// and other callers would take it for a missing key.
func (s *Store) read(read func() error) error {
	err := read()
	if !errors.Is(err, errUnreadable) || !s.repeats() {
		return err
	}
	again := func() error {
		err = read()
		if errors.Is(err, errUnreadable) {
			return err
		}
		return nil
	}
	_ = s.once(func() error { return s.repeat(err, again) }) // err has the last result
	return err
}
