package testkit

import (
	"testing"
	"time"
)

// waitLimit is long: a condition that comes about late on a busy machine is no failure.
const waitLimit = time.Minute

// Eventually asks every 2 ms until done says yes. It is for what nobody tells of, as the state of
// another process.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(waitLimit); !done(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", waitLimit, what)
		}
	}
}
