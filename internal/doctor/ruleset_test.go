package doctor

import (
	"strings"
	"testing"
)

func TestTheRemedySpeaksTheLanguageOfTheFirewall(t *testing.T) {
	for want, text := range map[string]string{
		"nft insert rule ip t c tcp dport 7600 accept": `{"chain":{"family":"ip","table":"t","name":"c","hook":"input","policy":"drop"}}`,
		"firewall-cmd --permanent --add-port=7600/tcp": `{"chain":{"family":"inet","table":"firewalld","name":"filter_INPUT","hook":"input","policy":"drop"}}`,
		"iptables -I INPUT -p tcp --dport 7600":        `{"chain":{"family":"ip","table":"filter","name":"INPUT","hook":"input","policy":"drop"}}`,
		"ufw allow 7600/tcp": `{"chain":{"family":"ip","table":"filter","name":"INPUT","hook":"input","policy":"drop"}},
			{"rule":{"family":"ip","table":"filter","chain":"ufw-before-input",` +
			`"expr":[{"match":{"op":"==","left":{"payload":{"protocol":"tcp","field":"dport"}},"right":22}},{"accept":null}]}}`,
	} {
		rules, err := parseRuleset("# Warning: a line of nft\n"+`{"nftables":[{"metainfo":{}},`+text+"]}", "ip")
		if err != nil {
			t.Fatal(err)
		}
		_, closed := rules.closedTo(port{"tcp", 7600})
		if got := rules.remedy(port{"tcp", 7600}); !closed || !strings.HasPrefix(strings.TrimPrefix(got, "`"), want) {
			t.Errorf("closed: %t, %s; want %s", closed, got, want)
		}
	}
}
