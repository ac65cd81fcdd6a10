package trust

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Credentials are a host's TLS identity and trust store: its private key,
// certificate chain and trusted roots.
type Credentials struct {
	key     ed25519.PrivateKey
	chain   []*x509.Certificate // leaf first
	roots   []*x509.Certificate
	cluster string
	id      string

	fingerprints []string // of roots; each status asks for them
	generation   int      // CA generation
}

// Request is a certificate request: a new private key that has no certificate
// yet.
type Request struct{ key ed25519.PrivateKey }

// NewRequest generates a private key.
func NewRequest() (Request, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	return Request{key}, err
}

// Public returns the public key in PKIX form, for [Authority.Certify].
func (r Request) Public() ([]byte, error) { return x509.MarshalPKIXPublicKey(r.key.Public()) }

// String does not show the key.
func (r Request) String() string { return "request for a certificate" }

// Credentials combines the key with the certificate issued for it.
func (r Request) Credentials(c Certificate) (*Credentials, error) {
	chain, err := parseAll(c.Chain)
	if err != nil {
		return nil, err
	}
	roots, err := parseAll(c.Roots)
	if err != nil {
		return nil, err
	}
	if len(chain) == 0 || len(roots) == 0 {
		return nil, errors.New("no certificate")
	}
	if r.key == nil || !matchesKey(r.key, chain[0]) {
		return nil, errors.New("the certificate is for another key")
	}
	if err := chain[0].CheckSignatureFrom(roots[len(roots)-1]); err != nil {
		return nil, fmt.Errorf("the certificate is not signed by the newest root: %w", err)
	}
	cluster, id, err := parseIdentity(chain[0])
	if err != nil {
		return nil, err
	}
	fingerprints := make([]string, len(roots))
	for i, root := range roots {
		fingerprints[i] = fingerprint(root)
	}
	return &Credentials{r.key, chain, roots, cluster, id, fingerprints, c.Generation}, nil
}

// Issue generates a key and a member certificate signed by a. The certificate
// expires in one year.
func Issue(a Authority, cluster, id string, now time.Time) (*Credentials, error) {
	request, err := NewRequest()
	if err != nil {
		return nil, err
	}
	public, err := request.Public()
	if err != nil {
		return nil, err
	}
	c, err := a.sign(cluster, id, public, time.Unix(0, 0), now.Add(nodeLifetime))
	if err != nil {
		return nil, err
	}
	return request.Credentials(c)
}

// Renewed returns replacement credentials, or nil if c is still good. It renews
// when the roots have changed, when a third of the certificate's lifetime has
// passed, or when c is a join certificate. It ignores a CA older than c's,
// because a host sees old CAs while it replays its log.
func (c *Credentials) Renewed(a Authority, now time.Time) (*Credentials, error) {
	if a.IsZero() || a.generation < c.generation {
		return nil, nil
	}
	if slices.EqualFunc(c.roots, a.roots, (*x509.Certificate).Equal) && !c.needsRenewal(now) {
		return nil, nil
	}
	return Issue(a, c.cluster, c.id, now)
}

func (c *Credentials) needsRenewal(now time.Time) bool {
	return c.Joins() || c.Ends().Sub(now) < nodeLifetime*2/3
}

// String does not show the key.
func (c *Credentials) String() string {
	return fmt.Sprintf("credentials of %s", memberName(c.cluster, c.id))
}

// Cluster is the name of the cluster in the certificate.
func (c *Credentials) Cluster() string { return c.cluster }

// ID is the id of the member in the certificate.
func (c *Credentials) ID() string { return c.id }

// Begins returns the certificate's NotBefore time.
func (c *Credentials) Begins() time.Time { return c.chain[0].NotBefore }

// Ends returns when the certificate expires.
func (c *Credentials) Ends() time.Time { return c.chain[0].NotAfter }

// Joins reports whether c has a join certificate, which does not confer
// membership.
func (c *Credentials) Joins() bool { return isJoinCertificate(c.chain[0]) }

// Authority returns the fingerprint of the newest root, which signed the
// certificate. A host must persist c before it reports this fingerprint,
// because the old root is removed once all members have reported it.
func (c *Credentials) Authority() string { return c.fingerprints[len(c.fingerprints)-1] }

// Roots are the fingerprints of the trusted roots, the newest last.
func (c *Credentials) Roots() []string { return slices.Clone(c.fingerprints) }

// Vouchers returns the fingerprints of the roots that the certificate chains
// to: the newest root and, during a rotation, the old root that cross-signed
// it.
func (c *Credentials) Vouchers() []string {
	if len(c.chain) == 1 {
		return []string{c.Authority()}
	}
	return c.Roots()
}

// Trusts reports whether c trusts at least one of these roots, given by fingerprint.
func (c *Credentials) Trusts(roots []string) bool {
	return slices.ContainsFunc(c.fingerprints, func(root string) bool { return slices.Contains(roots, root) })
}

// storedCredentials is the on-disk encoding of Credentials.
type storedCredentials struct {
	Key []byte `json:"key"` // PKCS #8
	Certificate
}

// MarshalJSON writes all of c, including the private key.
func (c *Credentials) MarshalJSON() ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return nil, err
	}
	return json.Marshal(storedCredentials{key, Certificate{raw(c.chain), raw(c.roots), c.generation}})
}

// UnmarshalJSON reads the output of MarshalJSON.
func (c *Credentials) UnmarshalJSON(text []byte) error {
	var s storedCredentials
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	key, err := parseKey(s.Key)
	if err != nil {
		return fmt.Errorf("the private key of this host: %w", err)
	}
	read, err := Request{key}.Credentials(s.Certificate)
	if err == nil {
		*c = *read
	}
	return err
}

// tlsCertificate returns the chain to present in a TLS handshake. It includes the roots,
// so that a joining host can check them against the fingerprint in its token.
func (c *Credentials) tlsCertificate() *tls.Certificate {
	return &tls.Certificate{Certificate: append(raw(c.chain), raw(c.roots)...), PrivateKey: c.key, Leaf: c.chain[0]}
}

func (c *Credentials) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, root := range c.roots {
		pool.AddCert(root)
	}
	return pool
}
