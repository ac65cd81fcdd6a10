package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

func TestABuildWithoutTheMakefileNamesItsModuleVersion(t *testing.T) {
	untagged := strings.TrimSpace(nextRelease) + "-dev"
	for module, want := range map[string]string{
		"v1.2.3":                             "v1.2.3",
		"v1.2.3+dirty":                       "v1.2.3-dirty",
		"v0.0.0-20261218193000-b6810c4a1b2c": untagged + ".b6810c4",
		"v0.0.0-20261218193000-b6810c4a1b2c+dirty": untagged + ".b6810c4-dirty",
		"v1.2.4-0.20261218193000-b6810c4a1b2c":     untagged + ".b6810c4",
		"(devel)":                                  untagged,
		"":                                         untagged,
	} {
		if got := moduleVersion(module); got != want {
			t.Errorf("%q gives %q, want %q", module, got, want)
		}
	}
}

// Otherwise the packages of later commits would sort before the release.
func TestNextReleaseIsNotRegisteredYet(t *testing.T) {
	number := strings.TrimSpace(nextRelease)
	if strings.Contains(testkit.Read(t, "../../test/compat/doc.go"), "// "+number+"\n") {
		t.Errorf("%s is released: raise the number in next-release.txt", number)
	}
}
