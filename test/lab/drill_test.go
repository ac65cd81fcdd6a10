//go:build integration

package lab

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
)

// The members measure with a real service what the prober of the lab sees as well.
func TestDrills(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	s := bareSession(t)
	for _, h := range s.Hosts {
		if err := h.IP("route add " + s.Floating.String() + "/32 dev eth0"); err != nil { // the members are neighbours
			t.Fatal(err)
		}
		s.install(t, h, VipdConfig{Binary: binary, Detect: detect, More: "drill: {probe: 80}"})
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"transfer", "stop", "crash"} {
		holder := s.whole(t)
		from := s.prober.Now()
		text := s.types(t, holder, 0, "drill", kind, "-o", "json")
		t.Log(text)
		var d control.Drill
		if err := json.Unmarshal([]byte(text), &d); err != nil {
			t.Fatal(err)
		}
		seen := s.prober.Timeline(from)
		t.Log(seen.Summary())
		told := slices.ContainsFunc(d.Steps, func(s control.DrillStep) bool { return s.Host == d.From && strings.HasPrefix(s.What, "notify ") })
		if seen.Overlap() != 0 || d.To == d.From || !told {
			t.Errorf("%s: the report does not fit", kind)
		}
		if len(d.Views) != 1 || d.Views[0].Two != "no" || d.To != d.Foretold {
			t.Errorf("%s: it did not go as foretold", kind)
		}
		if crashed := d.Outage != nil && d.Outage.Duration() > detect/2; crashed != (kind == "crash") {
			t.Errorf("%s: no answer for %v", kind, d.Outage)
		}
	}
}
