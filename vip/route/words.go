package route

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// words scans a route or a rule. It keeps the first error, after which it has no more words.
type words struct {
	rest   []string
	seen   map[string]bool
	family int // AF_INET or AF_INET6; 0 until a word has decided it
	err    error
}

func scan(text string) *words {
	return &words{rest: strings.Fields(text), seen: make(map[string]bool)}
}

func (w *words) more() bool { return w.err == nil && len(w.rest) > 0 }

func (w *words) fail(advice, format string, args ...any) {
	if w.err == nil {
		w.err = hint.Add(fmt.Errorf(format, args...), advice)
	}
}

// next returns the next word. The caller has checked more.
func (w *words) next() string {
	word := w.rest[0]
	w.rest = w.rest[1:]
	return word
}

// once refuses the second use of a setting.
func (w *words) once(setting string) {
	if w.seen[setting] {
		w.fail("keep one of them", "%s is given twice", setting)
	}
	w.seen[setting] = true
}

// value returns the word after a keyword; "" after an error.
func (w *words) value(keyword string) string {
	w.once(keyword)
	if !w.more() {
		w.fail("add the value, or remove "+keyword, "%s has no value", keyword)
		return ""
	}
	return w.next()
}

func (w *words) setFamily(family int) {
	if w.family != 0 && w.family != family {
		w.fail("write one entry for each address family", "IPv4 and IPv6 are mixed")
	}
	w.family = family
}

// address reads the unicast address after a keyword.
func (w *words) address(keyword string) netip.Addr {
	word := w.value(keyword)
	ip, err := netip.ParseAddr(word)
	if err != nil || !isPlain(ip) || ip.IsUnspecified() || ip.IsMulticast() {
		w.fail("write, for example, "+keyword+" 192.0.2.1", "%.60q after %s is not the IP address of a host", word, keyword)
		return netip.Addr{}
	}
	w.setFamily(familyOf(ip))
	return ip
}

// prefix parses IP or IP/LENGTH. The words for all addresses give the zero Prefix.
func (w *words) prefix(word string) netip.Prefix {
	switch word {
	case "default6":
		w.setFamily(unix.AF_INET6)
		return netip.Prefix{}
	case "default", "all", "any":
		return netip.Prefix{}
	}
	p, err := netip.ParsePrefix(word)
	if ip, notIP := netip.ParseAddr(word); notIP == nil && isPlain(ip) {
		p, err = ip.Prefix(ip.BitLen())
	}
	if err != nil || !isPlain(p.Addr()) {
		w.fail("write, for example, 192.0.2.0/24 or 2001:db8::/32", "%.60q is not an IP address or network", word)
		return netip.Prefix{}
	}
	w.setFamily(familyOf(p.Addr()))
	return p
}

func isPlain(ip netip.Addr) bool { return ip.Zone() == "" && !ip.Is4In6() }

func familyOf(ip netip.Addr) int {
	if ip.Is6() {
		return unix.AF_INET6
	}
	return unix.AF_INET
}

// number reads the number after a keyword.
func (w *words) number(keyword string, least, most uint32) uint32 {
	return w.parseNumber(keyword, w.value(keyword), least, most)
}

func (w *words) parseNumber(keyword, word string, least, most uint32) uint32 {
	n, err := parseUint32(word)
	if err != nil || n < least || n > most {
		w.fail(fmt.Sprintf("write a number from %d to %d", least, most), "%.60q is not a valid %s", word, keyword)
	}
	return n
}

// parseUint32 reads decimal, octal and hexadecimal numbers, as ip(8) does.
func parseUint32(word string) (uint32, error) {
	n, err := strconv.ParseUint(word, 0, 32)
	return uint32(n), err
}

// table reads a routing table. Names in rt_tables are not resolved: a file means the same on every host.
func (w *words) table() uint32 {
	word := w.value("table")
	switch word {
	case "main":
		return unix.RT_TABLE_MAIN
	case "default":
		return unix.RT_TABLE_DEFAULT
	case "local":
		return unix.RT_TABLE_LOCAL
	}
	if _, err := parseUint32(word); errors.Is(err, strconv.ErrSyntax) {
		w.fail("write the table's number, which is in /etc/iproute2/rt_tables", "the table name %.60q is not supported", word)
	}
	return w.parseNumber("table", word, 1, math.MaxUint32)
}

func tableName(table uint32) string {
	if table == unix.RT_TABLE_MAIN {
		return "main"
	}
	return strconv.FormatUint(uint64(table), 10)
}

// link reads the interface name after a keyword.
func (w *words) link(keyword string) string {
	word := w.value(keyword)
	if len(word) >= unix.IFNAMSIZ || strings.ContainsFunc(word, func(c rune) bool { return c == '/' || c == ':' || !strconv.IsPrint(c) }) {
		w.fail("`ip link` lists the interfaces", "%.60q is not an interface name", word)
	}
	return word
}

// common handles the words that routes and rules share, and refuses all others.
func (w *words) common(word, supported string, optional *bool) {
	switch word {
	case "inet":
		w.setFamily(unix.AF_INET)
	case "inet6":
		w.setFamily(unix.AF_INET6)
	case "no_track":
		*optional = true
	case "proto", "protocol":
		w.fail("remove it", "%s is not supported: vipd recognises its own entries by protocol %d", word, Protocol)
	default:
		w.fail("the keywords are "+supported, "%.60q is not supported", word)
	}
}

// line builds the canonical text of a route or a rule.
type line []string

// add appends the words if wanted is true.
func (l *line) add(wanted bool, words ...string) {
	if wanted {
		*l = append(*l, words...)
	}
}

// number appends a keyword and its value, unless that is 0.
func (l *line) number(keyword string, n uint32) {
	l.add(n != 0, keyword, strconv.FormatUint(uint64(n), 10))
}

func (l *line) String() string { return strings.Join(*l, " ") }

func prefixText(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}
