package trust

import (
	"crypto/x509"
	"errors"
	"net/url"
	"slices"
	"strings"
)

// serverName returns the DNS name that all certificates of a cluster share and
// that TLS verifies.
func serverName(cluster string) string { return cluster + ".vipd" }

// memberName returns the URI SAN that identifies a member.
func memberName(cluster, id string) *url.URL {
	return &url.URL{Scheme: "vipd", Host: cluster, Path: "/" + id}
}

// parseIdentity extracts the cluster and the member ID from a certificate.
func parseIdentity(c *x509.Certificate) (cluster, id string, err error) {
	if len(c.URIs) == 1 && len(c.URIs[0].Path) > 1 {
		cluster = c.URIs[0].Host
		id = c.URIs[0].Path[1:]
	}
	if !isName(cluster) || !isName(id) || *c.URIs[0] != *memberName(cluster, id) || !slices.Equal(c.DNSNames, []string{serverName(cluster)}) {
		return "", "", errors.New("the certificate names no member of a cluster")
	}
	return cluster, id, nil
}

// isName reports whether s is safe to use in URIs and host names.
func isName(s string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
	return s != "" && len(s) <= 63 && strings.Trim(s, allowed) == ""
}
