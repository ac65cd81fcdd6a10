package page

import (
	"context"
	"crypto/sha256"
	_ "embed" // of the document
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/view/explain"
)

const (
	cacheLifetime = time.Second            // how long a status is cached for all browsers
	pulseInterval = 500 * time.Millisecond // between the events by which a browser knows that the host answers
	maxWatchers   = 32
	writeTimeout  = 2 * time.Second // write timeout for an event
)

// Host is the host that the page shows.
type Host interface {
	// Status returns the status with its findings, and false while the daemon starts. It may wait a
	// second for the leader.
	Status(ctx context.Context) (control.Status, bool)
	// Events returns the notable events of the host, the oldest first. It must not block.
	Events() []events.Event
	// Explain collects all members' events around a change of holder. It may take
	// a few seconds.
	Explain(ctx context.Context, c control.Change) (explain.Incident, error)
	// In returns the host's view of one group; nil if there is no such group.
	In(group string) Host
}

//go:embed page.html
var document string

// Page answers GET /ui with the document and GET /ui/events with the events that update it.
type Page struct {
	host     Host
	template *template.Template
	policy   string        // the Content-Security-Policy
	lock     chan struct{} // semaphore that guards the cached status
	cached   seen
	watchers chan struct{} // semaphore that limits the open event streams
	explains explainer
	groups   sync.Map // from the name of a group to its *Page
	part     bool     // this is the page of one of several groups
}

// seen is a rendered status, shared by all browsers.
type seen struct {
	at      time.Time
	status  control.Status
	Title   string        `json:"title"`
	Verdict template.HTML `json:"verdict"`
	Details template.HTML `json:"details"`
}

// New returns the page of a host.
func New(host Host) *Page {
	p := &Page{
		host: host, template: template.Must(template.New("page").Parse(document)),
		lock: make(chan struct{}, 1), watchers: make(chan struct{}, maxWatchers),
		explains: explainer{host: host, asking: make(chan struct{}, 1)},
	}
	p.policy = "default-src 'none'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'" +
		"; style-src " + hash("style") + "; script-src " + hash("script")
	return p
}

// of returns the page of a group; nil if there is no such group.
func (p *Page) of(group string) *Page {
	host := p.host.In(group)
	if host == nil {
		return nil
	}
	made := New(host)
	made.watchers = p.watchers
	made.part = true
	kept, _ := p.groups.LoadOrStore(group, made)
	return kept.(*Page) //nolint:forcetypeassert // see groups
}

// hash returns the CSP hash source for the content of an element of the
// document; see https://www.w3.org/TR/CSP3/#grammardef-hash-source.
func hash(element string) string {
	var served strings.Builder // a template removes the comments
	source := "<" + element + ">" + contentOf(element, document) + "</" + element + ">"
	_ = template.Must(template.New(element).Parse(source)).Execute(&served, nil) // it has no action that could fail
	text := contentOf(element, served.String())
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

func contentOf(element, html string) string {
	_, text, _ := strings.Cut(html, "<"+element+">")
	text, _, _ = strings.Cut(text, "</"+element+">")
	return text
}

// ServeHTTP implements [http.Handler].
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", p.policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	if group := r.URL.Query().Get("group"); group != "" {
		p = p.of(group)
		if p == nil {
			http.Error(w, "there is no such VIP group", http.StatusNotFound)
			return
		}
	}
	if strings.HasSuffix(r.URL.Path, "/events") {
		p.stream(w, r)
		return
	}
	now, err := p.currentSnapshot(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	text, err := p.render("page", now)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Length", strconv.Itoa(len(text)))           // so the browser does not wait for what follows
	if _, err := io.WriteString(w, string(text)); err != nil { //nolint:gosec // html/template has escaped all of it
		return
	}
	if err := http.NewResponseController(w).Flush(); err != nil {
		return
	}
	p.explains.ask(r.Context(), now.status) // for the next request
}

// render renders a part of the document.
func (p *Page) render(part string, data any) (template.HTML, error) {
	var text strings.Builder
	if err := p.template.ExecuteTemplate(&text, part, data); err != nil {
		return "", fmt.Errorf("write the page: %w", err)
	}
	return template.HTML(text.String()), nil //nolint:gosec // the template has escaped it
}

// currentSnapshot returns the cached status, refreshing it if it is more than a second
// old.
func (p *Page) currentSnapshot(ctx context.Context) (seen, error) {
	select {
	case p.lock <- struct{}{}:
		defer func() { <-p.lock }()
	case <-ctx.Done():
		return seen{}, ctx.Err()
	}
	if time.Since(p.cached.at) < cacheLifetime {
		return p.cached, nil
	}
	status, running := p.host.Status(context.WithoutCancel(ctx)) // the result is shared with other requests
	v := layout{Title: "vipd is starting"}
	if running {
		v = newLayout(status, p.host.Events(), p.explains.of(status))
	}
	v.Part = p.part
	verdict, err := p.render("verdict", v)
	if err != nil {
		return seen{}, err
	}
	details, err := p.render("details", v)
	if err != nil {
		return seen{}, err
	}
	p.cached = seen{time.Now(), status, v.Title, verdict, details}
	return p.cached, nil
}

// stream sends a pulse periodically, and the status whenever it changes,
// until the browser disconnects.
func (p *Page) stream(w http.ResponseWriter, r *http.Request) {
	select {
	case p.watchers <- struct{}{}:
		defer func() { <-p.watchers }()
	default:
		http.Error(w, "too many browsers follow this host", http.StatusServiceUnavailable)
		return
	}
	ctx := r.Context()
	stream := http.NewResponseController(w)
	_ = stream.SetReadDeadline(time.Time{}) // otherwise the server's read timeout would cancel the request
	w.Header().Set("Content-Type", "text/event-stream")
	beats := time.NewTicker(pulseInterval)
	shown := seen{}
	defer beats.Stop()
	var asking sync.WaitGroup
	defer asking.Wait()
	for {
		news := "event: pulse\ndata: {}\n\n"
		now, err := p.currentSnapshot(ctx)
		if err != nil {
			return
		}
		if now.Verdict != shown.Verdict || now.Details != shown.Details {
			news += stateEvent(now)
			shown = now
		}
		if p.explains.due(now.status) {
			asking.Go(func() { p.explains.ask(ctx, now.status) })
		}
		_ = stream.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := io.WriteString(w, news); err != nil || stream.Flush() != nil {
			return
		}
		select {
		case <-beats.C:
		case <-ctx.Done():
			return
		}
	}
}

// stateEvent returns a server-sent event. JSON has no line breaks, which would end the data.
func stateEvent(now seen) string {
	text, err := json.Marshal(now)
	if err != nil {
		panic(err) // this package's types always marshal
	}
	return fmt.Sprintf("event: state\ndata: %s\n\n", text)
}
