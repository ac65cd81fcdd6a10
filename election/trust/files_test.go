package trust_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/hint"
)

// selfSigned writes a certificate for 127.0.0.1, and its key, to two files.
func selfSigned(t *testing.T, serial int64, certificate, key string) tls.Certificate {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	for file, block := range map[string]*pem.Block{certificate: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
}

func TestTheFilesSayWhoAnswersAndWhoMayAsk(t *testing.T) {
	dir := t.TempDir()
	files := trust.Files{Certificate: filepath.Join(dir, "own.pem"), Key: filepath.Join(dir, "own.key"), ClientCA: filepath.Join(dir, "client.pem")}
	if err := files.Check(); err == nil || hint.Of(err) == "" {
		t.Errorf("without the files: %v", err)
	}
	client := selfSigned(t, 1, files.ClientCA, filepath.Join(dir, "client.key"))
	selfSigned(t, 2, files.Certificate, files.Key)
	if err := files.Check(); err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", files.Server())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "hello")
			_ = c.Close()
		}
	}()
	ask := func(shown ...tls.Certificate) (serial int64, err error) {
		c, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true, Certificates: shown})
		if err != nil {
			return 0, err
		}
		defer c.Close()
		_, err = io.ReadAll(c)
		return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64(), err
	}
	if serial, err := ask(client); err != nil || serial != 2 {
		t.Errorf("a known client: %v, certificate %d", err, serial)
	}
	if _, err := ask(); err == nil {
		t.Error("a client without a certificate was answered")
	}
	outsider := selfSigned(t, 4, filepath.Join(dir, "x.pem"), filepath.Join(dir, "x.key"))
	if _, err := ask(outsider); err == nil {
		t.Error("a client of another CA was answered")
	}
	selfSigned(t, 3, files.Certificate, files.Key)
	if serial, err := ask(client); err != nil || serial != 3 {
		t.Errorf("after the renewal: %v, certificate %d", err, serial)
	}
	if err := os.WriteFile(files.ClientCA, []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := files.Check(); err == nil || !strings.Contains(err.Error(), "no certificate") {
		t.Errorf("with a file without certificates: %v", err)
	}
}

func TestWithoutFilesThereIsNoTLS(t *testing.T) {
	if c, err := (trust.Files{}).Server(), (trust.Files{}).Check(); c != nil || err != nil {
		t.Errorf("got %v, %v", c, err)
	}
}
