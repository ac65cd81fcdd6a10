package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/health"
)

// http reads an HTTP check. ca is the value that names the CA file, for
// CheckHost.
func (r *reader) http(v value) (probe health.HTTP, ca value) {
	m := r.mapping(v)
	where := r.required(m, "url")
	tls := m.get("tls")
	probe = health.HTTP{
		URL:    r.url(where),
		Expect: r.statuses(m.get("expect")),
		Body:   r.body(m.get("body")),
		Host:   r.hostname(m.get("host"), ":[]"),
	}
	if u, err := url.Parse(probe.URL); err == nil && u.Hostname() == "" && u.Port() != "" {
		probe.URL = withHost(probe.URL, r.ownIP)
	}
	probe.TLS, ca = r.tls(tls)
	if tls.node != nil && strings.HasPrefix(strings.ToLower(probe.URL), "http:") {
		r.refuse(tls, "leave tls out, or write https in url", "has no effect, because url does not begin with https://")
	}
	return probe, ca
}

func (r *reader) url(v value) string {
	text, ok := r.text(v)
	if !ok {
		return ""
	}
	u, err := url.Parse(text)
	if err != nil {
		r.wrongKind(v)
		return ""
	}
	_, goodPort := parsePort(u.Port())
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "%s does not begin with http:// or https://", quote(text))
	case u.Hostname() == "" && u.Port() == "":
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "%s names no host", quote(text))
	case u.Port() != "" && !goodPort:
		r.refuse(v, "write a port from 1 to 65535, or none", "%s is not a port", quote(u.Port()))
	case u.User != nil:
		r.refuse(v, "remove them; for a page that needs them, write a script", "the URL contains credentials")
	case strings.Contains(text, "#"):
		r.refuse(v, "leave it out", "what follows # is for browsers and not sent to the server")
	}
	return text
}

// withHost returns a valid URL with another host, and the same port.
func withHost(text string, ip netip.Addr) string {
	u, _ := url.Parse(text) // it is valid
	return strings.Replace(text, u.Host, net.JoinHostPort(ip.String(), u.Port()), 1)
}

// statuses reads one status or range, or a list of them.
func (r *reader) statuses(v value) []health.StatusRange {
	if v.node == nil || v.node.Kind != yaml.SequenceNode {
		return r.status(v)
	}
	items := r.list(v)
	if len(items) == 0 {
		r.refuse(v, "write, for example, "+keyAt(v.path).assignment(), "the list is empty")
	}
	var all []health.StatusRange
	for _, item := range items {
		all = append(all, r.status(item)...)
	}
	return all
}

// status reads a status (200) or a range (200-399); nil if the key is missing.
func (r *reader) status(v value) []health.StatusRange {
	// RFC 9110 §15
	const (
		lowest  = 100
		highest = 599
	)
	text, ok := r.text(v)
	if !ok {
		return nil
	}
	low, high, ranged := strings.Cut(text, "-")
	if !ranged {
		high = low
	}
	first, err := strconv.ParseUint(low, 10, 16)
	last, err2 := strconv.ParseUint(high, 10, 16)
	switch {
	case err != nil, err2 != nil:
		r.refuse(v, "write a status as in 200, or a range as in 200-399", "%s is not a status", quote(text))
	case first < lowest, last > highest:
		r.refuse(v, fmt.Sprintf("write statuses from %d to %d", lowest, highest), "%s is out of range", text)
	case first > last:
		r.refuse(v, fmt.Sprintf("write %d-%d", last, first), "%s ends before it begins", text)
	}
	return []health.StatusRange{{First: int(first), Last: int(last)}}
}

func (r *reader) body(v value) string {
	text, ok := r.text(v)
	if ok && text == "" {
		r.refuse(v, "write a text that must occur in the body, or leave body out", "an empty text occurs in every body")
	}
	return text
}

// hostname reads a host name. The characters in more are allowed too.
func (r *reader) hostname(v value, more string) string {
	text, ok := r.text(v)
	invalid := func(c rune) bool {
		return c > unicode.MaxASCII || (!unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("._-"+more, c))
	}
	if ok && (text == "" || strings.ContainsFunc(text, invalid)) {
		r.wrongKind(v)
	}
	return text
}

func (r *reader) tls(v value) (tls health.TLS, ca value) {
	m := r.mapping(v)
	ca = m.get("ca")
	tls = health.TLS{
		CA:         r.path(ca, ""),
		ServerName: r.hostname(m.get("server_name"), ""),
		Insecure:   r.boolean(m.get("insecure"), false),
	}
	if m.get("certificate").node != nil || m.get("key").node != nil {
		certificate := r.required(m, "certificate")
		tls.Certificate = r.path(certificate, "")
		tls.Key = r.path(r.required(m, "key"), "")
		r.places.clients = append(r.places.clients, clientFiles{certificate, tls.Certificate, tls.Key})
	}
	if tls.Insecure && tls.CA != "" {
		r.refuse(ca, "leave out one of the two", "has no effect, because insecure accepts every certificate")
	}
	return tls, ca
}
