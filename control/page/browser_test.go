//go:build browser

package page

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/testkit"
)

// The script must reach the browser, pass the policy, and take the events in. A browser shows its
// document when the document has ended, so the end comes late here, after a change of the status.
func TestThePageFollowsTheStatusInABrowser(t *testing.T) {
	h, document := &fakeHost{}, ""
	for _, waitLimit := range []time.Duration{2 * time.Second, 30 * time.Second} { // a busy machine needs more
		h.set(well())
		p := New(h)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/ui" {
				p.ServeHTTP(w, r)
				return
			}
			whole := httptest.NewRecorder()
			p.ServeHTTP(whole, r)
			w.Header().Set("Content-Security-Policy", whole.Header().Get("Content-Security-Policy"))
			text, end, _ := strings.Cut(whole.Body.String(), "</body>")
			_, _ = io.WriteString(w, text)
			_ = http.NewResponseController(w).Flush()
			h.set(nobody())
			time.Sleep(waitLimit)
			_, _ = io.WriteString(w, end)
		}))
		shown, console := testkit.Browse(t, server.URL+"/ui")
		server.Close()
		if console != "" {
			t.Errorf("console: %s", console)
		}
		if document = shown; strings.Contains(document, "<h1>This host knows of no holder of 42.159.241.126</h1>") {
			return
		}
	}
	t.Errorf("the page has not changed:\n%s", document)
}
