package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// Certificate returns the paths of the server's self-signed certificate and its
// key, and creates them on the first call. Clients pin the key through their
// token, so the certificate names no host and is valid for a hundred years.
func (d Directory) Certificate() (certificate, key string, err error) {
	dir, err := os.Open(string(d))
	if err != nil {
		return "", "", hint.Add(fmt.Errorf("the directory of the server: %w", err), "start the server first: systemctl enable --now vipd-witness")
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil { // the first token may be made while the server starts
		return "", "", fmt.Errorf("lock %s: %w", string(d), err)
	}
	if err := d.checkFormat(); err != nil {
		return "", "", err
	}
	certificate = filepath.Join(string(d), "tls.crt")
	key = filepath.Join(string(d), "tls.key")
	if _, err = os.Stat(certificate); errors.Is(err, fs.ErrNotExist) {
		err = d.certify(certificate, key)
	}
	return certificate, key, err
}

func (d Directory) certify(certificate, key string) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	now := time.Now()
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "vipd witness serve"},
		NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(100, 0, 0), KeyUsage: x509.KeyUsageDigitalSignature,
	}
	public, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return err
	}
	if err := d.writeFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})); err != nil {
		return err
	}
	return d.writeFile(certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}))
}

// pin returns the key hash that tokens carry.
func (d Directory) pin() ([sha256.Size]byte, error) {
	certificate, key, err := d.Certificate()
	if err != nil {
		return [sha256.Size]byte{}, err
	}
	own, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		return [sha256.Size]byte{}, err
	}
	return store.Pin(own.Leaf), nil
}
