package manual

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Section is the code under one heading: the blocks, and the spans in the sentences. It remembers which code a test
// has asked for, so that the test notices a step that the page has gained. One goroutine may use it.
type Section struct {
	Text string // in Markdown, without the heading

	name    string
	code    []string
	untyped []string
}

var (
	nextHeading  = regexp.MustCompile(`(?m)^##+ `)
	codeSpan     = regexp.MustCompile("`([^`]+)`")
	numberedStep = regexp.MustCompile(`^\d+\. `)
)

// Section returns the section with this heading, without its subsections.
func (p Page) Section(heading string) (*Section, error) {
	_, text, found := strings.Cut(p.Text, "## "+heading+"\n")
	if !found {
		return nil, fmt.Errorf("%s has no section %q", p.File, heading)
	}
	text = nextHeading.Split(text, 2)[0]
	s := &Section{Text: text, name: fmt.Sprintf("%s, %q", p.File, heading)}
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		s.code = append(s.code, block[1])
		s.untyped = append(s.untyped, block[1])
	}
	for paragraph := range strings.Lines(codeBlock.ReplaceAllString(text, "")) {
		for _, span := range codeSpan.FindAllStringSubmatch(paragraph, -1) {
			s.code = append(s.code, span[1])
			// A single word is a path, a key or a name, and not a command.
			if numberedStep.MatchString(paragraph) && strings.Contains(span[1], " ") {
				s.untyped = append(s.untyped, span[1])
			}
		}
	}
	slices.Sort(s.code)
	s.code = slices.Compact(s.code)
	return s, nil
}

// Code returns the span that is this text, or else the only block or span that contains the text.
func (s *Section) Code(text string) (string, error) {
	found := []string{text}
	if !slices.Contains(s.code, text) {
		found = slices.DeleteFunc(slices.Clone(s.code), func(code string) bool { return !strings.Contains(code, text) })
	}
	if len(found) != 1 {
		return "", fmt.Errorf("%s: %d blocks and spans contain %q, want 1: %q", s.name, len(found), text, found)
	}
	s.untyped = slices.DeleteFunc(s.untyped, func(code string) bool { return code == found[0] })
	return found[0], nil
}

// AllTyped returns an error unless [Section.Code] has returned each block, and each command of a numbered step.
func (s *Section) AllTyped() error {
	if len(s.untyped) > 0 {
		return fmt.Errorf("%s: the test has not typed %q", s.name, s.untyped)
	}
	return nil
}
