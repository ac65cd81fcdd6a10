package config

import (
	"fmt"
	"strings"
	"unicode"
)

const nameRule = "write 1 to 63 letters, digits, '_', '.' or '-', the first a letter, digit or '_'"

// isName reports whether text can name a node, a check or an instance. The characters are those of
// an RFC 1123 label, '_' and '.'. A leading '-' would look like an option on a command line; a
// leading '.' hides a file.
func isName(text string) bool {
	if text == "" || len(text) > 63 || text[0] == '-' || text[0] == '.' {
		return false
	}
	return strings.IndexFunc(text, func(c rune) bool {
		return c > unicode.MaxASCII || (!unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("_.-", c))
	}) < 0
}

// name reads a name; "" if there is no valid name.
func (r *reader) name(v value) string {
	text, ok := r.text(v)
	switch {
	case !ok:
		return ""
	case v.node.Tag == "!!bool":
		r.refuse(v, fmt.Sprintf("write it in quotes if it is meant as a name: %q", text), "%s is not a name", text)
		return ""
	case !isName(text):
		r.refuse(v, nameRule, "%s is not a name", quote(text))
		return ""
	}
	return text
}

// link reads an interface name, or returns "" if it is invalid. The rule is the
// kernel's (dev_valid_name in net/core/dev.c).
func (r *reader) link(v value) string {
	const longest = 15 // IFNAMSIZ - 1
	text, ok := r.text(v)
	if !ok {
		return ""
	}
	name, _, alias := strings.Cut(text, ":")
	switch {
	case strings.Contains(text, "@") && !strings.HasPrefix(text, "@"):
		own, _, _ := strings.Cut(text, "@")
		r.refuse(v, "write "+own+": what ip shows after the @ is the parent interface", "%s is not an interface name", quote(text))
	case len(text) > longest:
		r.refuse(v, "ip -brief link lists this host's interfaces",
			"%s is %d bytes long, and an interface name has at most %d", quote(text), len(text), longest)
	case alias && name != "":
		hint := "write link: " + name
		if _, key := keyAt(v.path).split(); key == "interface" {
			hint = fmt.Sprintf("write interface: %s, and label: %s with the address", name, quote(text))
		}
		r.refuse(v, hint, "%s is a label, not an interface", quote(text))
	case text == "", text == ".", text == "..", strings.ContainsFunc(text, notInLink):
		r.refuse(v, "ip -brief link lists this host's interfaces", "%s is not an interface name", quote(text))
	default:
		return text
	}
	return ""
}

func notInLink(c rune) bool {
	return c == '/' || c == ':' || unicode.IsSpace(c) || !unicode.IsPrint(c)
}

// user reads a user name, or returns "" if it is invalid. CheckHost looks the
// user up.
func (r *reader) user(v value) string {
	text, ok := r.text(v)
	invalid := func(c rune) bool { return c == ':' || c == '/' || unicode.IsSpace(c) || !unicode.IsPrint(c) } // passwd(5)
	switch {
	case !ok:
		return ""
	case text == "", text[0] == '-', strings.ContainsFunc(text, invalid):
		r.refuse(v, "write a name as getent passwd shows it, for example "+keyAt(v.path).assignment(), "%s is not the name of a user", quote(text))
		return ""
	}
	return text
}
