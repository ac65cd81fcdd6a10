package readiness

import (
	"slices"
	"testing"
	"time"
)

func TestPublishDeliversAtOnceAndWaitsForNoPeerThatFails(t *testing.T) {
	for name, c := range map[string]struct{ cut, silent string }{
		"all answer":     {},
		"a blocked link": {cut: "vm1>vm2 vm2>vm1"},
		"a peer is down": {cut: "vm1>vm2 vm2>vm1", silent: "vm2"},
	} {
		t.Run(name, func(t *testing.T) {
			withHosts(t, func(h *hosts) {
				h.after(time.Minute, func() {
					h.cutLinks(c.cut)
					h.silent = c.silent
				})
				h.after(0, func() { h.terms["vm1"] = 80 })
				began := time.Now()
				h.monitors["vm1"].Publish(h.Context())
				if took := time.Since(began); took > 10*time.Millisecond {
					h.Errorf("it has taken %s", took)
				}
				if term := h.knows("vm3").Reports["vm1"].Groups[""].CloudTerm; term != 80 {
					h.Errorf("vm3 knows the term %d", term)
				}
			})
		})
	}
}

func TestKnowledgeHasTheListingsThatAHostOffers(t *testing.T) {
	m := NewMonitor(Config{})
	m.offer("id", storedListing{MayDiffer: []string{"hooks"}})
	if got := m.Knowledge("vm1").Listings["id"]; !slices.Equal(got.MayDiffer, []string{"hooks"}) {
		t.Errorf("got %+v", got)
	}
}
