//go:build integration

package lab

import (
	"context"
	"strings"
	"testing"
	"time"
)

// When the holder is lost, the other host takes over by the vote of the witness, and says so.
func TestTwoHostsHoldWithAWitnessInAStore(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	store, err := l.StartStore(20 * time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	binary := vipdOf(t)
	for _, h := range l.Hosts {
		lines, err := h.UseStore()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: lines}); err != nil {
			t.Fatal(err)
		}
	}
	prober, err := l.StartProber()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*long)
	defer cancel()
	if err := l.FormCluster(ctx); err != nil {
		t.Fatal(err)
	}
	if err := l.AddWitness(ctx, store); err != nil {
		t.Fatal(err)
	}
	holder, err := l.Agreed(ctx)
	if err != nil {
		t.Fatal(err)
	}
	other := l.Others(holder)[0]

	if err := holder.Crash(); err != nil {
		t.Fatal(err)
	}
	if err := WaitFor(long, func() (bool, error) { return prober.Answering() == other, nil }); err != nil {
		t.Fatalf("%s does not take over from %s: %v", other, holder, err)
	}
	r, err := other.Vipd(ctx, "witness", "status")
	if err != nil || !strings.Contains(r.Stdout, "DEGRADED") {
		t.Errorf("vipd witness status on %s: %v: %s%s", other, err, r.Stdout, r.Stderr)
	}
	if two := prober.Timeline(0).Overlaps(); len(two) > 0 {
		t.Errorf("two hosts answered: %v", two)
	}
}
