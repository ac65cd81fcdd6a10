package simulate

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

// Monitoring asks each host, and a host that is asked asks no other host. So each host must know by
// itself whether it holds, and a follower that there is a leader.
func TestScrapesOfAllHostsNameOneHolder(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 500 * time.Millisecond})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(10 * time.Second)
		before := w.serving(true)
		w.compareScrapes(t, 3)
		before.lose()
		time.Sleep(10 * time.Second)
		w.compareScrapes(t, 2)
		for _, d := range w.alive() {
			if got := d.session.Scrape().Changes.Loss; got != 1 {
				t.Errorf("%s has seen %d holders lost, want 1", d.host.name, got)
			}
		}
	})
}

// compareScrapes scrapes all hosts that are left.
func (w *world) compareScrapes(t *testing.T, reachable int) {
	t.Helper()
	var holders []string
	for _, d := range w.alive() {
		s := d.session.Scrape()
		if s.Holder != nil {
			holders = append(holders, s.Holder.Name)
			if q := s.Cluster.Quorum.Reachable; q == nil || *q != reachable {
				t.Errorf("%s does not reach %d voters: %v", d.host.name, reachable, q)
			}
		}
		if !slices.ContainsFunc(s.Cluster.Members, func(m control.Member) bool { return m.Leader }) {
			t.Errorf("%s knows no leader", d.host.name)
		}
	}
	if diff := cmp.Diff([]string{w.serving(true).host.name}, holders); diff != "" {
		t.Errorf("holders (-want +got):\n%s", diff)
	}
}
