//go:build browser

package page

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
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

// findBrokenWords replaces the document by the words in its tables that take more than one line.
const findBrokenWords = `<script>
const broken = [];
for (const cell of document.querySelectorAll("td")) {
  const texts = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    for (const word of texts.currentNode.data.matchAll(/\w+/g)) {
      const range = new Range();
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      if (range.getClientRects().length > 1) broken.push(word[0]);
    }
  }
}
document.body.textContent = "broken words: [" + broken + "]";
</script>`

func TestThePageBreaksNoWordInItsTables(t *testing.T) {
	s := well()
	s.History[0].From = ""
	s.History[0].Reason = strings.Repeat("a long reason takes the room of the other columns, ", 10)
	h := &fakeHost{}
	h.set(s)
	whole := httptest.NewRecorder()
	New(h).ServeHTTP(whole, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/ui", nil))
	static, _, _ := strings.Cut(whole.Body.String(), "<script>")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, static+findBrokenWords)
	}))
	defer server.Close()
	for _, size := range []string{"700,900", "1200,900"} {
		shown, _ := testkit.Browse(t, server.URL, "--window-size="+size)
		if _, words, _ := strings.Cut(shown, "broken words: "); !strings.HasPrefix(words, "[]") {
			t.Errorf("at %s: %s", size, words)
		}
	}
}
