package cluster

import (
	"strings"
	"testing"
)

func TestAReasonIsOneShortLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                               "",
		"exit status 1":                  "exit status 1",
		" <html>\n\t<p>503</p>\x00\xff ": "<html> <p>503</p>\x00",
		strings.Repeat("ü", 1000):        strings.Repeat("ü", maxText-1) + "…",
		strings.Repeat(" \n", 10_000):    "…",
	} {
		if got := Brief(text); got != want {
			t.Errorf("of %.20q… remains %q, want %q", text, got, want)
		}
	}
}
