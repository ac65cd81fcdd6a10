package storetest

import (
	"crypto/rand"
	"errors"
	"sync"
	"testing"

	"github.com/vipd/vipd/internal/store"
)

// Contract tests the guarantees of a [store.Register]. r must be empty.
func Contract(t *testing.T, r store.Register) {
	t.Helper()
	if _, _, err := r.Read(t.Context(), ""); !errors.Is(err, store.ErrNone) {
		t.Fatalf("reading a register without content: got %v, want ErrNone", err)
	}
	refused(t, r, "1", "a write to a version of a register without content")
	first := swapped(t, r, "", "one")
	refused(t, r, "", "a second creation")
	holds(t, r, "one", first)
	if _, _, err := r.Read(t.Context(), first); !errors.Is(err, store.ErrUnchanged) {
		t.Errorf("reading the version that is known: got %v, want ErrUnchanged", err)
	}
	second := swapped(t, r, first, "two")
	third := swapped(t, r, second, "three")
	if first == second || first == third || second == third {
		t.Errorf("two contents share a version: %q, %q, %q", first, second, third)
	}
	refused(t, r, first, "a write to a version that is gone")
	holds(t, r, "three", third)
	if _, v, err := r.Read(t.Context(), first); err != nil || v != third {
		t.Errorf("reading after a change: got version %q (%v), want %q", v, err, third)
	}
	latest := third
	for range 5 {
		latest = oneWins(t, r, latest)
	}
}

// oneWins verifies that exactly one of several concurrent writers replaces a version, and returns the new one.
func oneWins(t *testing.T, r store.Register, is store.Version) store.Version {
	t.Helper()
	// That is twice the writers of a witness. SeaweedFS answers concurrent writers one at a time, after growing pauses,
	// and needs longer for eight than a request may take.
	const writers = 4
	type write struct {
		content string
		version store.Version
	}
	won := make(chan write, writers)
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			content := rand.Text()
			version, err := r.Swap(t.Context(), is, []byte(content))
			switch {
			case err == nil:
				won <- write{content, version}
			case !errors.Is(err, store.ErrConflict):
				t.Errorf("writing at once: %v", err)
			}
		})
	}
	all.Wait()
	if len(won) != 1 {
		t.Fatalf("%d of %d writers have replaced the same version", len(won), writers)
	}
	winner := <-won
	holds(t, r, winner.content, winner.version)
	return winner.version
}

func swapped(t *testing.T, r store.Register, is store.Version, content string) store.Version {
	t.Helper()
	v, err := r.Swap(t.Context(), is, []byte(content))
	if err != nil || v == "" {
		t.Fatalf("writing to version %q: got version %q and %v", is, v, err)
	}
	return v
}

func refused(t *testing.T, r store.Register, is store.Version, what string) {
	t.Helper()
	if _, err := r.Swap(t.Context(), is, []byte("wrong")); !errors.Is(err, store.ErrConflict) {
		t.Errorf("%s: got %v, want ErrConflict", what, err)
	}
}

func holds(t *testing.T, r store.Register, content string, version store.Version) {
	t.Helper()
	got, v, err := r.Read(t.Context(), "")
	if err != nil || string(got) != content || v != version {
		t.Errorf("got %q of version %q (%v), want %q of version %q", got, v, err, content, version)
	}
}
