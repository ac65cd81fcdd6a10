package downtime

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
)

func outageAt(second int64) time.Time { return time.Unix(second, 0).UTC() }

func down(term uint64, second int64) Sighting {
	return Sighting{Began: outageAt(second), Term: term}
}

func up(term uint64, second int64) Sighting {
	return Sighting{Began: outageAt(second), Term: term, Up: true}
}

func TestOutageLastsUntilSomeHolderHasTheServiceUp(t *testing.T) {
	for name, test := range map[string]struct {
		sightings []Sighting
		starts    []Start
		want      string
		writes    int
	}{
		"no failure":     {[]Sighting{up(1, 1), up(2, 2)}, nil, "", 0},
		"without a move": {[]Sighting{down(1, 1), down(1, 2), up(1, 5), up(1, 6)}, nil, "1-5 ", 2},
		"across moves":   {[]Sighting{down(1, 1), down(2, 2), down(3, 3), up(3, 45)}, []Start{{2, outageAt(2)}, {3, outageAt(44)}}, "1-45 ", 4},
		"two":            {[]Sighting{down(1, 1), up(2, 2), down(2, 7), up(2, 9)}, nil, "1-2 7-9 ", 4},
		"no sighting":    {[]Sighting{down(1, 1), up(3, 900)}, []Start{{1, outageAt(0)}, {2, outageAt(3)}}, "1-3 ", 2},
		"a slow clock":   {[]Sighting{down(1, 10), up(2, 4)}, nil, "10-10 ", 2},
	} {
		var list []Outage
		got, writes := "", 0
		for _, s := range test.sightings {
			var changed bool
			if list, changed = WithSighting(list, s, test.starts); changed {
				writes++
			}
		}
		for _, o := range list {
			got += fmt.Sprintf("%d-%d ", o.Began.Unix(), o.Ended.Unix())
		}
		if got != test.want || writes != test.writes {
			t.Errorf("%s: %q in %d writes", name, got, writes)
		}
	}
}

func TestListKeepsTheNewestOutages(t *testing.T) {
	var list []Outage
	for i := range int64(2 * maxOutages) {
		list, _ = WithSighting(list, down(1, 2*i), nil)
		list, _ = WithSighting(list, up(1, 2*i+1), nil)
	}
	if len(list) != maxOutages || list[0].Began != outageAt(2*maxOutages) {
		t.Errorf("%d outages from %v on", len(list), list[0].Began)
	}
}

func TestOutageKeepsItsStoredForm(t *testing.T) {
	const want = `{"began":"1970-01-01T00:00:01Z","ended":"1970-01-01T00:00:02Z","host":"vm1","reason":"why","term":3}`
	if got, _ := json.Marshal(Outage{outageAt(1), outageAt(2), "vm1", "why", 3}); string(got) != want {
		t.Errorf("got %s", got)
	}
}
