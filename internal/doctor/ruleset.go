package doctor

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// ruleset is the part of `nft --json list ruleset` (libnftables-json(5)) that
// affects a new TCP connection or a datagram from another host. Anything that
// this package does not understand is assumed to accept, so a port that is
// reported as closed really is, and nothing is known about any other.
type ruleset struct {
	bases []chain // the base chains of the input hook
	rules map[chainName][]rule
}

type chainName struct{ Family, Table, Name string }

type chain struct {
	chainName
	Hook, Policy string
}

// port is a port of this host. Its protocol is "tcp" or "udp".
type port struct {
	protocol string
	number   uint16
}

// rule is a list of statements. Each statement has one key, its kind.
type rule []map[string]any

// parseRuleset reads the rules for one version of IP, "ip" or "ip6".
func parseRuleset(text, version string) (ruleset, error) {
	text = text[max(0, strings.IndexByte(text, '{')):] // skip a warning before the JSON; the decoder ignores one after it
	var all struct {
		Nftables []struct {
			Chain *chain
			Rule  *struct {
				Family, Table, Chain string
				Expr                 rule
			}
		}
	}
	if err := json.NewDecoder(strings.NewReader(text)).Decode(&all); err != nil {
		return ruleset{}, fmt.Errorf("read what nft prints: %w", err)
	}
	r := ruleset{rules: make(map[chainName][]rule)}
	for _, object := range all.Nftables {
		if c := object.Chain; c != nil && c.Hook == "input" && (c.Family == "inet" || c.Family == version) {
			r.bases = append(r.bases, *c)
		}
		if o := object.Rule; o != nil {
			in := chainName{o.Family, o.Table, o.Chain}
			r.rules[in] = append(r.rules[in], o.Expr)
		}
	}
	return r, nil
}

// closedTo returns the chain that drops what other hosts send to a port, if there is one.
func (r ruleset) closedTo(to port) (chain, bool) {
	i := slices.IndexFunc(r.bases, func(c chain) bool {
		f := r.fate(c.chainName, to)
		return f == dropped || (f == undecided && c.Policy == "drop")
	})
	if i < 0 {
		return chain{}, false
	}
	return r.bases[i], true
}

// filters reports whether incoming packets meet any rule.
func (r ruleset) filters() bool { return slices.ContainsFunc(r.bases, r.mayDrop) }

func (r ruleset) mayDrop(c chain) bool { return c.Policy == "drop" || len(r.rules[c.chainName]) > 0 }

// names reports whether some rule accepts a port by its number, perhaps only from certain hosts.
func (r ruleset) names(to port) bool {
	for _, rules := range r.rules {
		for _, one := range rules {
			matches := false
			accepts := false
			for _, statement := range one {
				match := statement["match"]
				matches = matches || (text(field(field(match, "left"), "payload"), "field") == "dport" && mayMatch(match, to))
				_, accepts = statement["accept"] // a verdict comes last
			}
			if matches && accepts {
				return true
			}
		}
	}
	return false
}

// remedy returns the command that opens a port, for the tool that manages the chain which most likely closes it.
func (r ruleset) remedy(to port) string {
	c, closed := r.closedTo(to)
	if !closed {
		i := slices.IndexFunc(r.bases, func(c chain) bool { return c.Policy == "drop" || c.Table == "firewalld" })
		if i < 0 {
			return fmt.Sprintf("open %s port %d in the firewalls of the hosts, and in the network's or the cloud's rules", strings.ToUpper(to.protocol), to.number)
		}
		c = r.bases[i]
	}
	_, ufw := r.rules[chainName{c.Family, c.Table, "ufw-before-input"}]
	switch {
	case c.Table == "firewalld":
		return fmt.Sprintf("firewall-cmd --permanent --add-port=%d/%s && firewall-cmd --reload", to.number, to.protocol)
	case ufw:
		return fmt.Sprintf("ufw allow %d/%s", to.number, to.protocol)
	case c.Name == "INPUT":
		return fmt.Sprintf("`iptables -I INPUT -p %s --dport %d -j ACCEPT`, and the same where your rules are kept", to.protocol, to.number)
	}
	return fmt.Sprintf("`nft insert rule %s %s %s %s dport %d accept`, and the same in /etc/nftables.conf",
		c.Family, hint.Quote(c.Table), hint.Quote(c.Name), to.protocol, to.number)
}

// fate is a chain's verdict on a packet.
type fate int

const (
	undecided fate = iota // the calling chain or the policy decides
	accepted              // perhaps only if it comes from certain hosts
	dropped
)

func (r ruleset) fate(in chainName, to port) fate {
	for _, one := range r.rules[in] {
		if f, ends := r.judge(in, one, to); ends {
			return f
		}
	}
	return undecided
}

// judge returns a rule's verdict on a connection. ends is false if evaluation
// continues with the next rule.
func (r ruleset) judge(in chainName, one rule, to port) (f fate, ends bool) {
	always := true // the rule matches every connection
	for _, statement := range one {
		for kind, body := range statement {
			switch kind {
			case "counter", "log": // decide nothing
			case "match":
				if !mayMatch(body, to) {
					return undecided, false
				}
				always = false
			case "accept":
				return accepted, true
			case "drop", "reject":
				return dropped, always
			case "return":
				return undecided, always
			case "jump", "goto":
				f := r.fate(chainName{in.Family, in.Table, text(body, "target")}, to)
				return f, f == accepted || (always && (f == dropped || kind == "goto"))
			case "vmap":
				return accepted, r.mapAccepts(in, body, to)
			default: // a limit, a match of iptables, a queue, …
				always = false
			}
		}
	}
	return undecided, false
}

// mapAccepts reports whether a verdict map may let a connection in.
func (r ruleset) mapAccepts(in chainName, body any, to port) bool {
	pairs, known := field(field(body, "data"), "set").([]any)
	if !known {
		return true // a named map
	}
	return slices.ContainsFunc(pairs, func(pair any) bool {
		p, ok := pair.([]any)
		if !ok || len(p) != 2 {
			return true
		}
		verdict, _ := p[1].(map[string]any)
		f, _ := r.judge(in, rule{{"match": map[string]any{"op": "==", "left": field(body, "key"), "right": p[0]}}, verdict}, to)
		return f == accepted
	})
}
