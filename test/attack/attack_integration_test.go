//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/tier"
)

// Bounds of time are left to the command itself, since other tests run on the machine.
func TestAShortAttack(t *testing.T) {
	tier.Verify(t)
	only := []string{
		"none", "idle-spread", "inside-churn", "garbage", "old-frame", "hello-huge", "renegotiate", "foreign-ca", "join-tokens", "join-bodies", "join-words",
		"new-words", "joiner", "removed", "probe-spread", "probe-header", "socket-deaf", "socket-orders",
	}
	vipd, err := lab.BuildVipd(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	rows, err := (&siege{seconds: 0.5, only: strings.Join(only, ",")}).run(t.Context(), vipd, &out)
	t.Log(out.String())
	if err != nil {
		t.Fatal(err)
	}
	if want := len(only) + 1; len(rows) != want {
		t.Errorf("%d rows, want %d", len(rows), want)
	}
	for _, r := range rows {
		for _, fault := range r.faults {
			t.Errorf("%s: %s", r.attack.name, fault)
		}
	}
}
