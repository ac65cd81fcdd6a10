//go:build integration

package config

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestAHostThatHasEverythingIsAccepted(t *testing.T) {
	script, authority := program755(t), certificate(t)
	c := accepted(t, `
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126/24, {address: 198.51.100.127, interface: lo}]}
checks: [{name: appsvc, script: `+script+` --fast}, {name: nic, link: eth0}, {name: web, http: {url: "https://[::1]/", tls: {ca: `+authority+`}}}]
hooks: {notify: [`+script+`, vip], prepare: `+script+`, fence: `+script+`}
probe: {listen: "[fd00::4]:761"}
`)
	if err := c.checkAgainst(vm1()); err != nil {
		t.Error(err)
	}
}

func program755(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "check.sh")
	if err := os.WriteFile(file, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return file
}

// certificate writes a file with the certificate of a test server.
func certificate(t *testing.T) string {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}
