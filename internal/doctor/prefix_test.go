package doctor

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/vipd/vipd/vip"
)

func TestPrefixOfAVIPIsComparedOnlyWithTheHostsOwnSubnets(t *testing.T) {
	public := netip.MustParsePrefix("203.0.113.10/24")
	vips := []vip.Address{{Prefix: public}, {Prefix: netip.MustParsePrefix("203.0.113.11/32")}}
	for onLink, want := range map[string]bool{
		"203.0.113.10/32":                 false,
		"203.0.113.10/32 203.0.113.11/32": false,
		"203.0.113.10/32 203.0.113.4/24":  false,
		"203.0.113.10/32 203.0.113.4/28":  true,
	} {
		var prefixes []netip.Prefix
		for text := range strings.FieldsSeq(onLink) {
			prefixes = append(prefixes, netip.MustParsePrefix(text))
		}
		if _, got := narrowerSubnet(public, prefixes, vips); got != want {
			t.Errorf("beside %s: got %t", onLink, got)
		}
	}
}
