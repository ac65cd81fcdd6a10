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
	blocks  []string // in the page's order, like spans
	spans   []string
	code    []string // both, each text once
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
		s.blocks = append(s.blocks, block[1])
		s.untyped = append(s.untyped, block[1])
	}
	for paragraph := range strings.Lines(codeBlock.ReplaceAllString(text, "")) {
		for _, span := range codeSpan.FindAllStringSubmatch(paragraph, -1) {
			s.spans = append(s.spans, span[1])
			// A single word is a path, a key or a name, and not a command.
			if numberedStep.MatchString(paragraph) && strings.Contains(span[1], " ") {
				s.untyped = append(s.untyped, span[1])
			}
		}
	}
	s.code = slices.Concat(s.blocks, s.spans)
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

// Block returns a block, counted from 1.
func (s *Section) Block(number int) (string, error) {
	if len(s.blocks) < number {
		return "", fmt.Errorf("%s has no block %d", s.name, number)
	}
	return s.Code(s.blocks[number-1])
}

// Span returns the first span that begins with the prefix.
func (s *Section) Span(prefix string) (string, error) {
	i := slices.IndexFunc(s.spans, func(span string) bool { return strings.HasPrefix(span, prefix) })
	if i < 0 {
		return "", fmt.Errorf("%s has no span that begins with %q", s.name, prefix)
	}
	return s.Code(s.spans[i])
}

// AllTyped returns an error unless [Section.Code] has returned each block, and each command of a numbered step.
func (s *Section) AllTyped() error {
	if len(s.untyped) > 0 {
		return fmt.Errorf("%s: the test has not typed %q", s.name, s.untyped)
	}
	return nil
}
