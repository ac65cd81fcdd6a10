package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/test/simulate"
)

// simulated puts the simulator's daemons behind real sockets. It masks what differs between runs in their
// responses, not in the output of the commands, which therefore keeps its exact layout.
type simulated struct {
	*simulate.Console

	mu      sync.Mutex
	aliases map[string]string // by the real text
	counts  map[string]int    // of the aliases of each format
}

func newSimulated(t *testing.T) *simulated {
	t.Helper()
	return &simulated{Console: simulate.NewConsole(t), aliases: make(map[string]string), counts: make(map[string]int)}
}

// run is [run] on a clock that shows the time of the daemons.
func (s *simulated) run(t *testing.T, args []string, stdin io.Reader, stdout, stderr io.Writer) (code int) {
	t.Helper()
	now := s.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		code = run(t.Context(), args, stdin, stdout, stderr)
	})
	return code
}

type connKey struct{}

// listen serves a group of a host at path until the test ends.
func (s *simulated) listen(t *testing.T, path, host, group string) {
	t.Helper()
	server := &http.Server{
		ReadHeaderTimeout: time.Minute,
		ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, body, err := s.forward(host, group, r)
			if err != nil {
				t.Errorf("%s: %s: %v", host, r.URL, err)
				return
			}
			w.WriteHeader(status)
			_, _ = w.Write([]byte(body)) // the command reports a missing response
		}),
	}
	l := claim(t, path)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Shutdown(context.Background()) })
}

// claim listens at path as a daemon does.
func claim(t *testing.T, path string) net.Listener {
	t.Helper()
	socket, err := control.Claim(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Unlock() })
	l, err := socket.Listen(zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// forward passes a request on. After a command, and while a client waits for a drill, a step of time passes.
func (s *simulated) forward(host, group string, r *http.Request) (status int, body string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arguments, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, "", err
	}
	unmasked := s.unmask(string(arguments))
	r.Body, r.Header = io.NopCloser(strings.NewReader(unmasked)), http.Header{"Content-Length": {strconv.Itoa(len(unmasked))}}
	request, err := httputil.DumpRequest(r, true)
	if err != nil {
		return 0, "", err
	}
	client, _ := r.Context().Value(connKey{}).(net.Conn)
	status, response, err := s.Ask(host, group, client, request)
	if r.Method == http.MethodPost || r.URL.Path == "/v1/drills" {
		s.Wait()
	}
	body = withoutLostElections(s.mask(string(response)), s.Terms(host, group))
	switch {
	case status != http.StatusOK:
	case r.URL.Path == "/v1/events":
		body, err = sortedEvents(body)
	case r.URL.Path == "/v1/evidence":
		body, err = sortedEvidence(body)
	}
	return status, body, err
}

// withoutLostElections numbers the terms that had a holder from 1. How many lie between them is a matter of chance.
func withoutLostElections(text string, held []uint64) string {
	var pairs []string
	for i, term := range held {
		for _, end := range []string{",", "}"} {
			pairs = append(pairs, fmt.Sprintf(`"term":%d%s`, term, end), fmt.Sprintf(`"term":%d%s`, i+1, end))
		}
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// sortEvents sorts the events of each step, which goroutines record in any order, and numbers them from 1.
func sortEvents(all []events.Event) {
	slices.SortStableFunc(all, func(a, b events.Event) int {
		return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.Message, b.Message))
	})
	number := uint64(0)
	for i := range all {
		number++
		all[i].Number = number
	}
}

func sortedEvents(body string) (string, error) {
	all, err := events.Read(strings.NewReader(body))
	sortEvents(all)
	var lines strings.Builder
	for _, e := range all {
		err = cmp.Or(err, json.NewEncoder(&lines).Encode(e))
	}
	return lines.String(), err
}

func sortedEvidence(body string) (string, error) {
	var evidence control.Evidence
	if err := json.Unmarshal([]byte(body), &evidence); err != nil {
		return "", err
	}
	for _, m := range evidence.Members {
		sortEvents(m.Events)
	}
	text, err := json.Marshal(evidence)
	return string(text), err
}

var (
	tokenText = regexp.MustCompile(`vipd1\.[\w-]{40,}`)
	tokenName = regexp.MustCompile(`vipd1\.model\d+`)
	clusterID = regexp.MustCompile(`"cluster":(?:\{"id":)?"(\w+)"`)
	memberID  = regexp.MustCompile(`"name":"(\w+)","id":"([^"]+)"`)
	authority = regexp.MustCompile(`"authority":"(\w+)"`)

	asker    = regexp.MustCompile(`(by |"by":")(?:user )?[^" ]+ on vm`)
	instant  = regexp.MustCompile(`"20\d\d-\d\d-\d\dT[\d:.]+Z"`)
	ofDay    = regexp.MustCompile(`(\d\d:\d\d:\d)\d\.\d{3}\b`) // in a sentence
	contact  = regexp.MustCompile(`"contact_ms":[\d.]+`)
	object   = regexp.MustCompile(`("counter"|"size"):[1-9]\d*`) // of the witness
	uptime   = regexp.MustCompile(`("uptime_ms"):[\d.]+`)
	measured = regexp.MustCompile(`("(?:took|last_took|remaining|unheld|longest|lasted|planned|service_down|` +
		`service_longest|asked|started|stopping|whole|write)_ms"):(?:0\.|[1-9])[\d.]*`)
	ratio = regexp.MustCompile(`"ratio":0\.99\d*`)
)

// mask gives tokens and IDs their aliases, truncates times to the step, calls the user root, and makes a
// measured duration 12 ms unless it is zero. The uptime, the availability and the witness's counters are fixed too.
func (s *simulated) mask(text string) string {
	const authorityAlias = "ca%06[1]dca%06[1]d"
	for _, found := range tokenText.FindAllString(text, -1) {
		token, _ := trust.ParseToken(found)
		s.number(found, "vipd1.model%d")
		s.number(token.ID, "token%d")
		s.number(token.Authority, authorityAlias)
	}
	for _, found := range authority.FindAllStringSubmatch(text, -1) {
		s.number(found[1], authorityAlias)
	}
	for _, found := range clusterID.FindAllStringSubmatch(text, -1) {
		s.aliases[found[1]] = "3f9c2b7e"
	}
	for _, found := range memberID.FindAllStringSubmatch(text, -1) {
		s.aliases[found[2]] = "id-" + found[1]
	}
	for random, alias := range s.aliases {
		text = strings.ReplaceAll(text, random, alias)
	}
	text = asker.ReplaceAllString(text, "${1}root on vm")
	text = measured.ReplaceAllString(text, "$1:12")
	text = contact.ReplaceAllStringFunc(text, func(field string) string {
		if ms, _ := strconv.ParseFloat(strings.TrimPrefix(field, `"contact_ms":`), 64); ms > 25000 { // since a cut
			return `"contact_ms":30000`
		}
		return `"contact_ms":12`
	})
	text = object.ReplaceAllString(text, "$1:7")
	text = ofDay.ReplaceAllString(text, "${1}0.000")
	text = uptime.ReplaceAllString(text, "$1:60000")
	text = ratio.ReplaceAllString(text, `"ratio":0.9999`)
	return instant.ReplaceAllStringFunc(text, func(quoted string) string {
		t, _ := time.Parse(`"`+time.RFC3339+`"`, quoted)
		return strconv.Quote(t.Truncate(simulate.ConsoleStep).Format(time.RFC3339))
	})
}

// number gives a new text the next alias of a format.
func (s *simulated) number(text, format string) {
	if s.aliases[text] == "" {
		s.counts[format]++
		s.aliases[text] = fmt.Sprintf(format, s.counts[format])
	}
}

// unmask replaces the aliases in the arguments of a request. An alias that no token has stands for a well-formed
// token that was never issued, of the cluster's CA if there is one.
func (s *simulated) unmask(arguments string) string {
	unissued, _ := trust.ParseToken("vipd1." + strings.Repeat("A", 70))
	for text, alias := range s.aliases {
		arguments = strings.ReplaceAll(arguments, strconv.Quote(alias), strconv.Quote(text))
		if alias == "vipd1.model1" {
			first, _ := trust.ParseToken(text)
			unissued.Authority = first.Authority
		}
	}
	return tokenName.ReplaceAllLiteralString(arguments, unissued.Text())
}
