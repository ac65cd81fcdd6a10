package wording

import (
	"slices"
	"testing"
)

func TestStandard(t *testing.T) {
	for text, want := range map[string]string{
		"vm3 handed over: unwell: web: exit status 1":                  "vm3 handed over: unhealthy: web: exit status 1",
		"nobody is known to hold the addresses: vm1 not able: no link": "nobody is known to hold the VIPs: vm1 ineligible: no link",
		"type `vipd witness remove` and `vipd witness add`":            "run `vipd witness remove` and `vipd witness add`",
		"list the addresses of this host":                              "list the addresses of this host",
		"/etc/vipd/unwell.sh: exit status 1":                           "/etc/vipd/unwell.sh: exit status 1",
	} {
		if got := Standard(text); got != want {
			t.Errorf("Standard(%q) = %q, want %q", text, got, want)
		}
	}
}

// An earlier phrase must not hide a later one, and a text may be reworded twice on its way to a screen.
func TestEachPhraseIsReplacedOnce(t *testing.T) {
	for pair := range slices.Chunk(phrases, 2) {
		for _, text := range pair {
			if got := Standard(text); got != pair[1] {
				t.Errorf("Standard(%q) = %q, want %q", text, got, pair[1])
			}
		}
	}
}
