package route

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// firstPriority is the priority of the first rule that names none, as in keepalived.
const firstPriority = 16384

// Rule is an entry of the routing policy database.
type Rule struct {
	family   int
	not      bool
	from, to netip.Prefix // zero for all addresses
	iif, oif string
	mark     uint32
	mask     uint32
	table    uint32 // 0 if there is an action
	action   string // blackhole, unreachable or prohibit
	suppress int    // suppress_prefixlength; -1 for none
	priority uint32 // 0 until [Set.AddRule] has numbered a rule that names none
	optional bool   // as in Route
}

const ruleKeywords = "not, from, to, iif, oif, fwmark, table, priority, suppress_prefixlength, blackhole, unreachable, prohibit, inet6 and no_track"

// ParseRule reads a rule such as "from 192.0.2.10 table 100 priority 1000". Errors have a hint.
func ParseRule(text string) (Rule, error) {
	w := scan(text)
	r := Rule{suppress: -1}
	for w.more() {
		r.word(w, w.next())
	}
	switch {
	case r.table == 0 && r.action == "":
		w.fail("add table NUMBER", "the rule has no table")
	case r.table != 0 && r.action != "":
		w.fail("keep one of them", "the rule has both a table and the action %s", r.action)
	case r.suppress >= 0 && (r.table == 0 || r.table > math.MaxUint8): // package netlink would leave it out
		w.fail("use table main, or a table up to 255", "suppress_prefixlength is not supported with this table or action")
	}
	if w.err != nil {
		return Rule{}, w.err
	}
	r.family = cmp.Or(w.family, unix.AF_INET)
	return r, nil
}

func (r *Rule) word(w *words, word string) {
	switch word {
	case "not":
		r.not = true
	case "from":
		r.from = selector(w.prefix(w.value("from")))
	case "to":
		r.to = selector(w.prefix(w.value("to")))
	case "iif", "dev":
		r.iif = w.link("iif")
	case "oif":
		r.oif = w.link("oif")
	case "fwmark":
		mark, mask, masked := strings.Cut(w.value("fwmark"), "/")
		r.mark = w.parseNumber("fwmark", mark, 0, math.MaxUint32)
		if masked {
			r.mask = w.parseNumber("mask", mask, 1, math.MaxUint32)
		} else if r.mark != 0 {
			r.mask = math.MaxUint32
		}
	case "table", "lookup":
		r.table = w.table()
	case "blackhole", "unreachable", "prohibit":
		w.once("the action")
		r.action = word
	case "priority", "preference", "pref", "order":
		r.priority = w.number("priority", 1, math.MaxUint32)
	case "suppress_prefixlength":
		r.suppress = int(w.number(word, 0, 128))
	default:
		w.common(word, ruleKeywords, &r.optional)
	}
}

// selector normalises the prefix of a rule.
func selector(p netip.Prefix) netip.Prefix {
	if p.Bits() <= 0 {
		return netip.Prefix{}
	}
	return p.Masked()
}

// String returns the canonical text, which [ParseRule] reads.
func (r Rule) String() string {
	var l line
	l.add(r.family == unix.AF_INET6 && !r.from.IsValid() && !r.to.IsValid(), "inet6")
	l.add(r.not, "not")
	l.add(r.from.IsValid(), "from", prefixText(r.from))
	l.add(!r.from.IsValid(), "from", "all")
	l.add(r.to.IsValid(), "to", prefixText(r.to))
	l.add(r.iif != "", "iif", r.iif)
	l.add(r.oif != "", "oif", r.oif)
	if r.mask == math.MaxUint32 && r.mark != 0 {
		l.add(true, fmt.Sprintf("fwmark %#x", r.mark))
	} else {
		l.add(r.mask != 0, fmt.Sprintf("fwmark %#x/%#x", r.mark, r.mask))
	}
	l.add(r.table != 0, "table", tableName(r.table))
	l.add(r.action != "", r.action)
	l.add(r.suppress >= 0, "suppress_prefixlength", strconv.Itoa(r.suppress))
	l.number("priority", r.priority)
	l.add(r.optional, "no_track")
	return l.String()
}

// Equal reports whether r and o are the same rule.
func (r Rule) Equal(o Rule) bool { return r == o }

// Conflicts reports whether the kernel could take one rule for the other. It treats a selector that a
// request leaves out as a wildcard, and ignores "not" (rule_find in net/core/fib_rules.c).
func (r Rule) Conflicts(o Rule) bool {
	sameKey := r.family == o.family && r.priority == o.priority && r.table == o.table && r.action == o.action
	return sameKey && (r.covers(o) || o.covers(r))
}

// covers reports whether o has every selector of r.
func (r Rule) covers(o Rule) bool {
	return unsetOr(r.from, o.from) && unsetOr(r.to, o.to) && unsetOr(r.iif, o.iif) && unsetOr(r.oif, o.oif) &&
		unsetOr(r.mark, o.mark) && unsetOr(r.mask, o.mask)
}

func unsetOr[T comparable](value, other T) bool {
	var unset T
	return value == unset || value == other
}

func (r Rule) isOptional() bool { return r.optional }

func (r Rule) noun() string { return "rule" }
