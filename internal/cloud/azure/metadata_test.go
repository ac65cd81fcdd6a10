package azure

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// from returns a Metadata whose service is h.
func from(t *testing.T, h http.HandlerFunc) *Metadata {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return newMetadata(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != "169.254.169.254:80" {
			t.Errorf("it connects to %s", address)
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	})
}

// The document is an example of Microsoft, with two more events.
const document = `{"DocumentIncarnation": 2, "Events": [
	{"EventId": "C7061BAC-AFDC-4513-B24B-AA5F13A16123", "EventStatus": "Scheduled", "EventType": "Freeze",
	 "ResourceType": "VirtualMachine", "Resources": ["WestNO_0", "WestNO_1"], "NotBefore": "Mon, 11 Apr 2022 22:26:58 GMT",
	 "Description": "Virtual machine is being paused because of a memory-preserving Live Migration operation.",
	 "EventSource": "Platform", "DurationInSeconds": 5},
	{"EventId": "2", "EventStatus": "Started", "EventType": "Reboot", "Resources": ["WestNO_0"], "NotBefore": "", "EventSource": "User", "DurationInSeconds": -1},
	{"EventId": "3", "EventStatus": "Scheduled", "EventType": "Freeze", "Resources": ["WestNO_0"], "DurationInSeconds": 0}]}`

func TestMetadataIsAskedAsMicrosoftDescribes(t *testing.T) {
	var asked []string
	m := from(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		asked = append(asked, strings.TrimSpace(r.Method+" "+r.URL.String()+" "+string(body)))
		switch {
		case r.Header.Get("Metadata") != "true":
			w.WriteHeader(http.StatusBadRequest)
		case strings.HasSuffix(r.URL.Path, "/name"):
			io.WriteString(w, "WestNO_0")
		case r.Method == http.MethodGet:
			io.WriteString(w, document)
		}
	})
	name, err := m.VM(t.Context())
	if err != nil || name != "WestNO_0" {
		t.Errorf("the name is %q, %v", name, err)
	}
	got, err := m.Events(t.Context())
	want := []Event{
		{
			ID: "C7061BAC-AFDC-4513-B24B-AA5F13A16123", Kind: "Freeze", VMs: []string{"WestNO_0", "WestNO_1"},
			NotBefore: time.Date(2022, 4, 11, 22, 26, 58, 0, time.UTC), Lasts: 5 * time.Second,
		},
		{ID: "2", Kind: "Reboot", VMs: []string{"WestNO_0"}, User: true, Started: true},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got)\n%s", err, diff)
	}
	if err := m.Approve(t.Context(), "2"); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff([]string{
		"GET /metadata/instance/compute/name?api-version=2021-02-01&format=text",
		"GET /metadata/scheduledevents?api-version=2020-07-01",
		`POST /metadata/scheduledevents?api-version=2020-07-01 {"StartRequests":[{"EventId":"2"}]}`,
	}, asked); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestNonsenseIsAnErrorAndNotAnEvent(t *testing.T) {
	says := func(text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }
	}
	tests := map[string]struct {
		h    http.HandlerFunc
		want string
	}{
		"no JSON":     {says("<html>"), "invalid character"},
		"no document": {says("{}"), "no list of events"},
		"a huge document": {func(w http.ResponseWriter, _ *http.Request) {
			for range 1 << 10 {
				io.WriteString(w, strings.Repeat(" ", 1<<10))
			}
		}, "longer than"},
		"a redirect": {func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		}, "status 302"},
		"an error":             {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTooManyRequests) }, "status 429"},
		"a service that hangs": {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "deadline"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			limit := time.Minute
			if test.want == "deadline" {
				limit = 100 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			events, err := from(t, test.h).Events(ctx)
			if err == nil || !strings.Contains(err.Error(), test.want) || len(events) > 0 {
				t.Errorf("%v, %v; want %s", events, err, test.want)
			}
		})
	}
	if name, err := from(t, says("<html> no name")).VM(t.Context()); err == nil {
		t.Errorf("the name is %q", name)
	}
}

func FuzzEvents(f *testing.F) {
	f.Add([]byte(document))
	f.Fuzz(func(t *testing.T, text []byte) {
		v := three()
		read, err := parse(text)
		if v.Read = read; err != nil && len(read) > 0 {
			t.Errorf("%v, and %d events", err, len(read))
		}
		for _, n := range Decide(v).Notices {
			if len(n.Text) > 1000 {
				t.Errorf("%d bytes for an operator", len(n.Text))
			}
		}
	})
}
