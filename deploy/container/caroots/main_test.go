package main

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"testing"
)

func TestTheRootsOfS3AndAzureAreThere(t *testing.T) {
	var out bytes.Buffer
	if err := write(&out); err != nil {
		t.Fatal(err)
	}
	missing := map[string]bool{"Amazon Root CA 1": true, "DigiCert Global Root G2": true, "Microsoft RSA Root Certificate Authority 2017": true}
	for block, rest := pem.Decode(out.Bytes()); block != nil; block, rest = pem.Decode(rest) {
		root, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		delete(missing, root.Subject.CommonName)
	}
	if len(missing) > 0 {
		t.Errorf("missing: %v", missing)
	}
}
