package health

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// newClient returns settings with a self-signed client certificate, and a pool that trusts it.
func newClient(t *testing.T, name string) (TLS, *x509.CertPool) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(err)
	own := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
	}
	raw, err := x509.CreateCertificate(rand.Reader, own, own, public, private)
	must(err)
	own, err = x509.ParseCertificate(raw)
	must(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(err)
	settings := TLS{Insecure: true, Certificate: certificates(t, raw), Key: filepath.Join(t.TempDir(), "client.key")}
	must(os.WriteFile(settings.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	pool := x509.NewCertPool()
	pool.AddCert(own)
	return settings, pool
}

func TestHTTPSSendsItsClientCertificate(t *testing.T) {
	known, pool := newClient(t, "known")
	outsider, _ := newClient(t, "outsider")
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		server := httptest.NewUnstartedServer(site())
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: pool, MaxVersion: version}
		server.StartTLS()
		t.Cleanup(server.Close)
		url := server.URL + "/200"
		wants(t, HTTP{URL: url, TLS: known}, "")
		for settings, want := range map[TLS]string{
			{Insecure: true}: "the server asked for a client certificate: set tls.certificate and tls.key",
			outsider:         "the client certificate was " + outsider.Certificate,
			{Certificate: known.Certificate, Key: outsider.Key}:       "private key does not match public key",
			{Certificate: known.Certificate, Key: "/nonexistent/key"}: "open /nonexistent/key: no such file",
		} {
			err := HTTP{URL: url, TLS: settings}.try(t.Context())
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s with %+v: got %v, want %q", tls.VersionName(version), settings, err, want)
			}
		}
	}
}
