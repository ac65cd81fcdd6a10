package simulate

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestSteady runs five minutes of each profile, or as many hours as the flag -hours says.
func TestSteady(t *testing.T) {
	length := 5 * time.Minute
	if *hours > 0 {
		length = time.Duration(*hours * float64(time.Hour))
	}
	for _, name := range slices.Sorted(maps.Keys(Steady)) {
		t.Run(name, func(t *testing.T) {
			setRandom(t, *firstSeed)
			s := RunSteady(t, *firstSeed, Steady[name], length)
			t.Logf("%s, %s", name, s)
			if s.Changes+s.Lapses+len(s.Broken) > 0 {
				t.Errorf("the holder has not stayed: %q\n%s", s.Broken, s.Timeline)
			}
		})
	}
}

// A lease lasts 0.75 × detect and is renewed every 0.15 × detect, so it outlasts a stall of 0.55 × detect at any phase.
// Raft's own timeouts must not end it earlier.
func TestAHolderKeepsItsLeaseThroughShortStalls(t *testing.T) {
	const detect = 500 * time.Millisecond
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: detect})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(10 * time.Second)
		holder := w.serving(true)
		standbys := slices.DeleteFunc(w.alive(), func(d *vipd) bool { return d == holder })
		standbys[0].process.stop() // otherwise its answers hide a late report of the other's to Raft
		defer standbys[0].process.resume()
		for range 100 {
			time.Sleep(detect + w.random.upTo(detect))
			holder.process.stop()
			time.Sleep(detect * 55 / 100)
			holder.process.resume()
		}
		time.Sleep(2 * detect)
		w.mu.Lock()
		defer w.mu.Unlock()
		if s := w.steadiness; s.Changes+s.Lapses > 0 {
			t.Errorf("%s\n%s", s, w.timeline)
		}
	})
}

func TestAHolderThatDoesNotStayIsSeen(t *testing.T) {
	for name, test := range map[string]struct {
		happens func(a, b *vipd)
		want    Steadiness
	}{
		"it renews": {func(a, _ *vipd) {
			time.Sleep(600 * time.Millisecond)
			open(a, time.Second)
		}, Steadiness{Renewals: 1, Gap: 600 * time.Millisecond, Least: 400 * time.Millisecond}},
		"its lease runs out": {func(a, _ *vipd) {
			time.Sleep(time.Second)
			open(a, time.Second)
		}, Steadiness{Lapses: 1}},
		"it lets go": {func(a, _ *vipd) {
			open(a, 0)
			open(a, time.Second)
		}, Steadiness{Lapses: 1}},
		"another holds": {func(a, b *vipd) {
			open(a, 0)
			open(b, time.Second)
		}, Steadiness{Changes: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1, Profile{Nodes: 2, Detect: time.Second})
				a, b := w.hosts[0].spawn(), w.hosts[1].spawn()
				a.host.clock.rate = 1
				open(a, time.Second)
				test.happens(a, b)
				got := w.steadiness
				if got.Renewals != test.want.Renewals || got.Changes != test.want.Changes || got.Lapses != test.want.Lapses ||
					got.Gap != test.want.Gap || got.Least != test.want.Least {
					t.Errorf("got %s, want %s", got, test.want)
				}
			})
		})
	}
}

func TestStarvationIsMostlyShortAndBounded(t *testing.T) {
	c, s := newRandom(1, 1), starved
	var waits, stops []time.Duration
	for range 10_000 {
		waits, stops = append(waits, s.wait(c)), append(stops, s.stop(c))
	}
	slices.Sort(waits)
	slices.Sort(stops)
	for _, drawn := range []struct {
		name        string
		all         []time.Duration
		least, most time.Duration
		median      time.Duration // at most
	}{
		{"waits", waits, 0, s.MostWait, 0},
		{"stops", stops, s.Stop, s.MostStop, 2 * s.Stop},
	} {
		least, median, most := drawn.all[0], drawn.all[len(drawn.all)/2], drawn.all[len(drawn.all)-1]
		if least < drawn.least || most > drawn.most || most < drawn.most/3 || median > drawn.median {
			t.Errorf("%s: %s, %s, %s", drawn.name, least, median, most)
		}
	}
}
