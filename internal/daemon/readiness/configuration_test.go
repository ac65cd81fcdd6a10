package readiness

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hostreport"
)

// configure makes the member with that index report a file with some keys.
func (s *scene) configure(t *testing.T, i int, keys string) {
	t.Helper()
	name := s.Members[i].Name
	text := fmt.Sprintf("node: {name: %s, address: 192.0.2.%d}\n", name, 4+i) +
		"vip: {interface: lo, addresses: [192.0.2.20]}\n"
	cfg, err := config.Vet("-", strings.NewReader(text+keys))
	if err != nil {
		t.Fatal(err)
	}
	id, listing := new(ownListing).get(cfg, s.Members, nil)
	s.Listings[id] = listing.Listing
	s.set(name, hostreport.Part{Listing: id})
}

func TestComparisonWarnsWithTheCodeOfEachKey(t *testing.T) {
	const (
		notify   = "hooks: {notify: /bin/a}"
		fence    = "hooks: {notify: /bin/a, fence: /bin/b}"
		unlisted = "no listing"
	)
	for name, c := range map[string]struct {
		files []string
		then  func(*scene)
		state State
		want  string
	}{
		"own names": {
			[]string{"hooks: {notify: /bin/a vm1 vm2}", "hooks: {notify: /bin/a vm2 vm1}", unlisted}, nil, Ready, "",
		},
		"the successor lacks a hook": {
			[]string{notify, "", notify},
			nil, Unknown,
			"config_differs vm2: vm1 and vm2 have different settings: only vm1 has hooks.notify",
		},
		"another standby does": {
			[]string{notify, notify, ""},
			nil, Ready,
			"config_differs vm3: vm1 and vm3 have different settings: only vm1 has hooks.notify",
		},
		"that is intended": {[]string{notify, "", notify + "\nmay_differ: [hooks]"}, nil, Ready, ""},
		"it has stopped": {
			[]string{notify, notify, ""}, func(s *scene) { s.Members[2].Stopped = true }, NotReady, "",
		},
		"only a standby fences": {
			[]string{notify, notify, fence},
			nil, Ready,
			"setting_missing vm1: vm1 and vm3 have different settings: only vm3 has hooks.fence",
		},
		"another order": {
			[]string{"services: [a, b]", "services: [b, a]", unlisted},
			nil, Unknown,
			"setting_missing vm2: vm1 and vm2 have different settings: services",
		},
		"other liveness": {
			[]string{"services: [{unit: a, liveness: 80}]", "services: [a]", unlisted},
			nil, Unknown,
			"checks_differ vm2: vm1 and vm2 have different checks: only vm1 has services[a.service].liveness",
		},
		"one key is missing, and another differs": {
			[]string{"hooks: {event: /bin/a, notify: /bin/b}", "hooks: {notify: /bin/c}", unlisted},
			nil, Unknown,
			"config_differs vm2: vm1 and vm2 have different settings: hooks.notify, only vm1 has hooks.event",
		},
		"the holder has no listing": {
			[]string{unlisted, "grace: 1s", ""},
			nil, Ready,
			"config_differs vm3: vm2 and vm3 have different settings: grace",
		},
		"no listing, and the same VIPs": {
			[]string{notify, unlisted, notify},
			func(s *scene) { s.Members[1].Addresses = []string{"192.0.2.20/32"} },
			Ready, "",
		},
		"no listing, and other VIPs": {
			[]string{notify, notify, unlisted},
			func(s *scene) { s.Members[2].Addresses = []string{"192.0.2.20/24"} },
			Ready, "vips_differ vm3: vm1 and vm3 have different VIPs: vip.addresses[192.0.2.20]",
		},
		"a listing is not fetched yet": {
			[]string{notify, notify, notify},
			func(s *scene) { s.set("vm2", hostreport.Part{Listing: "new"}) },
			Unknown, "",
		},
	} {
		s := newScene()
		s.Listings = make(map[string]drift.Listing)
		for i, keys := range c.files {
			if keys != unlisted {
				s.configure(t, i, keys)
			}
		}
		if c.then != nil {
			c.then(s)
		}
		var got []string
		for _, d := range newView(s.Status, "", s.Knowledge).configWarnings() {
			got = append(got, fmt.Sprintf("%s %s: %s", d.Code, d.Subject, d.Text))
		}
		if state := Assess(s.Status, "", s.Knowledge).State; state != c.state || strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %s and %q, want %s and %q", name, state, got, c.state, c.want)
		}
	}
}
