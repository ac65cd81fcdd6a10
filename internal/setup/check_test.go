package setup

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/services/sockets"
)

func TestSuggestedCheckTestsAPortThatClientsReach(t *testing.T) {
	for _, c := range []struct{ vip, listeners, want string }{
		{"10.0.0.9", "0.0.0.0:443 0.0.0.0:80", `http: {url: "http://127.0.0.1:80/"}`},
		{"10.0.0.9", "[::]:8080", `tcp: "127.0.0.1:8080"`}, // its page is an error
		{"10.0.0.9", "0.0.0.0:16379 0.0.0.0:6379", `tcp: "127.0.0.1:6379"`},
		{"10.0.0.9", "127.0.0.1:80 10.0.0.9:5432", `tcp: "10.0.0.9:5432"`},
		{"fd00::9", "0.0.0.0:25 [::]:80", `http: {url: "http://[::1]:80/"}`},
		{"10.0.0.9", "127.0.0.1:5432 udp:0.0.0.0:53", ""},
	} {
		var all []sockets.Listener
		for text := range strings.FieldsSeq(c.listeners) {
			at, udp := strings.CutPrefix(text, "udp:")
			all = append(all, sockets.Listener{At: netip.MustParseAddrPort(at), UDP: udp})
		}
		got := checkFor(t.Context(), all, netip.MustParseAddr(c.vip), func(_ context.Context, url string) bool { return !strings.Contains(url, "8080") })
		if got != c.want {
			t.Errorf("%s: %s, want %s", c.listeners, got, c.want)
		}
		if got == "" {
			continue
		}
		file := filepath.Join(t.TempDir(), "vipd.yaml")
		text := "node: {name: vm1, address: 10.0.0.1}\nvip: {interface: eth0, addresses: [10.0.0.9]}\nservices: [a.service]\n" + checkLine(got)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if cfg, err := config.Load(file); err != nil || len(cfg.Warnings()) > 0 || !cfg.Checks[0].Holder {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestHTTPCheckIsSuggestedOnlyIfItPasses(t *testing.T) {
	for status, want := range map[int]bool{http.StatusOK: true, http.StatusForbidden: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		if got := passes(t.Context(), server.URL); got != want {
			t.Errorf("status %d: %t", status, got)
		}
		server.Close()
	}
}
