//go:build integration

package doctor

import (
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// TestOnlyACertainlyClosedPortCountsAsClosed gives each ruleset to the kernel, and reads it back. A
// rule in doubt counts as letting connections in.
func TestOnlyACertainlyClosedPortCountsAsClosed(t *testing.T) {
	testkit.OwnNetwork(t)
	const usual = "ct state vmap { established : accept, related : accept, invalid : drop }\niifname lo accept\n" +
		"meta l4proto { icmp, ipv6-icmp } accept\nudp dport 53 accept\n"
	for name, test := range map[string]struct {
		policy, rules string
		closed, udp   bool // to TCP, to UDP
	}{
		"nothing is dropped":       {"accept", usual, false, false},
		"nothing lets it in":       {"drop", usual + "tcp dport { 22, 80-443 } accept", true, true},
		"rejected in the end":      {"accept", usual + "tcp dport 22 accept\nreject", true, true},
		"let in":                   {"drop", usual + "tcp dport 7600 accept", false, true},
		"let in among others":      {"drop", usual + "tcp dport { 22, 7000-8000 } accept", false, true},
		"let in from a network":    {"drop", usual + "ip saddr 10.11.12.0/24 accept", false, false},
		"let in by its link":       {"drop", usual + "iifname eth1 accept", false, false},
		"let in by a set":          {"drop", usual + "tcp dport @open accept", false, true},
		"let in by another chain":  {"drop", usual + "jump vipd", false, true},
		"let in by a map":          {"drop", usual + "tcp dport vmap { 22 : drop, 7600 : jump vipd }", false, true},
		"not by a map":             {"drop", usual + "tcp dport vmap { 22 : accept }", true, true},
		"dropped before":           {"drop", "ct state established accept\ndrop\ntcp dport 7600 accept", true, true},
		"dropped only for some":    {"drop", "ip saddr 192.0.2.0/24 drop\ntcp dport 7600 accept", false, true},
		"let in, with a limit":     {"drop", "tcp dport 7600 limit rate 10/second counter accept", false, true},
		"UDP alone is let in":      {"drop", usual + "udp dport 7600 accept", true, false},
		"other protocols are shut": {"accept", "meta l4proto udp drop", false, false},
	} {
		nft(t, "flush ruleset\ntable inet filter {\nset open { type inet_service; elements = { 7600 }; }\nchain vipd {\ntcp dport 7600 accept\n}\n"+
			"chain input {\ntype filter hook input priority 0; policy "+test.policy+";\n"+test.rules+"\n}\n}\n"+
			"table ip6 closed {\nchain input {\ntype filter hook input priority 0; policy drop;\n}\n}")
		text, err := runHere(t.Context(), "nft", "--json", "list", "ruleset")
		if err != nil {
			t.Fatal(err)
		}
		rules, err := parseRuleset(text, "ip")
		if err != nil {
			t.Fatal(err)
		}
		for protocol, want := range map[string]bool{"tcp": test.closed, "udp": test.udp} {
			if c, closed := rules.closedTo(port{protocol, 7600}); closed != want {
				t.Errorf("%s: closed to %s: %t (%v), want %t\n%s", name, protocol, closed, c, want, text)
			}
		}
	}
}
