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

// earlierDaemon serves the status JSON and answers orders, as a daemon does that was not restarted after
// an upgrade. It returns its socket.
func earlierDaemon(t *testing.T, status string, order func(body string) error) string {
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

func TestTheStatusOfAnEarlierDaemonHasGateAndFence(t *testing.T) {
	for _, name := range []string{"fence", "gate"} {
		socket := earlierDaemon(t, `{"`+name+`": {"armed": true, "open": true}}`, nil)
		var stdout, stderr strings.Builder
		run(t.Context(), []string{"status", "-o", "json", "--socket", socket}, strings.NewReader(""), &stdout, &stderr)
		var got struct{ Gate, Fence control.Gate }
		want := control.Gate{Armed: true, Open: true}
		if err := json.Unmarshal([]byte(stdout.String()), &got); err != nil || got.Gate != want || got.Fence != want {
			t.Errorf("the daemon sends %s; got %+v, %v, %s", name, got, err, &stderr)
		}
	}
}

func TestLeaveAndRemoveWorkWithEarlierDaemons(t *testing.T) {
	releases := map[string]func(string) error{
		"first": func(body string) error {
			if strings.Contains(body, "two_voters") {
				return control.UsageError("", `read the request: json: unknown field "two_voters"`)
			}
			return nil
		},
		"second": func(body string) error {
			if !strings.Contains(body, `"two_voters":true`) {
				return &control.Error{ // as that release words it
					Message: "without vm3 two members have the only votes, and the loss of either would stop the service",
					Advice:  "let another host or a witness join first; if two are meant to remain, type it again with --two-voters", Code: control.CodeFailed,
				}
			}
			return nil
		},
	}
	for release, order := range releases {
		socket := earlierDaemon(t, "{}", order)
		for _, command := range []string{"leave", "leave --two-voters", "remove vm3", "remove vm3 --two-voters"} {
			var stderr strings.Builder
			if code := run(t.Context(), append(strings.Fields(command), "--socket", socket), strings.NewReader(""), io.Discard, &stderr); code != 0 {
				t.Errorf("%s with the %s release: exit %d, %s", command, release, code, &stderr)
			}
		}
	}
}

func TestAnOrderThatAnEarlierDaemonLacksSuggestsARestart(t *testing.T) {
	socket := earlierDaemon(t, "{}", func(string) error { return control.UsageError("", "vipd has no POST /v1/reload") })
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
	socket := earlierDaemon(t, `{"node": {"name": "vm1"}, "cluster": {"detect_ms": 1000, "members": [
		{"name": "vm1", "voter": true, "contact_ms": 0}, {"name": "vm2", "voter": true, "leader": true}, {"name": "vm3", "voter": true}]}}`,
		func(string) error { t.Error("the order was sent"); return nil })
	user, command := newTerminal(t)
	if _, err := user.WriteString("n\n"); err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	code := run(t.Context(), []string{"leave", "--socket", socket}, command, io.Discard, &stderr)
	got := stderr.String()
	if code != control.CodeFailed || !strings.HasPrefix(got, "warning: without vm1 ") ||
		!strings.HasSuffix(got, "[y/N] vipd: nothing was done\n") {
		t.Errorf("exit %d, and %q", code, got)
	}
}
