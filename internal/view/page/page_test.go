package page

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/test/tier"
)

// fakeHost answers with a status that a test may change.
type fakeHost struct {
	mu     sync.Mutex
	status control.Status
	asked  int
	events []events.Event
}

func (h *fakeHost) Status(context.Context) (control.Status, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked++
	return h.status.Complete(), h.status.Node.Name != ""
}

func (h *fakeHost) Events() []events.Event { return h.events }

// Explain tells of a recorded crash.
func (h *fakeHost) Explain(_ context.Context, c control.Change) (i explain.Incident, err error) {
	text, err := os.ReadFile("../explain/testdata/crash.json")
	if err == nil {
		err = json.Unmarshal(text, &i)
	}
	i.Change.Reason = c.Reason
	return i, err
}

// In returns the group web alone.
func (h *fakeHost) In(group string) Host {
	for _, g := range h.status.Groups {
		if g.Group == group {
			return &fakeHost{status: g}
		}
	}
	return nil
}

func (h *fakeHost) set(s control.Status) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status = s
}

// get returns the answer to a browser without JavaScript.
func get(t *testing.T, s control.Status, log ...events.Event) (text string, header http.Header) {
	t.Helper()
	w := httptest.NewRecorder()
	New(&fakeHost{status: s, events: log}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/ui", http.NoBody))
	if w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	return w.Body.String(), w.Header()
}

func TestThePageSaysWhoHoldsAndWhatIsWrong(t *testing.T) {
	tests := map[string]struct {
		status control.Status
		want   []string
	}{
		"all is well": {well(), []string{
			"<title>vm1 (this host) holds 42.159.241.126</title>", `class="verdict good"`, "no warnings",
			"ready; priority 100, vm1 has 150",
			"vm1 held from 02:12:05 on: vm2 was unreachable for 500ms", "at most 480 ms",
			"5.0 s of downtime since 2026-10-24 03:14 (0 ms planned, 5.0 s unplanned); 99.9998 % available",
			"asked for by an operator", "appsvc", "2 needed",
		}},
		"a lost member": {
			lost(),
			[]string{
				`class="verdict warn"`,
				"vm3 is unreachable (hint: check that host, vipd on it, and the network) [member_unreachable]",
				`<span class="mood">unreachable</span>`,
			},
		},
		"no holder": {
			nobody(),
			[]string{
				"<title>This host knows of no holder of 42.159.241.126</title>",
				`class="verdict bad"`,
				"one voter can be reached and 2 are needed",
			},
		},
		"in no cluster":     {control.Status{Node: control.Node{Name: "vm1"}}, []string{"this host is in no cluster"}},
		"not quite started": {control.Status{}, []string{"vipd is starting"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			text, _ := get(t, test.status)
			for _, want := range test.want {
				if !strings.Contains(text, want) {
					t.Errorf("the page lacks %q:\n%s", want, text)
				}
			}
		})
	}
}

func TestThePageShowsAllGroupsAndEachOne(t *testing.T) {
	s, web, db := well(), well(), nobody()
	s.Instance, web.Group, db.Group = "vipd", "web", "db"
	s.Groups = []control.Status{web, db}
	page := New(&fakeHost{status: s})
	for path, want := range map[string]string{
		"/ui":           `<a href="ui?group=web">web</a>`,
		"/ui?group=web": "<title>vm1 (this host) holds 42.159.241.126</title>",
		"/ui?group=db":  "<title>This host knows of no holder of 42.159.241.126</title>",
		"/ui?group=x":   "there is no such VIP group",
	} {
		w := httptest.NewRecorder()
		page.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, http.NoBody))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s lacks %q:\n%s", path, want, w.Body)
		}
		if path == "/ui" && strings.Contains(w.Body.String(), "<dt>gate</dt>") {
			t.Error("the overview tells of a gate, and does not say of which group")
		}
	}
}

// All texts may come from another host or from a script.
func TestNoTextOfAnotherHostBecomesPartOfThePage(t *testing.T) {
	const evil = "\"'><script>alert(1)</script><img src=x onerror=alert(1)>\u202e"
	s := well()
	s.Node.Name, s.Node.Reason, s.Node.Version, s.Holder.Name = evil, evil, evil, evil
	m := &s.Cluster.Members[1]
	m.Name, m.Address, m.Version, m.Why = evil, evil, evil, evil
	s.Diagnostics, s.Checks[0].Name, s.Checks[0].Reason, s.Checks[0].Healthy = []control.Diagnostic{diag.Uncoded(evil)}, evil, evil, false
	s.History[0] = control.Change{Time: s.Time.Add(-time.Minute), From: evil, To: evil, Reason: evil}
	s.Hooks.LastError, s.Gate.Error, s.Gate.Armed, s.VIP.Addresses = evil, evil, false, []string{evil}
	text, _ := get(t, s, events.Event{Message: evil, Details: json.RawMessage(`{"reason": "<script>alert(1)</script>\u202e"}`)})
	if strings.Contains(text, "<script>alert") || strings.Contains(text, "<img") || strings.Contains(text, "\u202e") {
		t.Errorf("the page obeys a text:\n%s", text)
	}
	if n := strings.Count(text, "&lt;script&gt;alert"); n < 15 {
		t.Errorf("only %d of the texts are shown", n)
	}
}

func TestThePageNeedsNoOtherFileAndAllowsNone(t *testing.T) {
	text, header := get(t, well())
	for _, word := range []string{"http://", "https://", "src=", "@import", "url(", "style=", "ZgotmplZ"} {
		if strings.Contains(text, word) {
			t.Errorf("the page contains %q", word)
		}
	}
	policy := header.Get("Content-Security-Policy")
	for _, want := range []string{"default-src 'none'", "frame-ancestors 'none'", "script-src 'sha256-", "style-src 'sha256-"} {
		if !strings.Contains(policy, want) {
			t.Errorf("the policy lacks %q: %s", want, policy)
		}
	}
}

func TestThePolicyAllowsTheStyleAndTheScriptAsServed(t *testing.T) {
	text, header := get(t, well())
	for _, element := range []string{"style", "script"} {
		_, content, _ := strings.Cut(text, "<"+element+">")
		content, _, _ = strings.Cut(content, "</"+element+">")
		sum := sha256.Sum256([]byte(content))
		want := element + "-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
		if policy := header.Get("Content-Security-Policy"); !strings.Contains(policy, want) {
			t.Errorf("the policy lacks %q: %s", want, policy)
		}
	}
}

// stream returns the events that a browser gets.
func stream(t *testing.T, url string) *bufio.Scanner {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+"/ui/events", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = answer.Body.Close() })
	if answer.StatusCode != http.StatusOK {
		t.Fatal(answer.Status)
	}
	return bufio.NewScanner(answer.Body)
}

// next returns the data of the next event with a name.
func next(t *testing.T, events *bufio.Scanner, name string) (data struct{ Title, Verdict string }) {
	t.Helper()
	for events.Scan() {
		if events.Text() == "event: "+name && events.Scan() {
			if err := json.Unmarshal([]byte(strings.TrimPrefix(events.Text(), "data: ")), &data); err != nil {
				t.Fatal(err)
			}
			return data
		}
	}
	t.Fatalf("no event %s: %v", name, events.Err())
	return data
}

func TestABrowserIsToldWhatChangesAndNothingElse(t *testing.T) {
	tier.CI(t)
	h := &fakeHost{status: well()}
	server := httptest.NewServer(New(h))
	t.Cleanup(server.Close) // after the streams are closed
	events := stream(t, server.URL)
	next(t, events, "pulse")
	if got := next(t, events, "state"); !strings.Contains(got.Verdict, "vm1 (this host) holds") {
		t.Errorf("the first state is %+v", got)
	}
	h.set(nobody())
	if got := next(t, events, "state"); !strings.Contains(got.Title, "This host knows of no holder") {
		t.Errorf("the change is %+v", got)
	}
}

func TestTheLastMoveIsExplained(t *testing.T) {
	const headline = "vm2 failed, and vm1 took over the VIP"
	p := New(&fakeHost{status: well()})
	for _, want := range []bool{false, true} { // the members are asked after the first answer
		w := httptest.NewRecorder()
		p.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/ui", http.NoBody))
		if got := strings.Contains(w.Body.String(), headline); got != want {
			t.Errorf("explained: %t, want %t", got, want)
		}
		p.cached.at = time.Time{}
	}
	moved := well()
	moved.Time = moved.History[0].Time.Add(time.Second)
	if e := (&explainer{}); e.due(moved) || !e.due(well()) || e.due(control.Status{}) {
		t.Error("the members are asked at the wrong time")
	}
}

// The port gives an outsider two seconds for an answer, and a stream of events lasts longer.
func TestEventStreamOutlastsThePortsTimeout(t *testing.T) {
	tier.CI(t)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = control.ServeAdmin(t.Context(), l, control.Admin{Page: New(&fakeHost{status: well()})}, zap.NewNop())
	}()
	events := stream(t, "http://"+l.Addr().String())
	for began := time.Now(); time.Since(began) < 2500*time.Millisecond; {
		next(t, events, "pulse")
	}
}

func TestManyBrowsersAskTheHostOnceASecond(t *testing.T) {
	h := &fakeHost{status: well()}
	p := New(h)
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	began := time.Now()
	for range maxWatchers {
		next(t, stream(t, server.URL), "state")
	}
	h.mu.Lock()
	if most := 2 + int(time.Since(began)/cacheLifetime); h.asked > most {
		t.Errorf("%d browsers have asked the host %d times", maxWatchers, h.asked)
	}
	h.mu.Unlock()
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/ui/events", http.NoBody))
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("one more gets %d", w.Code)
	}
}
