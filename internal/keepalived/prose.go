package keepalived

import (
	"iter"
	"regexp"
	"slices"
	"strings"
)

// This file tells a script's commands from its prose: the help texts, mails and comments that span several lines.

var (
	hereDocument = regexp.MustCompile(`(?:^|[^<])<<[-~]?\s*(?:(\w+)|\\(\w+)|'([^']+)'|"([^"]+)")`)
	longString   = regexp.MustCompile(`"""|'''`)
	helpArgument = regexp.MustCompile(`[(,]\s*(?:help|usage|description|epilog)\s*=\s*(?:"[^"]*"|'[^']*')`)
)

// maxMessageLines limits the search for the end of a quoted message.
const maxMessageLines = 100

// commandsOf iterates over the numbers and texts of the lines of a script that may run something.
func commandsOf(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		s := scriptReader{lines: strings.Split(text, "\n"), last: make(map[string]int)}
		for i, line := range s.lines {
			s.last[strings.TrimSpace(line)] = i
		}
		for s.next < len(s.lines) {
			number := s.next + 1
			if !yield(number, helpArgument.ReplaceAllString(s.command(), "")) {
				return
			}
		}
	}
}

// scriptReader reads a script from its start.
type scriptReader struct {
	lines []string
	next  int            // the index of the first unread line
	prose int            // the index of the line after the last here-document
	last  map[string]int // the last index of each line, without white space around it
}

// command reads a line with its continuations, and removes the prose that begins in it.
func (s *scriptReader) command() string {
	first := s.next
	for s.next+1 < len(s.lines) && strings.HasSuffix(s.lines[s.next], `\`) {
		s.lines[s.next] = strings.TrimSuffix(s.lines[s.next], `\`)
		s.next++
	}
	s.next++
	line := strings.Join(s.lines[first:s.next], " ")
	if first < s.prose {
		return line
	}
	stages := slices.Concat(pipelines(line)...)
	code := strings.Join(stages, " ") // without a comment
	if quotes := longString.FindAllString(code, 2); len(quotes) == 1 && !runsText(code) {
		return s.withoutLongString(line, quotes[0])
	}
	if m := hereDocument.FindStringSubmatch(code); m != nil && !runsText(code) {
		s.blankHereDocument(strings.Join(m[1:], ""), m[1] != "")
	}
	tail := stages[len(stages)-1]
	if quote := openQuote(tail); quote != "" && (message.MatchString(tail) || assignment.MatchString(tail)) {
		return line + s.restOfMessage(quote)
	}
	return line
}

// runsText reports whether a line gives its text to a program that runs it, or saves it as a script.
func runsText(line string) bool {
	words := command(wordsOf(line))
	return words.has("ssh su at batch eval system subprocess.run subprocess.call subprocess.Popen") ||
		slices.ContainsFunc(words, func(word string) bool { return interpreter.MatchString(word) || strings.HasSuffix(word, ".sh") })
}

// blankHereDocument leaves only the command substitutions of a here-document, if it expands those.
func (s *scriptReader) blankHereDocument(end string, expands bool) {
	for s.prose = s.next; s.prose < s.last[end] && strings.TrimSpace(s.lines[s.prose]) != end; s.prose++ {
		var kept []string
		if expands {
			kept = substitution.FindAllString(strings.NewReplacer("\\`", "", `\$`, "").Replace(s.lines[s.prose]), -1)
		}
		s.lines[s.prose] = strings.Join(kept, " ")
	}
}

// withoutLongString skips a string in Python's triple quotes, and returns what stands before it.
func (s *scriptReader) withoutLongString(line, quotes string) string {
	end := slices.IndexFunc(s.lines[s.next:], func(line string) bool { return strings.Contains(line, quotes) })
	s.next += end + 1 // nothing if it does not end
	before, _, _ := strings.Cut(line, quotes)
	return before
}

// restOfMessage reads the lines up to a closing quotation mark, and returns them as one.
func (s *scriptReader) restOfMessage(quote string) string {
	ahead := s.lines[s.next:min(len(s.lines), s.next+maxMessageLines)]
	length := slices.IndexFunc(ahead, func(line string) bool { return openQuote(quote+line) == "" }) + 1
	s.next += length
	return " " + strings.Join(ahead[:length], " ")
}

// openQuote returns the quotation mark that a text leaves unclosed, or "".
func openQuote(text string) (quote string) {
	for i := 0; i < len(text); i++ {
		switch c := text[i : i+1]; {
		case c == `\` && quote != "'":
			i++
		case c == quote:
			quote = ""
		case quote == "" && (c == `"` || c == "'"):
			quote = c
		}
	}
	return quote
}
