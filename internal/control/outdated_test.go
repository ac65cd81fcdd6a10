package control

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
)

// previousDaemon answers as a daemon on vm1 whose peer vm2 has another version text. member is its answer to a dry
// run there, which is an error if it begins with `{"error"`.
func previousDaemon(t *testing.T, planError, member string) *Client {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/status", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"node":{"name":"vm1","version":"a"},"cluster":{"members":[{"name":"vm1","version":"a"},{"name":"vm2","version":"0.8.0"}]}}`)
	})
	mux.HandleFunc("POST /v1/reload-plan", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(UsageError("", "%s", planError))
	})
	mux.HandleFunc("POST /v1/reload-member", func(w http.ResponseWriter, _ *http.Request) {
		if strings.HasPrefix(member, `{"error"`) {
			w.WriteHeader(http.StatusInternalServerError)
		}
		io.WriteString(w, member)
	})
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: mux}
	t.Cleanup(func() { server.Close() })
	go server.Serve(listener)
	return NewClient(socket, "vipd")
}

func TestOnlyAnAnswerShowsThatAHostIsTooOld(t *testing.T) {
	const hasPlan = "read the request: json: unknown field"
	for name, c := range map[string]struct{ planError, member, old string }{
		"daemon":       {"vipd has no POST /v1/reload-plan", `{}`, "vm1"},
		"0.8.0":        {hasPlan, `{}`, "vm2"},
		"0.7.0":        {hasPlan, `{"error":"that host runs an earlier version of vipd, which does not support this request"}`, "vm2"},
		"0.9.0":        {hasPlan, `{"listings":{}}`, ""},
		"invalid file": {hasPlan, `{"refusals":["unknown key"]}`, ""},
		"timeout":      {hasPlan, `{"error":"cannot reach 10.11.12.5:7600: i/o timeout"}`, ""},
	} {
		err := previousDaemon(t, c.planError, c.member).RefuseOutdated(t.Context(), "new")
		if c.old == "" && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if c.old != "" && (err == nil || ErrorOf(err).Code != CodeUsage || !strings.HasSuffix(err.Error(), ": "+c.old+" runs a release before 0.9.0")) {
			t.Errorf("%s: got %v, want a refusal because of %s", name, err, c.old)
		}
	}
}
