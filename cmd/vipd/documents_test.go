package main

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// TestDocumentsNameCommandsThatExist looks for the command and the flags of each `vipd …` in the text of the
// pages. (The tests in docs type what is in blocks.)
func TestDocumentsNameCommandsThatExist(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	root := newRoot()
	for _, page := range append(pages, "../../README.md", "../../README.zh-CN.md") {
		for _, m := range inText.FindAllStringSubmatch(testkit.Read(t, page), -1) {
			if strings.HasPrefix(m[1], "is ") || strings.HasPrefix(m[1], "was ") {
				continue // what the log says
			}
			c, rest, err := root.Find(strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(m[1])))
			if err == nil {
				err = c.ParseFlags(rest)
			}
			if err == nil && c.HasSubCommands() && c.Flags().NArg() > 0 {
				err = fmt.Errorf("%s has no command %q", c.CommandPath(), c.Flags().Arg(0))
			}
			if err != nil && !strings.HasPrefix(err.Error(), "flag needs an argument") { // a flag that is only named
				t.Errorf("%s: %s: %v", page, m[0], err)
			}
		}
	}
}

var inText = regexp.MustCompile("`vipd ([a-z][^`]*)`")
