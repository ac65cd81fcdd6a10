package storetest

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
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
	oneWins(t, r, third)
}

// oneWins verifies that exactly one of many concurrent writers replaces a
// version.
func oneWins(t *testing.T, r store.Register, is store.Version) {
	t.Helper()
	var writers sync.WaitGroup
	var won atomic.Int32
	for i := range 8 {
		writers.Go(func() {
			_, err := r.Swap(t.Context(), is, fmt.Append(nil, i))
			switch {
			case err == nil:
				won.Add(1)
			case !errors.Is(err, store.ErrConflict):
				t.Errorf("writing at once: %v", err)
			}
		})
	}
	writers.Wait()
	if n := won.Load(); n != 1 {
		t.Errorf("%d of 8 writers have replaced the same version", n)
	}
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
