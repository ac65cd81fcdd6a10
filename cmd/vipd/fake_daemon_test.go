package main

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/control"
)

// fakeDaemon serves the status JSON and answers orders. It returns its socket.
func fakeDaemon(t *testing.T, status string, order func(body string) error) string {
	t.Helper()
	return serveSocket(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/v1/status" {
			_, _ = io.WriteString(w, status)
		} else if err := order(string(body)); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(control.ErrorOf(err))
		} else {
			_, _ = io.WriteString(w, "{}")
		}
	})
}

// serveSocket returns a socket on which handler answers.
func serveSocket(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return socket
}

func TestAnOrderThatAnEarlierDaemonLacksSuggestsARestart(t *testing.T) {
	socket := fakeDaemon(t, "{}", func(string) error { return control.UsageError("", "vipd has no POST /v1/reload") })
	var stderr strings.Builder
	run(t.Context(), []string{"reload", "--socket", socket}, strings.NewReader(""), io.Discard, &stderr)
	if !strings.Contains(stderr.String(), "restart it") {
		t.Errorf("got %q", &stderr)
	}
}

func TestCompletionScriptsComeWithAndWithoutDescriptions(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		for _, flags := range [][]string{nil, {"--no-descriptions"}} {
			var script strings.Builder
			code := run(t.Context(), append([]string{"completion", shell}, flags...), strings.NewReader(""), &script, io.Discard)
			if plain := strings.Contains(script.String(), " __completeNoDesc"); code != 0 || script.Len() == 0 || plain != (flags != nil) {
				t.Errorf("completion %s %v: exit %d, %d bytes, without descriptions: %t", shell, flags, code, script.Len(), plain)
			}
		}
	}
}

func TestOnATerminalTheWarningOfTwoVotersComesBeforeTheQuestion(t *testing.T) {
	socket := fakeDaemon(t, `{"node": {"name": "vm1"}, "cluster": {"detect_ms": 1000, "members": [
		{"name": "vm1", "voter": true, "contact_ms": 0}, {"name": "vm2", "voter": true, "leader": true}, {"name": "vm3", "voter": true}]}}`,
		func(string) error { t.Error("the order was sent"); return nil })
	user, command := newTerminal(t)
	if _, err := user.WriteString("n\n"); err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	code := run(t.Context(), []string{"leave", "--socket", socket}, command, io.Discard, &stderr)
	got := waitLine.ReplaceAllString(stderr.String(), "")
	if code != control.CodeFailed || !strings.HasPrefix(got, "warning: without vm1 ") ||
		!strings.HasSuffix(got, "[y/N] vipd: nothing was done\n") {
		t.Errorf("exit %d, and %q", code, got)
	}
}
