package trust

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"math/big"
	"time"
)

// formation is the cluster name in certificates derived from the bootstrap
// secret.
const formation = "formation"

// MinSecret is the minimum length of a secret in bytes. Any host on the network
// can obtain a public key derived from the secret and brute-force it offline.
const MinSecret = 32

// FromSecret derives credentials from a shared secret. Hosts that use the same
// secret trust each other regardless of their clocks, which may not be set yet
// on new hosts.
func FromSecret(secret []byte, id string) (*Credentials, error) {
	if len(secret) < MinSecret {
		return nil, &Error{
			fmt.Sprintf("the secret has %d bytes, and needs %d", len(secret), MinSecret),
			"make one with `openssl rand -base64 48`, the same for all hosts",
		}
	}
	seed, err := hkdf.Key(sha256.New, secret, nil, "vipd formation", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	template := rootTemplate("vipd formation", fixedTime().Add(-maxClockSkew), fixedTime().Add(nodeLifetime))
	template.SerialNumber = big.NewInt(1) // fixed, so that the same secret yields the same root
	root, err := sign(template, nil, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return Issue(Authority{key: key, roots: []*x509.Certificate{root}}, formation, id, fixedTime())
}

// fixedTime is the fixed clock for handshakes based on the shared secret.
func fixedTime() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }
