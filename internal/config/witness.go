package config

import (
	"strings"

	"github.com/vipd/vipd/election/pair"
)

// Witness configures the location of, and access to, a witness in an object
// store.
type Witness struct {
	// URL is the store in which the cluster adds a witness once it has two hosts.
	// With pair://MODE, the two hosts become a pair instead.
	// It is empty if there is no witness or an operator adds it.
	URL string
	// CredentialsFile is the absolute path of the store's credentials. If it is
	// empty, the host's cloud identity is used.
	CredentialsFile string
}

func readWitness(r *reader, section value) (w Witness) {
	if section.node != nil && isBoolean(section.node) {
		r.refuse(section, "a host that votes and never holds the VIP has witness: true under node", "%s is not a mapping", describe(section.node))
		return w
	}
	m := r.mapping(section)
	w.CredentialsFile = r.path(m.get("credentials_file"), "")
	v := m.get("url")
	text, ok := r.text(v)
	if !ok {
		return w
	}
	if pair.IsURL(text) {
		if _, err := pair.ParseURL(text); err != nil {
			r.refuse(v, "write pair://confirm, pair://fence or pair://available", "%s names no mode of a pair", quote(text))
			return w
		}
	} else if !isStoreURL(text) {
		r.refuse(v, "write azure://ACCOUNT/CONTAINER, s3://BUCKET?region=REGION, vipd://HOST/CLUSTER or pair://MODE", "%s is not the URL of a store", quote(text))
		return w
	}
	w.URL = text
	return w
}

// isStoreURL reports whether text has the scheme of an object store, and something after it.
func isStoreURL(text string) bool {
	scheme, rest, _ := strings.Cut(text, "://")
	return rest != "" && (scheme == "azure" || scheme == "s3" || scheme == "vipd")
}
