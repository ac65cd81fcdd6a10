package control

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/test/testkit"
)

// scraped is what monitoring learns of the holder of full.
func scraped() Scrape {
	return Scrape{
		Status: full(), Term: 7, Relay: true, Changes: Changes{Operator: 3, Cloud: 4, Holder: 2, Loss: 1}, Unheld: 1234 * time.Millisecond,
		TotalDowntime: new(97 * time.Second),
		Scripts: []hooks.Tally{
			{Script: "notify", Calls: 9, Took: 900 * time.Millisecond},
			{Script: "fence", Calls: 2, Failures: 1, Timeouts: 1, Failed: true, Took: 30 * time.Second},
		},
		Tokens: []Token{
			{ID: "f00d", Expires: full().Time.Add(time.Hour), Left: 1},
			{ID: "cafe", Expires: full().Time.Add(time.Hour)},
			{ID: "beef", Expires: full().Time.Add(-time.Hour), Left: 1},
			{ID: "dead", Expires: full().Time.Add(time.Hour), Left: 1, Revoked: true},
		},
		Figures: Figures{
			Renewals: 4711, Lowest: 290 * time.Millisecond, Late: 3 * time.Millisecond, Dropped: 12, Announced: 18, Mended: 1,
			Writes:     Writes{Ended: 40, Took: 120 * time.Millisecond, Hangs: 1},
			RoundTrips: map[string]time.Duration{full().Cluster.Members[1].ID: 400 * time.Microsecond},
		},
	}
}

func TestTheMetricsAreStable(t *testing.T) {
	testkit.Golden(t, "testdata/metrics.txt", string(exposition([]Scrape{scraped()})))
}

// promtool refuses a text in which the samples of a metric do not stand together.
func TestTheSamplesOfAllGroupsStandTogether(t *testing.T) {
	top, web := scraped(), scraped()
	web.Group = "web"
	top.Groups = []Status{web.Status}
	text := string(exposition([]Scrape{top, web}))
	for _, want := range []string{
		"# TYPE vipd_gate_open gauge\nvipd_gate_open{group=\"vipd\"} 1\nvipd_gate_open{group=\"web\"} 1\n# HELP",
		"vipd_holder{group=\"vipd\",cluster=\"3f9c2b7e\",member=\"vm1\"} 1\nvipd_holder{group=\"web\",",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}

// Nobody holds where all addresses are in groups, and no alert may say so.
func TestAClusterWithoutAddressesHasNoHolder(t *testing.T) {
	top, web := scraped(), scraped()
	web.Group = "web"
	top.Groups, top.Holder, top.VIP.Addresses, top.Node.State = []Status{web.Status}, nil, nil, StateBackup
	for i := range top.Cluster.Members {
		top.Cluster.Members[i].Addresses = nil
	}
	text := string(exposition([]Scrape{top, web}))
	if regexp.MustCompile(`vipd_(holder|unheld)\w*{group="vipd"`).MatchString(text) ||
		!strings.Contains(text, `vipd_holder{group="web"`) {
		t.Error(text)
	}
	if found := top.holderFindings(); len(found) > 0 {
		t.Errorf("warnings: %q", found)
	}
}

// A group that was taken out of all files has no holder, and needs none.
func TestAnAbandonedGroupIsNotMissed(t *testing.T) {
	top, old := scraped(), scraped()
	old.Group, old.Holder, old.Cluster.Members = "old", nil, slices.Clone(old.Cluster.Members)
	for i := range old.Cluster.Members {
		old.Cluster.Members[i].Witness = true
	}
	top.Groups = []Status{old.Status}
	if text := string(exposition([]Scrape{top, old})); strings.Contains(text, `"old"`) {
		t.Error(text)
	}
	if unheld := top.Status.Unheld(); len(unheld) > 0 {
		t.Errorf("nobody holds %v", unheld)
	}
}

// A follower that has not asked the leader can't know the holder, and does not warn of that.
func TestAFollowerCountsNoWarningForWhatOnlyTheLeaderKnows(t *testing.T) {
	s := scraped()
	before := diagnosticSamples(s)
	s.unanswered(0)
	if after := diagnosticSamples(s); len(after) != len(before) {
		t.Errorf("%v, want %v", after, before)
	}
}

func TestTheManualNamesEveryMetricAndNoOther(t *testing.T) {
	var want, got []string
	for _, m := range slices.Concat(hostMetrics(), clusterMetrics()) {
		want = append(want, m.name+" "+m.kind)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(vipd_\\w+)`[^|]*\\| (\\w+) \\|").FindAllStringSubmatch(testkit.Read(t, "../../docs/metrics.md"), -1) {
		got = append(got, row[1]+" "+row[2])
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("docs/metrics.md (-daemon +manual):\n%s", diff)
	}
}

func TestALabelMayHaveAnyText(t *testing.T) {
	if got, want := escape("a\"b\\c\nd\xff"), `a\"b\\c\nd?`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReadyIsAMemberOfAClusterWithALeader(t *testing.T) {
	leaderless := scraped()
	leaderless.Cluster.Members = leaderless.Cluster.Members[1:]
	tests := map[string]struct {
		scrape []Scrape
		want   map[string]int
	}{
		"a member":          {[]Scrape{scraped()}, map[string]int{"/healthz": 200, "/readyz": 200, "/metrics": 200, "/": 302, "/other": 404}},
		"without a leader":  {[]Scrape{leaderless}, map[string]int{"/healthz": 200, "/readyz": 503, "/metrics": 200}},
		"a group without":   {[]Scrape{scraped(), leaderless}, map[string]int{"/healthz": 200, "/readyz": 503, "/metrics": 200}},
		"without a cluster": {[]Scrape{{}}, map[string]int{"/healthz": 200, "/readyz": 503, "/metrics": 200}},
		"starting":          {nil, map[string]int{"/healthz": 200, "/readyz": 503, "/metrics": 503}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			h := Admin{Scrape: func() []Scrape { return test.scrape }, Events: events.NewRecorder(nil), Page: http.NotFoundHandler()}.handler()
			for path, want := range test.want {
				w := httptest.NewRecorder()
				h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, http.NoBody))
				if w.Code != want {
					t.Errorf("%s: %d %s, want %d", path, w.Code, w.Body, want)
				}
			}
		})
	}
}
