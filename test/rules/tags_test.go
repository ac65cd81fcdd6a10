package rules

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// A file with a build tag that `make check` does not know is neither compiled nor linted.
func TestEachBuildTagIsChecked(t *testing.T) {
	listed := regexp.MustCompile(`(?m)^  build-tags: \[(.*)\]`).FindStringSubmatch(testkit.Read(t, filepath.Join(root, ".golangci.yml")))
	if listed == nil {
		t.Fatal(".golangci.yml lists no build tags")
	}
	known := append(strings.Split(listed[1], ", "), "mutants")
	constraint, word := regexp.MustCompile(`(?m)^//go:build (.*)`), regexp.MustCompile(`[\w.]+`)
	walk(t, func(name string) {
		found := constraint.FindStringSubmatch(testkit.Read(t, name))
		if found == nil || strings.Contains(name, "/tools/bolt/") {
			return
		}
		for _, tag := range word.FindAllString(found[1], -1) {
			if !slices.Contains(known, tag) {
				t.Errorf("%s: add the tag %s to build-tags in .golangci.yml", name, tag)
			}
		}
	})
}
