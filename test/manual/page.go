// Package manual reads commands out of the pages for operators, so that a test types what a reader would type.
// A changed command then runs as it is printed, and a missing command fails the test.
package manual

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Page is a document in Markdown.
type Page struct {
	File string
	Text string
}

// Open reads a page.
func Open(file string) (Page, error) {
	text, err := os.ReadFile(file)
	return Page{file, string(text)}, err
}

var codeBlock = regexp.MustCompile("(?ms)^```[a-z]*\n(.*?)^```$")

// Block returns a block of code, counted from 1 in the section with this heading of level 2 and in its subsections.
func (p Page) Block(heading string, number int) (string, error) {
	_, section, found := strings.Cut(p.Text, "\n## "+heading+"\n")
	if section, _, _ = strings.Cut(section, "\n## "); found {
		if blocks := codeBlock.FindAllStringSubmatch(section, -1); len(blocks) >= number {
			return blocks[number-1][1], nil
		}
	}
	return "", fmt.Errorf("%s has no block %d in the section %q", p.File, number, heading)
}
