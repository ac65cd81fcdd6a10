package control

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestMonitoringIsAnsweredOverTLS(t *testing.T) {
	certified := httptest.NewTLSServer(nil) // lends its certificate
	defer certified.Close()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	core, logs := observer.New(zap.DebugLevel)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	admin := Admin{
		Scrape: func() []Scrape { return []Scrape{scraped()} }, Page: http.NotFoundHandler(),
		TLS: &tls.Config{Certificates: certified.TLS.Certificates, MinVersion: tls.VersionTLS13},
	}
	go func() { ended <- ServeAdmin(ctx, l, admin, zap.New(core)) }()
	ask := func(client *http.Client, scheme string) int {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+l.Addr().String()+"/metrics", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := client.Do(request)
		if err != nil {
			return 0
		}
		_ = answer.Body.Close()
		return answer.StatusCode
	}
	if got := ask(certified.Client(), "https"); got != http.StatusOK {
		t.Errorf("over TLS: %d", got)
	}
	if got := ask(http.DefaultClient, "http"); got == http.StatusOK {
		t.Error("also without TLS")
	}
	if got := ask(http.DefaultClient, "https"); got != 0 {
		t.Errorf("a client that does not know the CA got %d", got)
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	for _, line := range logs.All() {
		if line.Level > zap.DebugLevel || line.Message != "TLS handshake with an unauthenticated client failed" {
			t.Errorf("an outsider wrote into the log: %+v", line)
		}
	}
	if logs.Len() == 0 {
		t.Error("no handshake has failed, so the test shows nothing")
	}
}
