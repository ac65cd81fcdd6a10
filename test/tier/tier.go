// Package tier moves a slow test out of `make test`. Call one of its functions as the test's first statement, where
// the command in test/suites finds it.
package tier

import (
	"flag"
	"testing"
)

// CI leaves a test to `make ci`. Plain `go test` runs it too.
func CI(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("`make ci` runs this test")
	}
}

// Verify leaves a test to `make verify`. `go test` runs it only if -run selects it.
func Verify(t testing.TB) {
	t.Helper()
	if testing.Short() || flag.Lookup("test.run").Value.String() == "" {
		t.Skip("`make verify` runs this test, and so does `go test -run`")
	}
}
