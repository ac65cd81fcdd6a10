package store

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"strings"
)

const (
	tokenPrefix = "vipdw1."
	secretSize  = 16
)

// Token lets a cluster use a `vipd witness serve`.
type Token struct {
	Secret [secretSize]byte
	Pin    [sha256.Size]byte // pins the server's self-generated key, see [Pin]
}

// NewToken generates a token for a server.
func NewToken(pin [sha256.Size]byte) Token {
	t := Token{Pin: pin}
	_, _ = rand.Read(t.Secret[:]) // never fails, see crypto/rand
	return t
}

// Pin returns the hash of the public key of a certificate.
func Pin(c *x509.Certificate) [sha256.Size]byte { return sha256.Sum256(c.RawSubjectPublicKeyInfo) }

// Hash returns the hash of the secret, which is what the server stores. The
// secret is long and random, so a fast hash is sufficient.
func (t Token) Hash() [sha256.Size]byte { return sha256.Sum256(t.Secret[:]) }

// Text is the token in the form that an operator copies.
func (t Token) Text() string {
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(t.Secret[:], t.Pin[:]...))
}

// String omits the secret, in case a token is logged by accident.
func (t Token) String() string { return "token" }

// GoString hides the secret as String does.
func (t Token) GoString() string { return t.String() }

// ParseToken parses the output of [Token.Text]. Errors never include the text.
func ParseToken(text string) (Token, error) {
	var t Token
	body, ok := strings.CutPrefix(text, tokenPrefix)
	b, err := base64.RawURLEncoding.Strict().DecodeString(body)
	if !ok || err != nil || len(b) != secretSize+sha256.Size {
		return t, errors.New("this is not a token from `vipd witness token create`, or it is incomplete")
	}
	copy(t.Secret[:], b)
	copy(t.Pin[:], b[secretSize:])
	return t, nil
}

// verify accepts a server that has the pinned key, whatever its certificate
// says, or whose certificate the system trusts for host.
func (t Token) verify(chain []*x509.Certificate, host string) error {
	if Pin(chain[0]) == t.Pin {
		return nil
	}
	o := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
	for _, above := range chain[1:] {
		o.Intermediates.AddCert(above)
	}
	_, err := chain[0].Verify(o)
	return err
}
