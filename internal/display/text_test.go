package display

import (
	"slices"
	"strings"
	"testing"
)

func TestWrapKeepsACommandOnOneLine(t *testing.T) {
	for text, want := range map[string][]string{
		"fix it, and `vipd resume vm1` tries":     {"fix it, and", "  `vipd resume vm1`", "  tries"},
		"see (`journalctl -u nginx.service -e`).": {"see", "  (`journalctl -u nginx.service -e`)."},
		"`ip link` or\n`ip  neigh` shows it":      {"`ip link` or", "  `ip neigh` shows", "  it"},
		"a lone ` mark is no command at all":      {"a lone ` mark is no", "  command at all"},
		"a " + strings.Repeat("x", 30):            {"a", "  " + strings.Repeat("x", 17) + "…"},
	} {
		if got := Wrap(text, 20, "  "); !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
