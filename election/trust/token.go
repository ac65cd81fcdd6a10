package trust

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

const (
	tokenPrefix = "vipd1."
	sumSize     = sha256.Size
	idSize      = 4
	secretSize  = 16
)

// Token is what a new host needs to join a cluster.
type Token struct {
	Authority string // the fingerprint of the cluster's root, which the joining host trusts
	ID        string // identifies the token; not secret
	Secret    string `json:"-"` // binary
}

// NewToken generates a join token for the cluster whose CA is a.
func NewToken(a Authority) Token {
	random := make([]byte, idSize+secretSize)
	_, _ = rand.Read(random) // never fails, see crypto/rand
	return Token{a.Fingerprint(), hex.EncodeToString(random[:idSize]), string(random[idSize:])}
}

// Hash returns the hash of the secret, which is what the cluster stores. The
// secret is long and random, so a fast hash is sufficient.
func (t Token) Hash() []byte {
	sum := sha256.Sum256([]byte(t.Secret))
	return sum[:]
}

// Matches reports whether hash is the hash of the secret. It takes constant time.
func (t Token) Matches(hash []byte) bool { return subtle.ConstantTimeCompare(t.Hash(), hash) == 1 }

// Text is the token in the form that an operator copies.
func (t Token) Text() string {
	sum, _ := hex.DecodeString(t.Authority)
	id, _ := hex.DecodeString(t.ID)
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(append(sum, id...), t.Secret...))
}

// String omits the secret, in case a token is logged by accident.
func (t Token) String() string { return "token " + t.ID }

// GoString hides the secret as String does.
func (t Token) GoString() string { return t.String() }

// ParseToken parses the output of [Token.Text]. Errors never include the text.
func ParseToken(text string) (Token, error) {
	body, ok := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	if !ok {
		return Token{}, fmt.Errorf("this is not a vipd token: it does not begin with %q", tokenPrefix)
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(body)
	if err != nil || len(b) != sumSize+idSize+secretSize {
		return Token{}, errors.New("this token is truncated or has extra characters")
	}
	return Token{hex.EncodeToString(b[:sumSize]), hex.EncodeToString(b[sumSize : sumSize+idSize]), string(b[sumSize+idSize:])}, nil
}
