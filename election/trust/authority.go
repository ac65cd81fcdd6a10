package trust

import (
	"cmp"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
)

// Certificate lifetimes, counted from the time of signing. Root and member
// certificates have NotBefore set to 1970, so that hosts trust each other even
// if a power loss has reset a clock.
const (
	rootLifetime = 10 * 365 * 24 * time.Hour
	nodeLifetime = 365 * 24 * time.Hour // member certificates
	joinLifetime = 48 * time.Hour       // join certificates

	// maxClockSkew is how far a joining host's clock may lag behind the leader's.
	// With more skew, the host sees its certificate as not yet valid.
	maxClockSkew = 24 * time.Hour
)

// Authority is a cluster's certificate authority (CA). During a rotation it has
// two roots, and the new one signs certificates. The old root cross-signs the
// new one, so that a member that only knows the old root still trusts its
// peers. The zero value means no CA.
type Authority struct {
	key   ed25519.PrivateKey // private key of the newest root
	roots []*x509.Certificate
	cross *x509.Certificate // the newest root, cross-signed by the old one; nil outside a rotation

	generation int // incremented by each change; a lower generation never replaces a higher one
}

// NewAuthority creates a CA with a single root.
func NewAuthority(cluster string, now time.Time) (Authority, error) {
	key, root, err := newRoot(cluster, now)
	if err != nil {
		return Authority{}, err
	}
	return Authority{key: key, roots: []*x509.Certificate{root}}, nil
}

// Next starts a rotation: it returns a with a new root added. It fails unless a
// has exactly one root.
func (a Authority) Next(cluster string, now time.Time) (Authority, error) {
	if len(a.roots) != 1 {
		return a, errors.New("there is no CA, or a CA rotation is already in progress")
	}
	key, root, err := newRoot(cluster, now)
	if err != nil {
		return a, err
	}
	cross := *root
	cross.SignatureAlgorithm = 0
	cross.SerialNumber = nil
	signed, err := sign(&cross, a.newest(), root.PublicKey, a.key)
	if err != nil {
		return a, err
	}
	return Authority{key: key, roots: []*x509.Certificate{a.newest(), root}, cross: signed, generation: a.generation + 1}, nil
}

// Retired completes a rotation: it returns a without the old root. That is safe
// once every member has credentials from the newest root, see
// [Credentials.Authority].
func (a Authority) Retired() Authority {
	if !a.Changing() {
		return a
	}
	return Authority{key: a.key, roots: a.roots[len(a.roots)-1:], generation: a.generation + 1}
}

// Changing reports whether a rotation is in progress, that is, a has two roots.
func (a Authority) Changing() bool { return len(a.roots) > 1 }

// IsZero reports whether a is the zero value.
func (a Authority) IsZero() bool { return len(a.roots) == 0 }

// Follows reports whether a is the next generation after before.
func (a Authority) Follows(before Authority) bool { return a.generation == before.generation+1 }

// Equal reports whether a and b are the same authority in the same generation.
func (a Authority) Equal(b Authority) bool {
	return a.generation == b.generation && a.key.Equal(b.key) && slices.EqualFunc(a.roots, b.roots, (*x509.Certificate).Equal)
}

// Fingerprint is the SHA-256 of the newest root, in hexadecimal; "" if a has no root.
func (a Authority) Fingerprint() string {
	if a.IsZero() {
		return ""
	}
	return fingerprint(a.newest())
}

// Ends returns when the newest root expires, or the zero time if a has no root.
func (a Authority) Ends() time.Time {
	if a.IsZero() {
		return time.Time{}
	}
	return a.newest().NotAfter
}

// String describes a without revealing the private key.
func (a Authority) String() string { return "authority " + cmp.Or(a.Fingerprint(), "none") }

// Secret derives a 32-byte key for purpose from the CA's private key (HKDF, RFC
// 5869), so only members can compute it. It returns nil for the zero Authority.
func (a Authority) Secret(purpose string) []byte {
	if a.IsZero() {
		return nil
	}
	secret, err := hkdf.Key(sha256.New, a.key.Seed(), nil, purpose, sha256.Size)
	if err != nil {
		panic(err) // hkdf.Key fails only for greater lengths
	}
	return secret
}

func (a Authority) newest() *x509.Certificate { return a.roots[len(a.roots)-1] }

// Certificate is the CA's response to a [Request]: the certificate chain and
// the trusted roots, DER-encoded.
type Certificate struct {
	Chain      [][]byte `json:"chain"`
	Roots      [][]byte `json:"roots"`
	Generation int      `json:"generation"` // CA generation
}

// Certify issues a join certificate for a host's public key, given in PKIX
// form. The certificate is valid for two days and only permits joining, see
// [Peer]. Once the host is a member it has the CA and issues itself a member
// certificate, see [Credentials.Renewed]; otherwise the certificate just
// expires. cluster and id must consist of 1–63 letters, digits and hyphens.
func (a Authority) Certify(cluster, id string, public []byte, now time.Time) (Certificate, error) {
	return a.sign(cluster, id, public, now.Add(-maxClockSkew), now.Add(joinLifetime))
}

func (a Authority) sign(cluster, id string, public []byte, from, until time.Time) (Certificate, error) {
	if a.IsZero() {
		return Certificate{}, errors.New("this host has not received its cluster's CA yet")
	}
	if !isName(cluster) || !isName(id) {
		return Certificate{}, fmt.Errorf("no certificate can be made for %.80q in cluster %.80q", id, cluster)
	}
	key, err := x509.ParsePKIXPublicKey(public)
	if err != nil {
		return Certificate{}, fmt.Errorf("the key to certify: %w", err)
	}
	if _, ok := key.(ed25519.PublicKey); !ok {
		return Certificate{}, errors.New("the key to certify is not an Ed25519 key")
	}
	leaf, err := sign(nodeTemplate(cluster, id, from, until), a.newest(), key, a.key)
	if err != nil {
		return Certificate{}, err
	}
	c := Certificate{Chain: [][]byte{leaf.Raw}, Roots: raw(a.roots), Generation: a.generation}
	if a.cross != nil {
		c.Chain = append(c.Chain, a.cross.Raw)
	}
	return c, nil
}

// storedAuthority is the encoding of an Authority in the replicated state.
type storedAuthority struct {
	Key   []byte   `json:"key"` // PKCS #8
	Roots [][]byte `json:"roots"`
	Cross []byte   `json:"cross,omitempty"`

	Generation int `json:"generation"`
}

// MarshalJSON writes all of a, including the private key.
func (a Authority) MarshalJSON() ([]byte, error) {
	if a.IsZero() {
		return []byte("null"), nil
	}
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, err
	}
	s := storedAuthority{Key: key, Roots: raw(a.roots), Generation: a.generation}
	if a.cross != nil {
		s.Cross = a.cross.Raw
	}
	return json.Marshal(s)
}

// UnmarshalJSON reads the output of MarshalJSON.
func (a *Authority) UnmarshalJSON(text []byte) error {
	var s *storedAuthority
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	if s == nil {
		*a = Authority{}
		return nil
	}
	read, err := s.authority()
	if err != nil {
		return fmt.Errorf("the certification authority: %w", err)
	}
	*a = read
	return nil
}

func (s storedAuthority) authority() (a Authority, err error) {
	a.generation = s.Generation
	if a.key, err = parseKey(s.Key); err != nil {
		return a, err
	}
	if a.roots, err = parseAll(s.Roots); err != nil {
		return a, err
	}
	if len(s.Cross) > 0 {
		if a.cross, err = x509.ParseCertificate(s.Cross); err != nil {
			return a, err
		}
	}
	return a, a.check()
}

// check validates a decoded authority.
func (a Authority) check() error {
	if len(a.roots) == 0 || len(a.roots) > 2 {
		return fmt.Errorf("%d roots", len(a.roots))
	}
	if !matchesKey(a.key, a.newest()) {
		return errors.New("the key is not that of the newest root")
	}
	if a.Changing() != (a.cross != nil) {
		return errors.New("the old root or its cross-signature is missing")
	}
	if a.cross == nil {
		return nil
	}
	if !matchesKey(a.key, a.cross) {
		return errors.New("the old root has signed another root")
	}
	return a.cross.CheckSignatureFrom(a.roots[0])
}

func newRoot(cluster string, now time.Time) (ed25519.PrivateKey, *x509.Certificate, error) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	name := fmt.Sprintf("vipd %s CA %s", cluster, hex.EncodeToString(public[:4])) // the key prefix makes the subject unique
	root, err := sign(rootTemplate(name, time.Unix(0, 0), now.Add(rootLifetime)), nil, public, key)
	return key, root, err
}

func rootTemplate(name string, from, until time.Time) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
}

func nodeTemplate(cluster, id string, from, until time.Time) *x509.Certificate {
	return &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"vipd " + cluster}, CommonName: id},
		DNSNames:  []string{serverName(cluster)},
		URIs:      []*url.URL{memberName(cluster, id)},
		NotBefore: from, NotAfter: until,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// sign creates a certificate from template, self-signed if parent is nil. If
// template has no serial number, CreateCertificate picks a random one.
func sign(template, parent *x509.Certificate, public any, key ed25519.PrivateKey) (*x509.Certificate, error) {
	if parent == nil {
		parent = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

func parseKey(der []byte) (ed25519.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, err
	}
	own, ok := key.(ed25519.PrivateKey)
	if !ok {
		return nil, errors.New("the key is not an Ed25519 key")
	}
	return own, nil
}

// isJoinCertificate reports whether c is a join certificate from [Authority.Certify]. It
// goes by the short lifetime, which hosts of every version can recognise.
func isJoinCertificate(c *x509.Certificate) bool { return c.NotAfter.Sub(c.NotBefore) < nodeLifetime }

// matchesKey reports whether c certifies key's public key.
func matchesKey(key ed25519.PrivateKey, c *x509.Certificate) bool {
	return key.Public().(ed25519.PublicKey).Equal(c.PublicKey)
}

func parseAll(ders [][]byte) ([]*x509.Certificate, error) {
	certificates := make([]*x509.Certificate, len(ders))
	for i, der := range ders {
		var err error
		if certificates[i], err = x509.ParseCertificate(der); err != nil {
			return nil, err
		}
	}
	return certificates, nil
}

func raw(certificates []*x509.Certificate) [][]byte {
	ders := make([][]byte, len(certificates))
	for i, c := range certificates {
		ders[i] = c.Raw
	}
	return ders
}

func fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}
