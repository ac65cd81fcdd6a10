package redact

import (
	"html"
	"net/url"
	"regexp"
	"strings"
)

// This file hides the parts of an HTTP URL that must stay on its host: the query, a password before the host,
// and what the path has under a name that suggests a secret, as in /health;token=abc or /token/abc.

const hidden = "…"

// inPath matches a secret in the path of a URL. The group is its name, with the separator. A value after = may contain
// slashes, as base64 does.
var inPath = regexp.MustCompile(`(?i)(` + NamePattern + `(?:=|%3d))[^;]+|` +
	`(/(?:[\w-]*[_-]|api)?` + NounPattern + `/)[^/;]+`)

// password matches the start of a URL that has a password. The group is what precedes the password.
var password = regexp.MustCompile(`^(\w+://[^/:@]*:)[^/]+@`)

// split returns a URL up to its path, the path, and the query with its question mark.
func split(address string) (origin, path, query string) {
	if i := strings.IndexByte(address, '?'); i >= 0 {
		query = address[i:]
		address = address[:i]
	}
	_, afterScheme, _ := strings.Cut(address, "://")
	if i := strings.IndexByte(afterScheme, '/'); i >= 0 {
		path = afterScheme[i:]
	}
	return strings.TrimSuffix(address, path), path, query
}

// URL returns a URL without its secrets.
func URL(address string) string {
	origin, path, query := split(address)
	if query != "" {
		query = "?" + hidden
	}
	return password.ReplaceAllString(origin, "${1}"+hidden+"@") + hidePath(path) + query
}

func hidePath(path string) string { return inPath.ReplaceAllString(path, "${1}${2}"+hidden) }

// urlInText matches an HTTP URL, also inside a JSON string, where & is \u0026. Punctuation after the URL belongs to the
// sentence.
var urlInText = regexp.MustCompile(`(?i)https?://(?:[^\s"\\]|\\u[0-9a-f]{4})*(?:[^\s"\\:;,.)'?]|\\u[0-9a-f]{4})`)

// URLs applies [URL] to each URL in a text, which may be JSON.
func URLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, URL)
}

// URLPart is a piece of a URL that contains a secret, and the same piece without it.
type URLPart struct{ Text, Shown string }

// URLParts returns the secret pieces of a URL. They are for texts that quote less than the whole URL, such as a server's
// error page. Such a page may have them decoded, or escaped for HTML.
func URLParts(address string) (all []URLPart) {
	_, path, query := split(address)
	var found []URLPart
	if len(query) > len("?") {
		found = append(found, URLPart{query, "?" + hidden})
	}
	for _, text := range inPath.FindAllString(path, -1) {
		found = append(found, URLPart{text, hidePath(text)})
	}
	for _, p := range found {
		all = append(all, p, URLPart{html.EscapeString(p.Text), p.Shown})
		if decoded, err := url.PathUnescape(p.Text); err == nil {
			all = append(all, URLPart{decoded, p.Shown}, URLPart{html.EscapeString(decoded), p.Shown})
		}
	}
	return all
}
