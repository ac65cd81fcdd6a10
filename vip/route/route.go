package route

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// defaultMetric6 is the metric of an IPv6 route that names none. With the kernel's default, 1024, the
// route would be merged into a multipath route with the host's own. One less makes it take precedence,
// as a new IPv4 route does.
const defaultMetric6 = 1023

// Route is an entry of a routing table.
type Route struct {
	kind     string // blackhole, unreachable, prohibit or throw; "" for unicast
	to       netip.Prefix
	hops     []hop // at least one for a unicast route, otherwise none
	source   netip.Addr
	table    uint32
	metric   uint32
	scope    string // "" for the default of ip(8)
	mtu      uint32
	advmss   uint32
	optional bool // no_track: a failure to add it does not make the host unhealthy
	global   bool // see asGlobal
}

// hop is a next hop. It has a gateway, an interface, or both.
type hop struct {
	via    netip.Addr
	dev    string
	weight uint32 // 0 unless given
	onlink bool
}

const routeKeywords = "to, via, dev, src, table, metric, scope, onlink, mtu, advmss, nexthop, weight, blackhole, " +
	"unreachable, prohibit, throw, inet6 and no_track"

// ParseRoute reads a route such as "default via 192.0.2.1 dev eth0 table 100". Errors have a hint.
func ParseRoute(text string) (Route, error) {
	p := routeParser{words: scan(text), Route: Route{table: unix.RT_TABLE_MAIN}}
	for p.more() {
		p.word(p.next())
	}
	p.completeDestination()
	p.completeHops()
	if p.err != nil {
		return Route{}, p.err
	}
	return p.Route, nil
}

type routeParser struct {
	*words
	Route
	direct hop // via, dev and onlink before the first nexthop
	or     netip.Addr
}

func (p *routeParser) word(word string) {
	switch word {
	case "to": // optional, before the type or the destination
	case "unicast", "blackhole", "unreachable", "prohibit", "throw":
		p.once("the type")
		p.kind = strings.TrimPrefix(word, "unicast")
	case "nexthop":
		p.hops = append(p.hops, hop{})
		p.seen["via"] = false
		p.seen["dev"] = false
		p.seen["weight"] = false
	case "via", "gw":
		p.hop().via = p.address("via")
	case "or": // keepalived's short form of two next hops
		p.or = p.address("or")
	case "dev", "oif":
		p.hop().dev = p.link("dev")
	case "weight":
		p.hop().weight = p.number("weight", 1, 256)
	case "onlink":
		p.hop().onlink = true
	default:
		p.attribute(word)
	}
}

func (p *routeParser) attribute(word string) {
	switch word {
	case "src":
		p.source = p.address("src")
	case "table":
		p.Route.table = p.words.table()
	case "metric", "priority", "preference":
		p.metric = p.number("metric", 0, math.MaxUint32)
	case "mtu":
		p.mtu = p.number("mtu", 68, 65520)
	case "advmss":
		p.advmss = p.number("advmss", 1, 65495)
	case "scope":
		p.scope = p.value("scope")
		if !slices.Contains([]string{"global", "link", "host"}, p.scope) {
			p.fail("write global, link or host", "%.60q is not a scope", p.scope)
		}
	default:
		if !looksLikePrefix(word) {
			p.common(word, routeKeywords, &p.optional)
			return
		}
		p.once("the destination")
		p.to = p.prefix(word)
	}
}

func looksLikePrefix(word string) bool {
	return strings.ContainsAny(word, ".:/") || slices.Contains([]string{"default", "default6", "all", "any"}, word)
}

// hop returns the next hop that the following words describe.
func (p *routeParser) hop() *hop {
	if len(p.hops) == 0 {
		return &p.direct
	}
	return &p.hops[len(p.hops)-1]
}

func (p *routeParser) completeDestination() {
	switch {
	case !p.seen["the destination"]:
		p.fail("write, for example, default via 192.0.2.1", "the route has no destination")
	case !p.to.IsValid() && p.family == unix.AF_INET6:
		p.to = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	case !p.to.IsValid():
		p.to = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	case p.to != p.to.Masked():
		p.fail("write "+p.to.Masked().String(), "%s has bits set after its prefix length", p.to)
	}
	if p.to.Addr().Is6() {
		p.metric = cmp.Or(p.metric, defaultMetric6)
		p.scope = "" // IPv6 routes have no scope
	}
}

func (p *routeParser) completeHops() {
	switch {
	case p.direct.via.IsValid() && len(p.hops) > 0, p.or.IsValid() && !p.direct.via.IsValid():
		p.fail("write via A, via A or B, or nexthop via A nexthop via B", "the gateways are given in two forms")
	case p.or.IsValid():
		p.hops = []hop{{via: p.direct.via}, {via: p.or}}
	case len(p.hops) == 0 && p.direct != hop{}:
		p.hops = []hop{p.direct}
	}
	for i := range p.hops {
		h := &p.hops[i]
		h.dev = cmp.Or(h.dev, p.direct.dev)
		h.onlink = h.onlink || p.direct.onlink
		p.checkHop(*h)
	}
	switch {
	case p.kind != "" && len(p.hops) > 0:
		p.fail("remove via, dev and nexthop", "a route of type %s has no next hop", p.kind)
	case p.kind == "" && len(p.hops) == 0:
		p.fail("add via GATEWAY or dev INTERFACE", "the route has no next hop")
	}
}

func (p *routeParser) checkHop(h hop) {
	switch {
	case !h.via.IsValid() && (len(p.hops) > 1 || h.onlink || h.dev == ""):
		p.fail("add via GATEWAY", "a next hop has no gateway")
	case h.dev == "" && (h.onlink || (h.via.Is6() && h.via.IsLinkLocalUnicast())):
		p.fail("add dev INTERFACE", "the kernel cannot find the interface of gateway %s", h.via)
	case h.via.IsValid() && p.scope != "" && p.scope != "global":
		p.fail("remove scope", "a route with a gateway cannot have scope %s", p.scope)
	case h.weight != 0 && len(p.hops) == 1:
		p.fail("remove weight, or add another nexthop", "weight has no effect on a single next hop")
	}
}

// String returns the canonical text, which [ParseRoute] reads.
func (r Route) String() string {
	var l line
	l.add(r.kind != "", r.kind)
	if r.to.Bits() == 0 && r.to.Addr().Is4() {
		l.add(true, "default")
	} else {
		l.add(true, prefixText(r.to))
	}
	for _, h := range r.hops {
		l.add(len(r.hops) > 1, "nexthop")
		l.add(h.via.IsValid(), "via", h.via.String())
		l.add(h.dev != "", "dev", h.dev)
		l.number("weight", h.weight)
		l.add(h.onlink, "onlink")
	}
	l.add(r.source.IsValid(), "src", r.source.String())
	l.add(r.table != unix.RT_TABLE_MAIN, "table", tableName(r.table))
	l.number("metric", r.metric)
	l.add(r.scope != "", "scope", r.scope)
	l.number("mtu", r.mtu)
	l.number("advmss", r.advmss)
	l.add(r.optional, "no_track")
	return l.String()
}

// Equal reports whether r and o are the same route.
func (r Route) Equal(o Route) bool { return r.String() == o.String() }

// Conflicts reports whether r and o have the same destination, table and metric. Only one of them would
// take effect, and a request to delete one could delete the other.
func (r Route) Conflicts(o Route) bool {
	return r.to == o.to && r.table == o.table && r.metric == o.metric
}

func (r Route) isOptional() bool { return r.optional }

func (r Route) noun() string { return "route" }

func (r Route) hasGateway() bool { return len(r.hops) > 0 && r.hops[0].via.IsValid() }
